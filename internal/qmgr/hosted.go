package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
)

// Listeners and services: the core finds the objects, and package hosted runs them.

func (m *Manager) newSupervisor() *hosted.Supervisor {
	o := &m.opt
	return &hosted.Supervisor{Listeners: o.Listeners, Services: o.Services, Clock: o.Clock, Log: o.Log, QMgr: o.Name, Dir: o.Dir, User: o.User}
}

// Supervisor returns what starts and stops listeners and services.
func (m *Manager) Supervisor() *hosted.Supervisor { return m.hosted }

// RunStatus returns the state of a listener or service, or false if it is stopped.
func (o *Object) RunStatus() (hosted.Status, bool) { return o.run.Load().Status() }

// Hosted returns a listener or service as its supervisor takes it.
func (o *Object) Hosted() hosted.Object {
	o.run.CompareAndSwap(nil, &hosted.State{})
	return hosted.Object{Def: o.Def(), State: o.run.Load()}
}

// eachHosted calls do for the listeners or the services, until ctx ends.
func (m *Manager) eachHosted(ctx context.Context, class Class, do func(hosted.Object)) {
	for _, o := range m.List("*", class) {
		if h := o.Hosted(); h.Def != nil && ctx.Err() == nil {
			do(h)
		}
	}
}
