package esql

import (
	"sync"
	"sync/atomic"
)

// Shared holds the SHARED variables of one flow. The zero value is ready to use.
//
// References can point into a shared ROW, so single accesses cannot be locked. Instead a module that uses SHARED or ATOMIC
// holds the lock while it runs, and releases it during PROPAGATE and SLEEP unless it is inside an ATOMIC block.
type Shared struct {
	mu     sync.Mutex
	holder atomic.Pointer[Node] // the Environment of the message that holds mu; its later nodes do not lock again
	vars   map[sharedKey]*sharedVariable
}

type sharedKey struct {
	ref  *variableRef
	node string // each node has its own copy of a module's variables
}

type sharedVariable struct {
	variable
	initialized bool
}

func (m *machine) lock() {
	m.inv.Shared.mu.Lock()
	m.inv.Shared.holder.Store(m.inv.Environment)
	m.locked = true
}

func (m *machine) unlock() {
	m.locked = false
	m.inv.Shared.holder.Store(nil)
	m.inv.Shared.mu.Unlock()
}

// yield lets the flow's other instances use the shared variables while f runs.
func (m *machine) yield(f func() error) error {
	if m.locked && m.atomic == 0 {
		m.unlock()
		defer m.lock()
	}
	return f()
}

func (m *machine) sharedSlot(ref *variableRef) *sharedVariable {
	s, key := m.inv.Shared, sharedKey{ref: ref}
	if ref.module {
		key.node = m.inv.NodeLabel
	}
	if s.vars == nil {
		s.vars = map[sharedKey]*sharedVariable{}
	}
	if s.vars[key] == nil {
		s.vars[key] = &sharedVariable{}
	}
	return s.vars[key]
}

// sharedDeclaration initializes its variables for the first message only.
type sharedDeclaration struct{ *declareStmt }

func (s sharedDeclaration) exec(m *machine) (flow, error) {
	v := m.sharedSlot(s.vars[0])
	if v.initialized {
		return flow{}, nil
	}
	m.atomic++
	f, err := s.declareStmt.exec(m)
	m.atomic--
	v.initialized = err == nil
	return f, err
}

type atomicBlock struct{ *block }

func (s atomicBlock) exec(m *machine) (flow, error) {
	m.atomic++
	defer func() { m.atomic-- }()
	return s.block.exec(m)
}
