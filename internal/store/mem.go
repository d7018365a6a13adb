package store

import (
	"bytes"
	"context"
	"errors"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// OpenMem returns a store that keeps nothing: for tests, and the model of what a store does.
func OpenMem() Store {
	return &memStore{
		tables: map[Table]map[string][]byte{},
		pers:   newVolatile(0, nil),
		vol:    newVolatile(0, nil),
		failed: make(chan struct{}),
	}
}

type memStore struct {
	mu      invariants.RankedRW[invariants.Store]
	tables  map[Table]map[string][]byte
	pers    *volatile // the persistent messages
	vol     *volatile
	stashed []Rec
	closed  bool
	commits uint64
	failed  chan struct{}
}

// Admit implements Store.
func (m *memStore) Admit(t *Tx, _ int) {
	invariants.Blocking("waiting for room in the store")
	t.place.Held = true
}

func (m *memStore) Submit(t *Tx) Ticket {
	if !t.place.Held {
		invariants.Blocking("waiting for room in the store")
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return refused(ErrClosed)
	}
	if err := t.checkRequirements(); err != nil {
		return refused(err)
	}
	staged, err := m.vol.stage(t)
	if err != nil {
		return refused(err)
	}
	m.vol.apply(t, staged)
	for i := range t.ops {
		m.applyPersistent(&t.ops[i])
	}
	t.accepted = true
	m.commits++
	return completed
}

func (m *memStore) applyPersistent(op *op) {
	p := m.pers
	switch {
	case op.kind == opSet:
		if m.tables[op.table] == nil {
			m.tables[op.table] = map[string][]byte{}
		}
		m.tables[op.table][string(op.a)] = op.b
	case op.kind == opUnset:
		delete(m.tables[op.table], string(op.a))
	case op.kind == opDropQueue:
		p.dropQueue(op.q)
	case !op.persistent:
	case op.kind == opPut:
		if len(op.b) > MaxKept {
			op.b = bytes.Clone(op.b)
		}
		p.insert(op.q, op.s, &stagedPut{vrec: vrec{op.a, op.b}})
	case op.kind == opRemove:
		p.remove(op.q, op.s)
	case op.kind == opHead:
		p.setHead(op.q, op.s, op.a)
	}
}

func (m *memStore) Commit(ctx context.Context, t *Tx) error {
	return m.Submit(t).Wait(ctx)
}

// InMemory implements Store.
func (m *memStore) InMemory(QID, Seq) bool { return true }

func (m *memStore) Read(q QID, s Seq) (Rec, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.closed {
		return Rec{}, ErrClosed
	}
	if r, ok, err := m.vol.read(q, s); ok {
		return r, err
	}
	r, ok, err := m.pers.read(q, s)
	if !ok {
		return Rec{}, ErrNotFound
	}
	r.Persistent = true
	return r, err
}

func (m *memStore) Live(fn func(Live) error) error {
	persistent := func(l Live) error {
		l.Persistent = true
		return fn(l)
	}
	for _, q := range m.pers.qids() {
		if err := mergeLive([]*cursor{m.pers.cursor(q)}, persistent); err != nil {
			return err
		}
	}
	return nil
}

func (m *memStore) Get(table Table, key []byte) ([]byte, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.closed {
		return nil, ErrClosed
	}
	v, ok := m.tables[table][string(key)]
	if !ok {
		return nil, ErrNotFound
	}
	return append([]byte{}, v...), nil
}

func (m *memStore) GetMany(table Table, keys [][]byte, fn func(i int, v []byte) error) error {
	for i, k := range keys {
		v, err := m.Get(table, k)
		if errors.Is(err, ErrNotFound) {
			continue
		}
		if err == nil {
			err = fn(i, v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (m *memStore) Range(table Table, from, to []byte, fn func(k, v []byte) error) error {
	m.mu.RLock()
	if m.closed {
		m.mu.RUnlock()
		return ErrClosed
	}
	found := map[string][]byte{}
	for k, v := range m.tables[table] {
		if k >= string(from) && (to == nil || k < string(to)) {
			found[k] = append([]byte{}, v...)
		}
	}
	m.mu.RUnlock()
	for _, k := range sortedKeys(found) {
		if err := fn([]byte(k), found[k]); err != nil {
			return err
		}
	}
	return nil
}

func (m *memStore) Checkpoint(context.Context) error { return nil }

// Spill keeps a copy in memory.
func (m *memStore) Spill(value []byte) (*Spilled, error) {
	return &Spilled{vol: m.vol, at: extent{body: uint32(len(value))}, value: bytes.Clone(value)}, nil
}

func (m *memStore) spillFor(_ *Tx, value []byte) (*Spilled, error) { return m.Spill(value) }

// Close saves nothing, so no class needs space.

func (m *memStore) SetClass(QID, Class) {}
func (m *memStore) CanKeep() error      { return nil }
func (m *memStore) Unsaved() bool       { return false }

func (m *memStore) Stash(head, body []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stashed = append(m.stashed, Rec{Head: head, Body: body}.clone())
	return nil
}

func (m *memStore) Unstash(fn func(Rec, error)) {
	m.mu.Lock()
	records := m.stashed
	m.stashed = nil
	m.mu.Unlock()
	for _, rec := range records {
		fn(rec, nil)
	}
}

func (m *memStore) Close(StopMode, func(QID) bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return ErrClosed
	}
	m.closed = true
	return nil
}

func (m *memStore) Failed() <-chan struct{} { return m.failed }

func (m *memStore) Stats() Stats {
	m.mu.RLock()
	defer m.mu.RUnlock()
	s := Stats{Commits: m.commits}
	s.MemoryMessages, s.MemoryBytes = m.vol.stats()
	return s
}

// Peek implements Store.
func (m *memStore) Peek(q QID, s Seq, _ []byte) (Rec, error) { return m.Read(q, s) }
