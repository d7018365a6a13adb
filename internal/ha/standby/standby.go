// Package standby lets two processes share one queue manager's directory: one is active, and the other takes over when it ends.
//
// The active instance is whoever holds the queue manager's lock. Each instance also locks a file that describes it, so a
// description counts only while its process lives. Every instance begins as the standby, which serializes their starts.
package standby

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/paths/spare"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/ha/standby/readiness"
)

const (
	// PollInterval is how often the standby tries the lock.
	PollInterval = 200 * time.Millisecond
	// startAttempts lets an instance that is about to become active leave the standby's place first.
	startAttempts = 10
	pollsPerCheck = int(readiness.Interval / PollInterval)
)

// The reasons why an instance does not become active.
var (
	ErrNotPermitted = errors.New("the active instance was started without standby instances (strmqm -x)")
	ErrThird        = errors.New("the queue manager already has a standby instance")
	ErrEnding       = errors.New("the active instance is ending; start again when it has ended")
	ErrNotReady     = errors.New("the standby instance could not take over")
	ErrEnded        = errors.New("the standby instance was told to end")
)

// errExpired is the loss of the standby's own lock, after its host could not reach the file server.
var errExpired = errors.New("the standby's lock has expired")

// Options of Acquire.
type Options struct {
	Dir   string
	Clock clock.Clock
	// TryLock takes the queue manager's lock. It returns nil and no error while another process holds it.
	TryLock func() (io.Closer, error)
	// ConfirmLock asks the file server whether the lock is still held. It is nil for a local file system.
	ConfirmLock func(io.Closer) error
	// Check returns why this process could not take over from the active instance, or "". It may be nil.
	Check func(active Instance) string
	// Waiting is called once if this process becomes the standby.
	Waiting func()
}

// Active is the active instance's hold on the directory.
type Active struct {
	dir        string
	self       Instance
	lock, role io.Closer

	clk         clock.Clock
	confirmLock func(io.Closer) error
	lease       lease
	endGuards   []func()
}

// Acquire returns when this process is the active instance. Until then it does not touch the store.
func Acquire(ctx context.Context, o Options) (*Active, error) {
	o.Waiting = sync.OnceFunc(o.Waiting)
	for {
		a, err := tryAcquire(ctx, o)
		if !errors.Is(err, errExpired) {
			return a, err
		}
	}
}

func tryAcquire(ctx context.Context, o Options) (*Active, error) {
	role, err := takeRole(ctx, o, standbyFile)
	if err != nil {
		return nil, err
	}
	defer role.Close()
	self := Instance{Host: Host(), PID: os.Getpid(), Token: rand.Text()}
	lock, err := o.TryLock()
	if err == nil && lock == nil {
		lock, err = await(ctx, o, role, self)
	}
	if err != nil {
		return nil, err
	}
	a := &Active{dir: o.Dir, self: self, lock: lock, clk: o.Clock, confirmLock: o.ConfirmLock}
	a.lease.confirming = make(chan struct{}, 1)
	a.SetHeartbeat(DefaultHeartbeat)
	if a.role, err = takeRole(ctx, o, activeFile); err != nil { // the last holder may still be exiting
		return nil, errors.Join(err, lock.Close())
	}
	a.lease.confirmedAt.Store(clock.Uptime(o.Clock))
	if err := cmp.Or(write(o.Dir, a.role, self), a.Confirm()); err != nil {
		return nil, errors.Join(err, a.Close())
	}
	a.endGuards = []func(){vfs.Guard(o.Dir, a), vfs.Guard(paths.LocalSocketOf(o.Dir), a)}
	return a, nil
}

func takeRole(ctx context.Context, o Options, file string) (io.Closer, error) {
	for attempt := 1; ; attempt++ {
		role, err := spare.Use(o.Dir, func() (io.Closer, error) { return vfs.OS().Lock(filepath.Join(o.Dir, file)) })
		if !errors.Is(err, vfs.ErrLocked) {
			return role, err
		}
		if attempt == startAttempts {
			return nil, ErrThird
		}
		if !clock.Sleep(ctx, o.Clock, PollInterval) {
			return nil, context.Cause(ctx)
		}
	}
}

// await is the life of the standby. It returns the queue manager's lock.
func await(ctx context.Context, o Options, role io.Closer, self Instance) (io.Closer, error) {
	active, _ := Instances(o.Dir)
	if active == nil || active.Final {
		if lock, err := o.TryLock(); lock != nil || err != nil { // it has just ended
			return lock, err
		}
		if active != nil {
			return nil, ErrEnding
		}
		return nil, ErrNotPermitted
	}
	expired := false
	holdsRole := func() bool {
		expired = expired || o.ConfirmLock != nil && o.ConfirmLock(role) != nil
		return !expired
	}
	ctx, stopServing, err := serveEnd(ctx, o.Dir, holdsRole)
	if err != nil {
		return nil, err
	}
	defer stopServing()
	check := o.Check
	if check == nil {
		check = func(Instance) string { return "" }
	}
	self.NotReady = check(*active)
	if err := write(o.Dir, role, self); err != nil {
		return nil, err
	}
	defer write(o.Dir, role, Instance{}) // or the next starter would be taken for this one
	o.Waiting()
	for polls := 1; ; polls++ {
		lock, err := o.TryLock()
		if lock != nil {
			stopServing() // an End that has been answered must not be followed by a takeover
		}
		last, _ := read(o.Dir, activeFile) // after the lock, so that the active instance's last write is seen
		if last.Final || errors.Is(context.Cause(ctx), ErrEnded) {
			if err = ErrEnded; lock != nil {
				err = errors.Join(err, lock.Close())
			}
			return nil, err
		}
		if lock != nil || err != nil {
			return lock, err
		}
		if polls%pollsPerCheck == 0 {
			if !holdsRole() {
				return nil, errExpired
			}
			self = publishReadiness(o.Dir, role, self, check(last))
		}
		if !clock.Sleep(ctx, o.Clock, PollInterval) {
			return nil, context.Cause(ctx)
		}
	}
}

// publishReadiness returns the standby's record as it is stored. After a failed write, the next check tries again.
func publishReadiness(dir string, role io.Closer, self Instance, notReady string) Instance {
	next := self
	next.NotReady = notReady
	if next == self || write(dir, role, next) != nil {
		return self
	}
	return next
}

// Token is that of this instance's description.
func (a *Active) Token() string { return a.self.Token }

// EndStandby makes the standby end instead of taking over.
func (a *Active) EndStandby() error {
	if err := a.Confirm(); err != nil {
		return err
	}
	final := a.self
	final.Final = true
	return write(a.dir, a.role, final)
}

// HasSuccessor reports whether a standby will take over when this instance ends.
func (a *Active) HasSuccessor() bool {
	active, waiting := Instances(a.dir)
	return active != nil && !active.Final && waiting != nil
}

// Close releases the directory.
func (a *Active) Close() error {
	for _, end := range a.endGuards {
		end()
	}
	return errors.Join(a.lock.Close(), a.role.Close())
}
