package standby

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/paths/spare"
)

// socketFile is the standby's socket. A connection ends the standby, so only its user and root can open it.
const socketFile = "standby.sock"

// ErrNoStandby is the lack of a standby instance for a command that needs one.
var ErrNoStandby = errors.New("the queue manager has no standby instance")

// ErrStuck is a standby that was told to end and has not, because it hangs or is paused.
var ErrStuck = errors.New("the standby instance does not respond")

// endTimeout is how long a command waits for the standby to end.
const endTimeout = 30 * time.Second

// serveEnd returns a context that ends with ErrEnded when End is called. After stop, the context's cause is ErrEnded if End was
// answered, and End is not answered any more. stop removes the socket only if holdsRole.
func serveEnd(ctx context.Context, dir string, holdsRole func() bool) (_ context.Context, stop func(), _ error) {
	path := filepath.Join(dir, socketFile)
	l, err := spare.Listen(dir, path)
	if err != nil {
		return nil, nil, err
	}
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, nil, errors.Join(err, l.Close())
	}
	ctx, cancel := context.WithCancelCause(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		if conn, err := l.Accept(); err == nil {
			cancel(ErrEnded)
			_, _ = conn.Write([]byte{'\n'}) // the caller may have given up
			conn.Close()
		}
	}()
	return ctx, sync.OnceFunc(func() {
		if holdsRole() {
			l.Close()
		} else {
			_ = l.Abandon() // as with Close, nothing depends on it
		}
		<-done
		cancel(nil)
	}), nil
}

// End ends the standby instance, which must run on this host, and waits for that.
func End(ctx context.Context, dir string, clk clock.Clock) error {
	_, target := Instances(dir)
	if target == nil {
		return ErrNoStandby
	}
	conn, err := paths.DialUnix(ctx, filepath.Join(dir, socketFile))
	if err != nil {
		return fmt.Errorf("the standby instance runs on %s; end it there, as its user or root: %w", target.Host, err)
	}
	defer conn.Close()
	answer := make(chan error, 1)
	go func() {
		_, err := conn.Read(make([]byte, 1))
		answer <- err
	}()
	select {
	case err := <-answer:
		if err != nil {
			return fmt.Errorf("%w any more: it has become active or ended", ErrNoStandby)
		}
		return AwaitEnd(ctx, dir, clk, nil, target)
	case <-clk.After(endTimeout):
		return stuck(target)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// AwaitEnd waits until the given instances, which may be nil, have left their roles, whichever processes have taken them since.
// The active instance may take any time. The standby has no work to finish, so it gets endTimeout more.
func AwaitEnd(ctx context.Context, dir string, clk clock.Clock, active, standby *Instance) error {
	same := func(a, b *Instance) bool { return a != nil && b != nil && a.Token == b.Token }
	for deadline := clk.Now().Add(endTimeout); ; {
		switch nowActive, nowStandby := Instances(dir); {
		case same(active, nowActive):
			deadline = clk.Now().Add(endTimeout)
		case !same(standby, nowStandby):
			return nil
		case clk.Now().After(deadline):
			return stuck(standby)
		}
		if !clock.Sleep(ctx, clk, PollInterval/10) {
			return context.Cause(ctx)
		}
	}
}

func stuck(i *Instance) error {
	return fmt.Errorf("%w: resume or kill process %d on %s", ErrStuck, i.PID, i.Host)
}
