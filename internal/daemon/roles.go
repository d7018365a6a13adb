package daemon

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// stopGrace bounds the parts of a stop that should take no time.
const stopGrace = 10 * time.Second

// assume waits until the process is active in a role. If it loses the role, fence is called, whatever the start or the stop is
// waiting for.
func (d *daemon) assume(ctx context.Context, role lifecycle.Role, fence func()) error {
	left := make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-role.Lost():
			d.life.Send(lifecycle.RoleLost{})
			fence()
		case <-left:
		}
	})
	d.atEnd(func() error {
		defer watcher.Wait()
		defer close(left)
		ctx, cancel := context.WithTimeout(context.Background(), stopGrace)
		defer cancel()
		return role.Leave(ctx)
	})
	err := role.AwaitActive(ctx)
	if err == nil {
		d.life.Send(lifecycle.Activated{})
	}
	return err
}

// dropClients is the first step of every fence. It needs no disk. ownProcess says that all sockets are the queue manager's.
func (p *process) dropClients(ownProcess bool) {
	if ownProcess {
		p.act.ShutDownSockets()
	}
	p.act.RefuseIdle(true)
}

// single is the role of a process that has its directory to itself.
type single struct {
	*process
	lock io.Closer
}

func (s *single) AwaitActive(context.Context) error {
	if err := qmdir.RefuseIfStandby(s.dir, s.opt.Name); err != nil {
		return err
	}
	lock, err := qmdir.Lock(s.dir, s.opt.Name)
	if err == nil {
		s.lock = lock
	}
	return err
}

func (s *single) Lost() <-chan struct{} { return nil }

func (s *single) Leave(context.Context) error {
	if s.lock == nil {
		return nil
	}
	return s.history.Leave(s.lock.Close)
}
