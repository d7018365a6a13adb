package retain

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A clean stop can save the nonpersistent publications. They go to Store.Stash in batches, so the stop needs memory for only one.
// docs/format/state.md describes a batch.

const (
	batchVersion = 1
	batchSize    = 60 << 10 // with the publication that exceeds it, a batch usually fits an extent of 64 KiB
	maxBatchBody = 16 << 10 // a longer body ends its batch, and is not copied into it
)

var errBadBatch = errors.New("a batch of saved retained publications cannot be read")

// stopState is guarded by Store.mu.
type stopState struct {
	begun    bool
	outdated bool // a publication may have been replaced or cleared since it was saved
}

// Nonpersistent counts the nonpersistent publications.
func (s *Store) Nonpersistent() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.mem.pages {
		n += len(p.numbers)
	}
	return n
}

// countKept counts the nonpersistent publications whose headers keep accepts.
func (s *Store) countKept(keep func(head []byte) bool) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var head []byte
	for _, p := range s.mem.pages {
		for _, offset := range p.offsets {
			head = p.entry(offset).head(head)
			if keep(head) {
				n++
			}
		}
	}
	return n
}

// Save stashes the nonpersistent publications whose headers keep accepts, after the last put, and counts the others. It frees the spilled
// bodies of the former, so they must not be read afterwards. After an error, the stash has some of them.
func (s *Store) Save(to store.Store, keep func(head []byte) bool) (others int, err error) {
	s.locked(func() { s.save.begun = true })
	s.Await(s.Last())
	kept := s.countKept(keep)
	others = s.Nonpersistent() - kept
	if kept == 0 {
		s.locked(func() { s.save = stopState{} }) // nothing can become outdated
		return others, nil
	}
	return others, s.stash(to, keep)
}

func (s *Store) stash(to store.Store, keep func(head []byte) bool) error {
	all, err := pubsub.ParseFilter("#", pubsub.SchemeTopic)
	if err != nil {
		return err
	}
	var unread error
	var head []byte
	batch := []byte{batchVersion}
	for at := range s.tree.AllRetained(all) {
		if Persistent(at.Ref) {
			continue
		}
		c := Change{Topic: at.Topic, ref: at.Ref}
		c.Head, c.Body, err = s.takeToSave(head, at.Ref, keep)
		if c.Head == nil || err != nil {
			unread = cmp.Or(unread, err)
			continue
		}
		head = c.Head
		if !at.Expires.IsZero() {
			c.Expires = at.Expires.UnixMilli()
		}
		var long []byte
		if len(c.Body) > maxBatchBody {
			long, c.Body = c.Body, nil
		}
		batch = c.appendSaved(batch)
		if long == nil && len(batch) < batchSize {
			continue
		}
		if err := to.Stash(batch, long); err != nil {
			return err
		}
		batch = batch[:1]
	}
	if len(batch) == 1 {
		return unread
	}
	return cmp.Or(to.Stash(batch, nil), unread)
}

// takeToSave is memory.get for a publication that keep accepts. It frees a spilled body, whose disk space the batch may need.
func (s *Store) takeToSave(buf []byte, ref pubsub.RetainedRef, keep func(head []byte) bool) (head, body []byte, err error) {
	var spilled *store.Spilled
	s.locked(func() {
		if p, i := s.mem.find(ref); p != nil {
			head, spilled = p.entry(p.offsets[i]).head(buf), s.mem.spilled[ref]
		}
	})
	if head == nil || !keep(head) {
		return nil, nil, nil
	}
	if spilled != nil {
		membudget.CollectFor(int64(spilled.Len()))
		defer spilled.Free()
	}
	s.locked(func() { head, body, err = s.mem.get(head, ref) })
	return head, body, err
}

// noteChangeAfterSave is called before a change takes effect. The caller holds mu.
func (s *Store) noteChangeAfterSave(topic string) {
	ref, found := s.tree.RetainedRefOf(topic)
	if found && !Persistent(ref) || len(s.pending[topic]) > 0 {
		s.save.outdated = true
	}
}

