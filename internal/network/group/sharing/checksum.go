package sharing

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"
	"regexp"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// A message's identifier ends with the checksums of its header and its body, and a definition's checksum is a key of its own.
// Releases that know no checksums therefore read the same records. What they wrote has none.
const (
	plainID = 24 // characters of NewID
	sumSize = 8

	maxProblems = 100
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(parts ...[]byte) string {
	var sum uint32
	for _, part := range parts {
		sum = crc32.Update(sum, castagnoli, part)
	}
	return fmt.Sprintf("%08x", sum)
}

func headSum(queue, id string, head []byte, size int) string {
	return checksum(binary.BigEndian.AppendUint32([]byte(queue+id), uint32(size)), head)
}

// MessageID implements backend.Queues.
func (m *Member) MessageID(queue string, head, body []byte) string {
	id := m.NewID()
	return id + headSum(queue, id, head, len(body)) + checksum(body)
}

// openRecord decodes a message's record and verifies its header.
func openRecord(ref backend.Ref, value []byte) (record, error) {
	r, err := decodeRecord(value)
	if err == nil && len(ref.ID) > plainID && !strings.HasPrefix(ref.ID[plainID:], headSum(ref.Queue, ref.ID[:plainID], r.head, r.size)) {
		err = errRecord
	}
	return r, err
}

// readBody returns a verified copy of a message's body. read returns the value of a key.
func (k keyspace) readBody(ref backend.Ref, r record, read func(key string) ([]byte, error)) ([]byte, error) {
	body := append(make([]byte, 0, r.size), r.body...)
	for n := 0; r.size > maxInline && len(body) < r.size; n++ {
		piece, err := read(k.piece(ref, n))
		if len(piece) == 0 {
			return nil, cmp.Or(err, errRecord)
		}
		body = append(body, piece...)
	}
	if len(body) != r.size || len(ref.ID) > plainID && ref.ID[len(ref.ID)-sumSize:] != checksum(body) {
		return nil, errRecord
	}
	return body, nil
}

func (k keyspace) sum(t Table, name string) string {
	return string(k) + "sum/" + string(t) + "/" + name
}

// checkEntry verifies a table entry against a checksum that was written with it.
func checkEntry(entry, sum *mvccpb.KeyValue) error {
	if sum.ModRevision == entry.ModRevision && string(sum.Value) != checksum(entry.Value) {
		return errRecord
	}
	return nil
}

var endsWithMessageID = regexp.MustCompile(`/[A-Z2-7]{13}[0-9a-f]{27}$`)

// isMessage recognizes a message's record even if the beginning of its key is damaged.
func isMessage(key string, read func(key string) *mvccpb.KeyValue) bool {
	if !endsWithMessageID.MatchString(key) {
		return false
	}
	_, err := decodeRecord(read(key).Value)
	return err == nil
}

// Audit describes up to 100 damaged records of a group. read returns an empty value for a key that does not exist.
func Audit(group string, keys iter.Seq[string], read func(key string) *mvccpb.KeyValue) (problems []string) {
	k := keysOf(group)
	for key := range keys {
		if len(problems) == maxProblems {
			break
		}
		if t, name := k.split(key); t != messages {
			if isMessage(key, read) {
				problems = append(problems, fmt.Sprintf("the message key %q is damaged", key))
			} else if strings.HasPrefix(key, k.watched()) && checkEntry(read(key), read(k.sum(t, name))) != nil {
				problems = append(problems, fmt.Sprintf("the group's %s record %q is damaged", t, name))
			}
		} else if ref, suffix, err := parseMessageKey(name); err != nil || k.auditMessage(ref, suffix, read) != nil {
			problems = append(problems, fmt.Sprintf("message %q on shared queue %q is damaged", ref.ID, ref.Queue))
		}
	}
	slices.Sort(problems)
	return problems
}

func (k keyspace) auditMessage(ref backend.Ref, suffix string, read func(string) *mvccpb.KeyValue) (err error) {
	switch value := read(k.message(ref) + suffix).Value; suffix {
	default:
		err = errRecord
	case electedSuffix:
	case claimSuffix:
		_, err = decodeClaim(value)
	case "":
		var r record
		if r, err = openRecord(ref, value); err == nil && read(k.key(staging, r.unit)).ModRevision == 0 {
			_, err = k.readBody(ref, r, func(key string) ([]byte, error) { return read(key).Value, nil })
		}
	}
	return err
}
