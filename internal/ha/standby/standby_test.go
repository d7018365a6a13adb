package standby

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// bubbleClock hides the machine's uptime, which synctest does not control.
type bubbleClock struct{ clock.Clock }

func options(dir string, waiting func()) Options {
	return Options{Dir: dir, Clock: bubbleClock{clock.Real()}, Waiting: waiting, TryLock: func() (io.Closer, error) {
		lock, err := vfs.OS().Lock(filepath.Join(dir, "lock"))
		if errors.Is(err, vfs.ErrLocked) {
			return nil, nil
		}
		return lock, err
	}}
}

func TestSimultaneousStartsGiveOneActiveAndOneStandby(t *testing.T) {
	dir := t.TempDir()
	var waiting atomic.Int32
	active, failed := make(chan *Active, 3), make(chan error, 3)
	var wg sync.WaitGroup
	defer wg.Wait()
	for range 3 {
		wg.Go(func() {
			if a, err := Acquire(t.Context(), options(dir, func() { waiting.Add(1) })); err != nil {
				failed <- err
			} else {
				active <- a
			}
		})
	}
	first := <-active
	if err := <-failed; !errors.Is(err, ErrThird) {
		t.Errorf("the third instance: %v", err)
	}
	if len(active) != 0 {
		t.Error("two instances are active")
	}
	if err := first.Close(); err != nil {
		t.Error(err)
	}
	select {
	case second := <-active:
		second.Close()
	case err := <-failed:
		t.Errorf("no takeover: %v (%d waited)", err, waiting.Load())
	}
}

// A file server that drops a lock lets the standby in while the active instance still runs.
func TestActiveInstanceNoticesALostLock(t *testing.T) {
	dir := t.TempDir()
	first, err := Acquire(t.Context(), options(dir, nil))
	if err != nil {
		t.Fatal(err)
	}
	stopped, cancel := context.WithCancel(t.Context())
	if cancel(); first.AwaitLoss(stopped) {
		t.Error("a loss was reported without one")
	}
	first.Close()
	second, err := Acquire(t.Context(), options(dir, nil))
	if err != nil {
		t.Fatal(err)
	}
	defer second.Close()
	if first.KeepConfirming(t.Context()); !first.AwaitLoss(t.Context()) || !errors.Is(first.Err(), ErrReplaced) {
		t.Error("the loss was not noticed")
	}
}

func acquire(t *testing.T, dir string) *Active {
	t.Helper()
	a, err := Acquire(t.Context(), options(dir, nil))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close() })
	return a
}

func TestNoStandbyStartsForAnEndingInstance(t *testing.T) {
	dir := t.TempDir()
	if err := acquire(t, dir).EndStandby(); err != nil {
		t.Fatal(err)
	}
	if _, err := Acquire(t.Context(), options(dir, func() { t.Error("it was reported as the standby") })); !errors.Is(err, ErrEnding) {
		t.Errorf("got %v", err)
	}
}

func TestAnsweredEndPreventsATakeover(t *testing.T) {
	dir := t.TempDir()
	first := acquire(t, dir)
	second, err := Acquire(t.Context(), options(dir, func() {
		conn, err := paths.DialUnix(t.Context(), filepath.Join(dir, socketFile))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_, _ = io.Copy(io.Discard, conn)
		first.Close()
	}))
	if second != nil {
		second.Close()
	}
	if !errors.Is(err, ErrEnded) {
		t.Errorf("got %v", err)
	}
}

// fastClock lets each wait pass at once.
type fastClock struct {
	clock.Clock
	now time.Time
}

func (c *fastClock) Now() time.Time { return c.now }

func (c *fastClock) After(d time.Duration) <-chan time.Time {
	c.now = c.now.Add(d)
	return time.After(0)
}

func TestCommandsGiveUpOnAPausedStandby(t *testing.T) {
	dir := t.TempDir()
	role, err := takeRole(t.Context(), options(dir, nil), standbyFile)
	if err != nil {
		t.Fatal(err)
	}
	defer role.Close()
	paused := Instance{Token: "paused"}
	if err := write(dir, role, paused); err != nil {
		t.Fatal(err)
	}
	l, err := paths.ListenUnix(filepath.Join(dir, socketFile))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := End(t.Context(), dir, &fastClock{}); !errors.Is(err, ErrStuck) {
		t.Errorf("End: %v", err)
	}
	if err := AwaitEnd(t.Context(), dir, &fastClock{}, nil, &paused); !errors.Is(err, ErrStuck) {
		t.Errorf("AwaitEnd: %v", err)
	}
}
