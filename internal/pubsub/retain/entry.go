package retain

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The entry of a persistent publication: version, reference, expiry, the topic if the key is a hash, head, body.
const entryVersion = 1

// maxTopicKey is the longest topic string that is its own key. Longer ones are hashed.
const maxTopicKey = 4096

var errDamaged = errors.New("entry of a retained publication is damaged")

// Key returns the key of a topic's entry in store.TableRetained.
func Key(topic string) []byte { return appendKey(nil, topic) }

// Describe names the entry with a key, for an operator.
func Describe(key []byte) string {
	switch {
	case IsClearKey(key):
		return "an unfinished CLEAR TOPICSTR (repeat it, or its publications return)"
	case len(key) > 0 && key[0] == 't':
		return fmt.Sprintf("the retained publication on topic %q", key[1:])
	}
	return "a retained publication"
}

func appendKey(b []byte, topic string) []byte {
	if len(topic) <= maxTopicKey {
		return append(append(b, 't'), topic...)
	}
	sum := sha256.Sum256([]byte(topic))
	return append(append(b, 'h'), sum[:]...)
}

func maxKeySize(topic string) int { return 1 + min(len(topic), maxTopicKey) }

func (c *Change) encode() []byte {
	topic := ""
	if len(c.Topic) > maxTopicKey {
		topic = c.Topic
	}
	b := make([]byte, 0, 32+len(topic)+len(c.Head)+len(c.Body))
	b = append(b, entryVersion)
	b = binary.LittleEndian.AppendUint64(b, uint64(c.ref))
	b = binary.LittleEndian.AppendUint64(b, uint64(c.Expires))
	b = objdef.AppendText(b, topic)
	b = binary.AppendUvarint(b, uint64(len(c.Head)))
	b = append(b, c.Head...)
	return append(b, c.Body...)
}

func setEntryRef(entry []byte, ref pubsub.RetainedRef) {
	binary.LittleEndian.PutUint64(entry[1:], uint64(ref))
}

// decodeValue reads an entry without its key. Head and Body share its memory.
func decodeValue(v []byte) (Change, error) {
	if len(v) < 17 || v[0] != entryVersion {
		return Change{}, errDamaged
	}
	topic, rest, ok := objdef.TakeText(v[17:])
	n, w := binary.Uvarint(rest)
	if !ok || w <= 0 || n > uint64(len(rest)-w) {
		return Change{}, errDamaged
	}
	return Change{Topic: topic, Head: rest[w : w+int(n)], Body: rest[w+int(n):], Persistent: true,
		ref: pubsub.RetainedRef(binary.LittleEndian.Uint64(v[1:])), Expires: int64(binary.LittleEndian.Uint64(v[9:]))}, nil
}

func decode(k, v []byte) (Change, error) {
	if len(k) == 0 {
		return Change{}, errDamaged
	}
	c, err := decodeValue(v)
	if k[0] == 't' {
		c.Topic = string(k[1:])
	}
	return c, err
}

// Load enters the persistent publications in the tree, and deletes those that have expired.
func (s *Store) Load(now time.Time) error {
	if err := s.loadRecords(); err != nil {
		return err
	}
	var tx store.Tx
	err := s.disk.Range(table, nil, nil, func(k, v []byte) error {
		if IsClearKey(k) { // these sort first
			c, err := decodeClear(k, v)
			if err != nil {
				return fmt.Errorf("%q: %w", k, err)
			}
			s.last, s.cleared = max(s.last, c.upTo), append(s.cleared, c)
			return nil
		}
		c, err := decode(k, v)
		if err != nil {
			return fmt.Errorf("%q: %w", k, err)
		}
		s.loadVersion(&c)
		s.noteSurrogates(c.Topic)
		switch s.last = max(s.last, Number(c.ref)); {
		case c.clearedBy(s.cleared):
		case c.Expires != 0 && c.Expires <= now.UnixMilli():
			tx.Unset(table, slices.Clone(k))
			s.recordUnapplied(&c)
			s.noteLost(c.ref)
		default:
			s.noteSize(len(c.Body))
			s.apply(&c)
		}
		return nil
	})
	if len(s.cleared) > 0 {
		s.requestSweep()
	}
	if err != nil || tx.Len() == 0 {
		return err
	}
	_ = s.SaveRecords() // as in Expired
	return s.disk.Commit(context.Background(), &tx)
}
