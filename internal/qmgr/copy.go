package qmgr

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Copy opens a queue manager that has the name, directory and user of this one, the given definitions and no
// messages. It stores nothing, runs no periodic work and has no effect outside itself. The caller must stop it.
func (m *Manager) Copy(definitions map[Key]*Def, components ...Component) (*Manager, error) {
	o := &m.opt
	other, err := newManager(Options{Name: o.Name, Dir: o.Dir, Store: forgetfulStore{store.OpenMem()}, Clock: timerlessClock{o.Clock},
		Log: new(zerolog.Nop()), User: o.User, Group: o.Group, Version: o.Version, Components: components})
	if err != nil {
		return nil, err
	}
	other.catalog.LoadFrom(definitions)
	return other, load(other)
}

// forgetfulStore accepts every transaction and keeps none.
type forgetfulStore struct{ store.Store }

func (s forgetfulStore) Submit(*store.Tx) store.Ticket { return s.Store.Submit(&store.Tx{}) }

// timerlessClock ignores AfterFunc. A copy needs no timers, and the runtime can keep a stopped one until it is due, which
// would keep the whole copy in memory.
type timerlessClock struct{ clock.Clock }

func (timerlessClock) AfterFunc(time.Duration, func()) clock.Timer { return idleTimer{} }

type idleTimer struct{}

func (idleTimer) Stop() bool               { return true }
func (idleTimer) Reset(time.Duration) bool { return true }
