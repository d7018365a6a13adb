package retain

import (
	"encoding/binary"
	"slices"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/store"
)

// bulkClear is a CLEAR TOPICSTR of many publications. It is stored as one record, and takes effect when that is durable.
// A sweep later deletes the publications' entries, and then the record.
type bulkClear struct {
	filter *pubsub.Filter
	upTo   uint64 // its number among the changes; later publications stay
}

func (c *Change) clearedBy(clears []*bulkClear) bool {
	return slices.ContainsFunc(clears, func(b *bulkClear) bool { return Number(c.ref) <= b.upTo && b.filter.Match(c.Topic) })
}

// ClearMany removes the publications that match a Plain filter. It deletes the entry of one of their topics at once, because a
// full store still accepts a transaction that frees space.
func (s *Store) ClearMany(f *pubsub.Filter, topic string) error {
	c, durable := &bulkClear{filter: f}, false
	defer func() { s.endClear(c, durable) }() // also after a panic, so that subscribers do not wait for it
	err := s.write(len(f.String())+maxKeySize(topic)+64, func(tx *store.Tx) {
		s.last++
		c.upTo, s.save.outdated = s.last, s.save.begun
		tx.Set(table, c.key(), append([]byte{clearVersion}, f.String()...))
		tx.Unset(table, Key(topic))
		s.clearing = append(s.clearing, c)
	})
	if err == nil {
		s.applyClear(c)
		durable = true
	}
	return err
}

func (s *Store) endClear(c *bulkClear, durable bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clearing = slices.DeleteFunc(s.clearing, func(x *bulkClear) bool { return x == c })
	if durable {
		s.cleared = append(s.cleared, c)
		s.requestSweep()
	}
	s.applied.Broadcast()
}

// applyClear removes the publications from the tree and from memory, a page at a time. New subscriptions wait meanwhile.
func (s *Store) applyClear(c *bulkClear) {
	s.locked(func() {
		for topic, list := range s.pending { // earlier changes are durable too, and the clear overtakes them
			if Number(list[0].ref) < c.upTo && c.filter.Match(topic) {
				s.setPending(topic, slices.DeleteFunc(list, func(earlier *Change) bool { return Number(earlier.ref) < c.upTo }))
			}
		}
		s.applied.Broadcast()
	})
	for p := (pubsub.Page{}); !p.Done(); {
		s.locked(func() {
			var removed []pubsub.RetainedRef
			removed, p = s.tree.ClearMatching(c.filter, pubsub.RetainedRef(c.upTo<<1), p)
			for _, ref := range removed {
				s.mem.remove(ref)
			}
		})
	}
	var topics []string
	walkInBatches(s, s.records.byTopic, func(topic string, _ *keptRecord) { topics = append(topics, topic) })
	for _, topic := range topics {
		if c.filter.Match(topic) {
			s.locked(func() { s.bodyRemoved(topic, c.upTo) })
		}
	}
}

// The record of a bulk clear: the key holds its number, and the value a version and the filter.
const (
	clearPrefix  = 'c'
	clearVersion = 1
)

// IsClearKey reports whether a key of store.TableRetained is that of a bulk clear.
func IsClearKey(k []byte) bool { return len(k) == 9 && k[0] == clearPrefix }

func (c *bulkClear) key() []byte { return binary.BigEndian.AppendUint64([]byte{clearPrefix}, c.upTo) }

func decodeClear(k, v []byte) (*bulkClear, error) {
	if len(v) == 0 || v[0] != clearVersion {
		return nil, errDamaged
	}
	f, err := pubsub.ParseFilter(string(v[1:]), pubsub.SchemeTopic)
	if err != nil {
		return nil, err
	}
	return &bulkClear{filter: f, upTo: binary.BigEndian.Uint64(k[1:])}, nil
}
