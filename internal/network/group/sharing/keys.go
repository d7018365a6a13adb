package sharing

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/url"
	"strings"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// formatVersion is the version of the layout in docs/format/group.md.
const formatVersion = "1"

// protocolLevel is announced by members that know blocks and deliveries. Those are used only while all active members do.
const protocolLevel = "2"

// Table is a class of keys that every member watches.
type Table string

// Tables that the caller reads or writes.
const (
	Roster      Table = "roster"  // member → instance identifier
	Active      Table = "active"  // member → process identifier; its revision is the fence
	Evicted     Table = "evicted" // instance identifier → member
	Queues      Table = "queue"   // shared queue → definition
	Structures  Table = "struct"  // CFSTRUCT → definition
	States      Table = "state"   // CFSTRUCT → status, unless ACTIVE
	Definitions Table = "object"  // class/name → QSGDISP(GROUP) definition
	Copies      Table = "copy"    // member/class/name → revision of the definition last copied
	Applied     Table = "applied" // member → revision up to which it has applied definitions
	Requests    Table = "request" // member/identifier → command
	Replies     Table = "reply"   // as in Requests → reply
)

const (
	meta      Table = "meta"
	lanes     Table = "lane"
	gates     Table = "gate"
	readers   Table = "input"
	staging   Table = "staging"
	decisions Table = "decision"
	messages  Table = "m"
	levels    Table = "level"
	blocks    Table = "block"
	settling  Table = "settle"
	holds     Table = "hold"
	receipts  Table = "receipts"
	links     Table = "link"
	cuts      Table = "cut"
	synced    Table = "synced"

	claimSuffix   = "/c"
	electedSuffix = "/t"
)

// keyspace is the prefix of all keys of one group.
type keyspace string

func keysOf(group string) keyspace { return keyspace("qsg/" + group + "/") }

func (k keyspace) watched() string                 { return string(k) + "v/" }
func (k keyspace) key(t Table, name string) string { return k.watched() + string(t) + "/" + name }
func (k keyspace) message(r backend.Ref) string    { return k.key(messages, Scoped(r.Queue, r.ID)) }
func (k keyspace) body(r backend.Ref) string       { return string(k) + "b/" + Scoped(r.Queue, r.ID) }

func (k keyspace) piece(r backend.Ref, n int) string { return fmt.Sprintf("%s/%05d", k.body(r), n) }

// lost is the prefix of the keys that record which requests of a member's last transaction lost a race.
func (k keyspace) lost(member string) string { return string(k) + "lost/" + Scoped(member, "") }

// split reverses key.
func (k keyspace) split(key string) (Table, string) {
	table, name, _ := strings.Cut(strings.TrimPrefix(key, k.watched()), "/")
	return Table(table), name
}

// parseMessageKey reads a name in the table of messages.
func parseMessageKey(name string) (ref backend.Ref, suffix string, err error) {
	escaped, rest, _ := strings.Cut(name, "/")
	ref.Queue, err = url.PathUnescape(escaped)
	ref.ID, _, _ = strings.Cut(rest, "/")
	return ref, rest[len(ref.ID):], err
}

// Scoped joins an MQ name, which may contain slashes, and the rest of a key.
func Scoped(name, rest string) string { return url.PathEscape(name) + "/" + rest }

var errRecord = errors.New("a record in the group's store is damaged")

// record is the value of a message key.
type record struct {
	unit string // staged unit that put the message, or the label of a copy, or both
	size int    // of the body
	head []byte
	body []byte // empty if the body is stored in pieces, or was dropped to save memory
}

func (r record) encode() string {
	b := make([]byte, 0, 16+len(r.unit)+len(r.head)+len(r.body))
	b = binary.BigEndian.AppendUint32(b, uint32(r.size))
	b = binary.BigEndian.AppendUint32(b, uint32(len(r.head)))
	b = append(append(b, byte(len(r.unit))), r.unit...)
	return string(append(append(b, r.head...), r.body...))
}

func decodeRecord(b []byte) (record, error) {
	if len(b) < 9 {
		return record{}, errRecord
	}
	size, head, unit := int64(binary.BigEndian.Uint32(b)), int64(binary.BigEndian.Uint32(b[4:])), int64(b[8])
	b = b[9:]
	inline := size
	if size > maxInline || unit+head == int64(len(b)) {
		inline = 0
	}
	if size > math.MaxInt32 || unit+head+inline != int64(len(b)) {
		return record{}, errRecord
	}
	return record{unit: string(b[:unit]), size: int(size), head: b[unit : unit+head], body: b[unit+head:]}, nil
}

// claim is the value of a claim key.
type claim struct {
	fence    int64 // of the owner; 0 if the message is free
	backouts int32
	unit     string // staged unit that removes the message, if any
}

func (c claim) encode() string {
	b := binary.BigEndian.AppendUint64(nil, uint64(c.fence))
	return string(binary.BigEndian.AppendUint32(b, uint32(c.backouts))) + c.unit
}

func decodeClaim(b []byte) (claim, error) {
	if len(b) < 12 {
		return claim{}, errRecord
	}
	return claim{int64(binary.BigEndian.Uint64(b)), int32(binary.BigEndian.Uint32(b[8:])), string(b[12:])}, nil
}
