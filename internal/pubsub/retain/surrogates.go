package retain

import (
	"context"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi/surrogates"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Releases up to 0.8.0 stored the topic strings of IBM's Java clients with surrogates, where other clients have UTF-8.

// noteSurrogates remembers a loaded topic for ConvertTopics.
func (s *Store) noteSurrogates(topic string) {
	if surrogates.Join(topic) != topic {
		s.unconverted = append(s.unconverted, topic)
	}
}

// ConvertTopics moves what Load has found under a topic string with surrogates to the same string in UTF-8. If both have a
// publication, the later one stays, and replaced is called. After an error, the next start moves the rest.
func (s *Store) ConvertTopics(replaced func(topic string)) error {
	topics := slices.Compact(slices.Sorted(slices.Values(s.unconverted)))
	s.unconverted = nil
	for part := range slices.Chunk(topics, s.BatchSize()) {
		var changes []*Change
		for _, topic := range part {
			move, err := s.moveOf(topic, replaced)
			if err != nil {
				return fmt.Errorf("%q: %w", topic, err)
			}
			changes = append(changes, move...)
		}
		var tx store.Tx
		ticket, pending := s.Submit(&tx, changes, func(uint64) {})
		if err := ticket.Wait(context.Background()); err != nil {
			s.Failed(pending)
			return err
		}
		s.Committed(pending)
		for _, topic := range part {
			s.locked(func() { s.moveRecord(topic) })
		}
	}
	return nil
}

// moveOf returns the changes that move the publication of a topic, if it has one.
func (s *Store) moveOf(from string, replaced func(topic string)) ([]*Change, error) {
	ref, found := s.tree.RetainedRefOf(from)
	if !found {
		return nil, nil
	}
	to, removal := surrogates.Join(from), &Change{Topic: from}
	other, both := s.tree.RetainedRefOf(to)
	if both {
		replaced(to)
	}
	if both && other > ref {
		return []*Change{removal}, nil
	}
	entry, err := s.disk.Get(table, Key(from))
	if err != nil {
		return nil, err
	}
	moved, err := decodeValue(entry)
	if err != nil {
		return nil, err
	}
	_, moved.Compared, _ = s.Held(to) // so that it replaces what is there, even if that is unreadable
	moved.Topic = to
	s.loadVersion(&moved)
	return []*Change{&moved, removal}, nil
}

// moveRecord moves a separate record, unless the topic in UTF-8 has a publication or a record. The caller holds mu.
func (s *Store) moveRecord(from string) {
	k, to := s.records.byTopic[from], surrogates.Join(from)
	if k == nil {
		return
	}
	s.records.remove(from)
	if _, retained := s.tree.RetainedRefOf(to); !retained && s.records.byTopic[to] == nil {
		s.records.set(to, k.ref, k.Record)
	}
}
