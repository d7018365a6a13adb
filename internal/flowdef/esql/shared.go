package esql

import (
	"cmp"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Shared holds the SHARED variables of one flow. The zero value is ready to use.
//
// References can point into a shared ROW, so single accesses cannot be locked. Instead a module that uses SHARED or ATOMIC
// holds the lock while it runs, and releases it during PROPAGATE and SLEEP unless it is inside an ATOMIC block.
type Shared struct {
	Memory Memory

	mu   invariants.Turn // for invocations without a Lock
	vars map[sharedKey]*sharedVariable
}

// Locker guards a Shared. Lock fails, with an error that is no Exception, if waiting would deadlock.
type Locker interface {
	Lock() error
	Unlock()
}

type sharedKey struct {
	ref  *variableRef
	node string // each node has its own copy of a module's variables
}

type sharedVariable struct {
	variable
	initialized bool
}

func (m *machine) lock() error {
	if m.inv.Lock == nil {
		m.inv.Shared.mu.Lock()
	} else if err := m.inv.Lock.Lock(); err != nil {
		return err
	}
	m.locked, m.memory.shared = true, &m.inv.Shared.Memory
	return nil
}

func (m *machine) unlock() {
	if !m.locked {
		return
	}
	m.locked, m.memory.shared = false, nil
	if m.inv.Lock == nil {
		m.inv.Shared.mu.Unlock()
	} else {
		m.inv.Lock.Unlock()
	}
}

// yield lets the flow's other instances use the shared variables while f runs.
func (m *machine) yield(f func() error) error {
	if !m.locked || m.atomic > 0 {
		return f()
	}
	m.unlock()
	err := f()
	return cmp.Or(m.lock(), err)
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