// SaveOutdated reports whether a change has overlapped or followed Save, so that the stash must not be kept.
func (s *Store) SaveOutdated() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.save.outdated
}

func (c *Change) appendSaved(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, Number(c.ref)), uint64(c.Expires))
	b = objdef.AppendText(b, c.Topic)
	b = append(binary.AppendUvarint(b, uint64(len(c.Head))), c.Head...)
	return append(binary.AppendUvarint(b, uint64(len(c.Body))), c.Body...)
}

// decodeBatch returns publications that share the batch's memory.
func decodeBatch(batch store.Rec) (saved []Change, err error) {
	if len(batch.Head) < 2 || batch.Head[0] != batchVersion {
		return nil, errBadBatch
	}
	b := batch.Head[1:]
	number := func() uint64 {
		n, width := binary.Uvarint(b)
		if width <= 0 {
			b, err = nil, errBadBatch
			return 0
		}
		b = b[width:]
		return n
	}
	field := func() (value []byte) {
		n := number()
		if n > uint64(len(b)) {
			b, err = nil, errBadBatch
			return nil
		}
		value, b = b[:n:n], b[n:]
		return value
	}
	for len(b) > 0 {
		c := Change{ref: pubsub.RetainedRef(number() << 1), Expires: int64(number()), Topic: string(field()), Head: field(), Body: field()}
		if err != nil || len(c.Head) == 0 || pubsub.CheckLen(c.Topic) != nil {
			return nil, errBadBatch
		}
		saved = append(saved, c)
	}
	if len(batch.Body) > 0 {
		saved[len(saved)-1].Body = batch.Body
	}
	return saved, nil
}

// Restore takes back the publications that Save has stashed. Call it after Load. spill may move the body of each to the disk. The error
// says that some are lost. The others have been restored.
func (s *Store) Restore(from store.Store, now time.Time, spill func(*Change) error) error {
	var lost error
	var replaced store.Tx
	from.Unstash(func(batch store.Rec, err error) {
		var saved []Change
		if err == nil {
			saved, err = decodeBatch(batch)
		}
		for i := range saved {
			err = cmp.Or(err, s.restore(&saved[i], now, spill, &replaced))
		}
		lost = cmp.Or(lost, err)
	})
	s.locked(func() {
		for _, p := range s.mem.pages { // they were filled in the order of the tree
			p.compact()
		}
	})
	if replaced.Len() == 0 {
		return lost
	}
	return errors.Join(lost, s.disk.Commit(context.Background(), &replaced))
}

func (s *Store) restore(c *Change, now time.Time, spill func(*Change) error, replaced *store.Tx) error {
	err := spill(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = max(s.last, Number(c.ref))
	current, found := s.tree.RetainedRefOf(c.Topic)
	if record := s.records.byTopic[c.Topic]; current > c.ref || record != nil && record.ref > c.ref {
		c.Spilled.Free()
		return nil
	}
	if found { // an expired persistent one, which has returned because the clock was set back
		s.tree.ClearRetained(c.Topic)
		replaced.Unset(table, Key(c.Topic))
	}
	if c.Expires != 0 && c.Expires <= now.UnixMilli() {
		c.Spilled.Free()
		return nil
	}
	if err != nil {
		return fmt.Errorf("topic %q: %w", c.Topic, err)
	}
	if c.Spilled == nil && len(c.Body) > InlineBody && len(c.Body) <= maxBatchBody {
		c.Body = bytes.Clone(c.Body) // it must not keep the batch in memory
	}
	s.loadVersion(c)
	s.apply(c)
	if s.firstRestored == 0 || Number(c.ref) < s.firstRestored {
		s.firstRestored = Number(c.ref)
	}
	return nil
}

// FirstRestored returns the lowest number of a publication that Restore has taken back, or 0.
func (s *Store) FirstRestored() uint64 { return s.firstRestored }
