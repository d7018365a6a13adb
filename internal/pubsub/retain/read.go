package retain

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/buffers"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/record"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Message is a publication that was read. Found is false if its topic no longer has one.
type Message struct {
	Found   bool
	Head    msghead.Head
	Body    []byte
	Version *record.Version // nil if it was published without one
}

// set shares the texts that are equal in like, which may be nil.
func (msg *Message) set(head, body []byte, like *msghead.Head) error {
	msg.Body, msg.Found = body, true
	if err := msg.Head.Decode(head, true, like); err != nil {
		return err
	}
	msg.Version = record.VersionIn(head)
	return nil
}

// Batch is a part of a search, with its publications.
type Batch struct {
	At       []pubsub.RetainedAt // with the references of what was read, which may be newer than those that the tree gave
	Messages *[maxBatch]Message  // in the order of At
	Err      error

	done     chan struct{} // nil if the batch was read by the caller's goroutine
	panicked any
}

// messagePool lets a search of a million topics use the memory of a few batches.
var messagePool = sync.Pool{New: func() any { return new([maxBatch]Message) }}

// Free returns the batch's memory for reuse.
func (b *Batch) Free() {
	if b.Messages != nil {
		clear(b.Messages[:len(b.At)])
		messagePool.Put(b.Messages)
		b.Messages = nil
	}
}

// BatchSize is how many publications a Batch may have, so that their bodies fit in bounded memory.
func (s *Store) BatchSize() int {
	return int(min(max(maxBatchBytes/(s.largest.Load()+1), 1), maxBatch))
}

// Read fills a batch with the current publications of its topics.
func (s *Store) Read(b *Batch) {
	b.Messages = messagePool.Get().(*[maxBatch]Message)
	b.Err = s.readReferenced(b)
	for i := range b.At {
		if b.Err == nil && !b.Messages[i].Found {
			b.Err = s.ReadCurrent(&b.At[i], &b.Messages[i])
		}
	}
}

// readReferenced reads the publications that are still where their references say.
func (s *Store) readReferenced(b *Batch) error {
	size, n := 0, 0
	for i := range b.At {
		if Persistent(b.At[i].Ref) {
			size, n = size+maxKeySize(b.At[i].Topic), n+1
		}
	}
	keys, positions, space := make([][]byte, 0, n), make([]int, 0, n), make([]byte, 0, size)
	var previous *msghead.Head
	var head []byte
	for i := range b.At {
		if at := &b.At[i]; Persistent(at.Ref) {
			from := len(space)
			space = appendKey(space, at.Topic)
			keys, positions = append(keys, space[from:]), append(positions, i)
		} else if err := s.readMemory(at.Ref, &b.Messages[i], &head, previous); err != nil {
			return err
		} else {
			previous = &b.Messages[i].Head
		}
	}
	if len(keys) == 0 {
		return nil
	}
	var bodies buffers.Slab
	return s.disk.GetMany(table, keys, func(k int, v []byte) error {
		at, msg := &b.At[positions[k]], &b.Messages[positions[k]]
		c, err := decodeValue(v)
		if err == nil && c.ref != at.Ref {
			return nil // it may not be committed yet, which ReadCurrent finds out
		}
		if err == nil {
			err = msg.Head.Decode(c.Head, true, previous)
		}
		if err != nil {
			return fmt.Errorf("%q: %w", at.Topic, err)
		}
		msg.Body, msg.Found, previous = bodies.Copy(c.Body), true, &msg.Head
		msg.Version = record.VersionIn(c.Head)
		return nil
	})
}

func (s *Store) readMemory(ref pubsub.RetainedRef, msg *Message, head *[]byte, like *msghead.Head) (err error) {
	var body []byte
	if s.locked(func() { *head, body, err = s.mem.get(*head, ref) }); *head == nil || err != nil {
		return err
	}
	return msg.set(*head, body, like)
}

// ReadCurrent reads the publication of at.Topic, and updates at. If a pending change has already replaced or deleted
// the topic's entry, it waits for the outcome of that change.
func (s *Store) ReadCurrent(at *pubsub.RetainedAt, msg *Message) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		failures := s.failures
		if err := s.readLocked(at, msg); err != nil {
			return err
		}
		for slices.ContainsFunc(s.pending[at.Topic], func(c *Change) bool { return c.ref == at.Ref }) {
			invariants.BlockingBut(&s.mu, "waiting for the commit of a retained publication")
			s.applied.Wait()
		}
		if s.failures == failures {
			return nil
		}
		*msg = Message{}
	}
}

func (s *Store) readLocked(at *pubsub.RetainedAt, msg *Message) error {
	for {
		now, found := s.tree.Retained(at.Topic)
		switch pending := s.pending[at.Topic]; {
		case !found:
			return nil
		case !Persistent(now.Ref):
			head, body, err := s.mem.get(nil, now.Ref)
			if head == nil || err != nil {
				return err
			}
			*at = now
			return msg.set(head, body, nil)
		case len(pending) == 0 || Persistent(pending[len(pending)-1].ref):
			v, err := s.disk.Get(table, Key(at.Topic))
			if errors.Is(err, store.ErrNotFound) {
				return nil
			}
			if err != nil {
				return err
			}
			c, err := decodeValue(v)
			if err != nil {
				return fmt.Errorf("%q: %w", at.Topic, err)
			}
			*at = now
			at.Ref = c.ref // which may be newer
			return msg.set(c.Head, c.Body, nil)
		}
		invariants.BlockingBut(&s.mu, "waiting for a retained publication that is being replaced")
		s.applied.Wait()
	}
}
