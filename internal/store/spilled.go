package store

import (
	"cmp"
	"runtime"
)

// Spilled is a value that was moved from memory to the spill file. It does not survive a restart. Its space is released
// by Free, or else when it is garbage collected.
type Spilled struct {
	vol     *volatile
	at      extent
	cleanup runtime.Cleanup
	freed   bool   // guarded by vol.mu
	value   []byte // in a store without files
}

// Spiller is the part of Store that holds values on their way to or from a queue.
type Spiller interface {
	// Spill writes a value to the spill file.
	Spill(value []byte) (*Spilled, error)
}

// Spill implements Spiller.
func (s *logStore) Spill(value []byte) (*Spilled, error) { return s.spillFor(nil, value) }

// spillFor is Spill with the disk space of a unit of work's class. t may be nil.
func (s *logStore) spillFor(t *Tx, value []byte) (*Spilled, error) {
	r, err := s.spillWithSpace(t, false, nil, value)
	if err != nil {
		return nil, err
	}
	v, at := s.vol, r.at
	release := func(at extent) { v.discard([]stagedPut{{at: at, spilled: true}}) }
	spilled := &Spilled{vol: v, at: at}
	spilled.cleanup = runtime.AddCleanup(spilled, release, at)
	return spilled, nil
}

// spillWithSpace is spillAndUnlock, and frees what it can if the disk is full.
func (s *logStore) spillWithSpace(t *Tx, kept bool, head, body []byte) (stagedPut, error) {
	if err := s.refuse(); err != nil {
		return stagedPut{}, err
	}
	if !s.opt.starts {
		return stagedPut{}, errNotStarted
	}
	spill := func() (stagedPut, error) {
		s.vol.mu.Lock()
		return s.vol.spillAndUnlock(t, kept, head, body)
	}
	r, err := spill()
	// Relief may save the retained log. A stop cannot wait for the background to free space.
	if s.mayRelieve(err) && (kept || s.disk.estimate().Releasable() > 0) && s.relieveFor(cmp.Or(t, &Tx{})) {
		r, err = spill()
	}
	if s.freeRetainedFor(err) {
		r, err = spill()
	}
	return r, err
}

// Len returns the length of the value.
func (s *Spilled) Len() int { return int(s.at.body) }

// Read returns a copy of the value.
func (s *Spilled) Read() ([]byte, error) {
	b := make([]byte, s.Len())
	return b, s.ReadInto(b)
}

// ReadInto copies the value to b, which has its length.
func (s *Spilled) ReadInto(b []byte) error {
	s.vol.mu.RLock()
	defer s.vol.mu.RUnlock()
	switch file := s.vol.spill; {
	case s.freed || file != nil && file.stopped():
		return ErrClosed
	case file == nil:
		copy(b, s.value)
		return nil
	default:
		return file.readValue(b, s.at)
	}
}

// Free releases the value's space. It may be called again, and on nil.
func (s *Spilled) Free() {
	if s == nil {
		return
	}
	s.vol.mu.Lock()
	defer s.vol.mu.Unlock()
	if !s.freed && s.vol.spill != nil {
		s.cleanup.Stop()
		s.vol.spill.free(s.at)
	}
	s.freed, s.value = true, nil
}

// minSpilled is the length of the shortest body that is worth spilling.
const minSpilled = 512

// Unspilled returns the number of bytes added since the last SpillBodies.
func (t *Tx) Unspilled() int { return t.bytes - t.spilledBytes }

// SpillBodies moves the bodies of the unit's puts to the spill file. After an error the unit is still complete.
func (t *Tx) SpillBodies(to Store) error {
	soFar := &Tx{ops: t.ops} // later intents may change the class of t
	shared := map[span]*Spilled{}
	for ; t.spilledOps < len(t.ops); t.spilledOps++ {
		o := &t.ops[t.spilledOps]
		if o.kind != opPut || len(o.b) < minSpilled {
			continue
		}
		id := spanOf(o.b)
		if shared[id] == nil {
			s, err := to.spillFor(soFar, o.b)
			if err != nil {
				return err
			}
			shared[id] = s
		}
		o.b, o.spilled = nil, shared[id]
	}
	t.spilledBytes = t.bytes
	return nil
}

// FreeSpilled releases the spilled bodies of a unit that is complete or abandoned.
func (t *Tx) FreeSpilled() {
	for i := range t.ops {
		t.ops[i].spilled.Free()
	}
}

// body returns the body of a put. Failing to read it back refuses this unit only, as failing to spill does.
func (o *op) body() ([]byte, error) {
	if o.spilled == nil {
		return o.b, nil
	}
	b, err := o.spilled.Read()
	if err != nil {
		return nil, full(err)
	}
	return b, nil
}

// spilledOp encodes a put whose body was spilled. Only the latest body is kept in memory, so that the copies of a
// publication share it.
func (e *unitEncoder) spilledOp(o op) (err error) {
	if o.spilled != e.lastSpilled {
		if e.lastBody != nil {
			delete(e.large, spanOf(e.lastBody))
		}
		e.lastSpilled, e.lastBody = o.spilled, nil
		if e.lastBody, err = o.body(); err != nil {
			return err
		}
		if err := e.storeLarge(e.lastBody); err != nil {
			return err
		}
	}
	o.b = e.lastBody
	return e.op(&o)
}
