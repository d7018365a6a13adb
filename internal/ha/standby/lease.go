package standby

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// A file server gives a silent host's locks to the standby, and cannot tell that host. So the active instance serves only while it
// has recently confirmed its lock with the server. A local file system keeps a lock as long as its process lives, so there the
// lease does not expire.

const (
	// DefaultHeartbeat is the default of FileLockHeartBeatLen. The lease lasts twice as long, as in IBM MQ.
	DefaultHeartbeat = 10 * time.Second
	// UsualServerLease is how long most NFSv4 servers keep a silent host's locks.
	UsualServerLease = 90 * time.Second

	confirmInterval = time.Second / 2
)

// ErrReplaced is the loss of the role to another instance.
var ErrReplaced = errors.New("another instance has become active")

type lease struct {
	length      atomic.Int64          // nanoseconds
	confirmedAt atomic.Int64          // the clock.Uptime at which the last successful confirmation began
	lost        atomic.Pointer[error] // why; it never changes again
	// confirming admits one confirmation at a time, because the kernel reports a failed write to only one sync.
	confirming chan struct{}
}

func (l *lease) lose(why error) { l.lost.CompareAndSwap(nil, &why) }

// SetHeartbeat applies FileLockHeartBeatLen.
func (a *Active) SetHeartbeat(heartbeat time.Duration) { a.lease.length.Store(int64(2 * heartbeat)) }

// Err returns nil while no other instance can be active. It does no I/O. After an error it never returns nil again.
func (a *Active) Err() error {
	if a.confirmLock != nil {
		confirmedAt, length := a.lease.confirmedAt.Load(), a.lease.length.Load()
		if clock.Uptime(a.clk)-confirmedAt >= length {
			a.lease.lose(fmt.Errorf("the file server has not confirmed the lock for %v", time.Duration(length)))
		}
	}
	if why := a.lease.lost.Load(); why != nil {
		return *why
	}
	return nil
}

// Confirm renews the lease and returns Err. It blocks for as long as the file system does.
func (a *Active) Confirm() error {
	if err := a.Err(); err != nil {
		return err
	}
	asked := clock.Uptime(a.clk)
	a.lease.confirming <- struct{}{}
	defer func() { <-a.lease.confirming }()
	if a.lease.confirmedAt.Load() > asked { // callers that waited together share a confirmation
		return a.Err()
	}
	began := clock.Uptime(a.clk)
	if a.confirmLock != nil {
		if err := a.confirmLock(a.lock); err != nil {
			a.lease.lose(fmt.Errorf("the file server does not confirm the lock: %w", err))
		}
	}
	// This read can fail for lack of file descriptors, and it can come from a cache. So it counts only against the role.
	if now, err := read(a.dir, activeFile); err == nil && now.Token != a.self.Token {
		a.lease.lose(ErrReplaced)
	}
	if err := a.Err(); err != nil {
		return err
	}
	a.lease.confirmedAt.Store(began)
	return nil
}

// KeepConfirming renews the lease until it is lost or ctx ends.
func (a *Active) KeepConfirming(ctx context.Context) {
	for clock.Sleep(ctx, a.clk, confirmInterval) && a.Confirm() == nil {
	}
}

// AwaitLoss returns true when Err is no longer nil, and false when ctx ends. It does no I/O, so a hung file system does not delay it.
func (a *Active) AwaitLoss(ctx context.Context) bool {
	for a.Err() == nil {
		if !clock.Sleep(ctx, a.clk, PollInterval) {
			return false
		}
	}
	return true
}
