package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/paths/spare"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/server/web"
	"github.com/qmgrd/qmgrd/internal/store"
)

// adminSocket is admin.sock. A server without a queue manager answers on it until the start is complete.
type adminSocket struct {
	*process
	sock *paths.Listener

	first     *web.Server
	borrowed  *borrowedListener // by first
	accepting sync.WaitGroup

	main       *web.Server
	handedOver chan struct{} // closed when main is set
}

func (a *adminSocket) serveEarly(o web.Options) {
	a.first, a.borrowed = web.NewReplica(o, false), &borrowedListener{deadlineListener: a.sock}
	a.accepting.Go(func() { _ = a.first.Serve(a.borrowed) }) // it ends with its listener
}

// holdRequests makes requests wait for the outcome of the start instead of being refused. A stop is still accepted at once.
func (a *adminSocket) holdRequests() {
	a.first.ForwardTo(func(ctx context.Context) *web.Server {
		if !a.life.Await(ctx, lifecycle.State.Settled).Served {
			return nil
		}
		<-a.handedOver
		return a.main
	})
}

func (a *adminSocket) handOver(main *web.Server) {
	a.borrowed.Close()
	a.accepting.Wait()
	_ = a.sock.SetDeadline(time.Time{}) // fails only on a closed socket
	a.main = main
	close(a.handedOver)
	a.group.Go("socket", func(context.Context) error { return main.Serve(a.sock) })
}

// close gives running requests a second to finish, unless the stop is preemptive.
func (a *adminSocket) close() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var both sync.WaitGroup // at once, because main waits for requests on the connections of first
	var errs [2]error
	for i, server := range []*web.Server{a.main, a.first} {
		switch s := a.life.State(); {
		case server == nil:
		case s.Served && s.Mode == store.Preempt:
			errs[i] = server.Close()
		default:
			both.Go(func() { errs[i] = server.Shutdown(ctx) })
		}
	}
	both.Wait()
	a.accepting.Wait()
	if a.sock != nil {
		a.sock.Close()
	}
	return errors.Join(errs[:]...)
}

type deadlineListener interface {
	net.Listener
	SetDeadline(time.Time) error
}

// borrowedListener is a listener whose Close ends Accept but leaves the socket open. The owner then clears the deadline.
type borrowedListener struct {
	deadlineListener
	closed atomic.Bool
}

func (l *borrowedListener) Accept() (net.Conn, error) {
	c, err := l.deadlineListener.Accept()
	if err != nil && l.closed.Load() {
		return nil, net.ErrClosed
	}
	return c, err
}

func (l *borrowedListener) Close() error {
	l.closed.Store(true)
	return l.SetDeadline(time.Unix(1, 0))
}

// openSocket opens admin.sock, for its owner alone or for the administrators' group too.
func (a *adminSocket) openSocket() error {
	dirMode, sockMode, gid := os.FileMode(0o700), os.FileMode(0o600), -1
	if g := a.cfg.AdminGroup; g != "" {
		grp, err := user.LookupGroup(g)
		if err != nil {
			return fmt.Errorf("qm.ini: AdminSocket: Group=%s: %w", g, err)
		}
		if gid, err = strconv.Atoi(grp.Gid); err != nil {
			return fmt.Errorf("qm.ini: AdminSocket: Group=%s: %w", g, err)
		}
		dirMode, sockMode = 0o750, 0o660
	}
	var err error
	if a.sock, err = spare.Listen(a.dir, paths.Socket(a.opt.DataDir, a.opt.Name)); err != nil {
		return err
	}
	name := paths.Socket(a.opt.DataDir, a.opt.Name)
	errs := []error{os.Chmod(name, sockMode)}
	if gid >= 0 {
		errs = append(errs, os.Chown(name, -1, gid), os.Chown(a.dir, -1, gid))
		for _, name := range []string{qmdir.LockName, qmdir.StateName} { // administrators read them to see that the queue manager has ended
			name = filepath.Join(a.dir, name)
			errs = append(errs, os.Chown(name, -1, gid), os.Chmod(name, 0o640))
		}
	}
	errs = append(errs, qmdir.SetMode(a.dir, dirMode, a.opt.Container))
	return errors.Join(errs...)
}
