package putgate

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

type rig struct {
	Gate
	a, b Putter
}

func (r *rig) pause() *Pause {
	return r.NewPause(clock.Real(), func() []*Putter { return []*Putter{&r.a, &r.b} })
}

// inBackground runs f until it blocks, and returns a function that reports whether it has ended.
func inBackground(f func()) (ended func() bool) {
	done := false
	go func() { f(); done = true }()
	synctest.Wait()
	return func() bool { synctest.Wait(); return done }
}

func TestPauseWaitsForPutsInProgressAndHoldsNewOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rig
		r.Enter(&r.a, nil)
		p := r.pause()
		begun := inBackground(func() {
			if err := p.Begin(t.Context()); err != nil {
				t.Error(err)
			}
		})
		entered := inBackground(func() { r.Enter(&r.b, nil) })
		r.Enter(&r.a, nil) // it is still inside
		if begun() || entered() {
			t.Fatal("the pause or the new put has not waited")
		}
		r.Leave(&r.a)
		if !begun() || entered() {
			t.Fatal("the pause has not begun, or the new put has passed")
		}
		p.End()
		if !entered() || p.Overran() {
			t.Fatal("the put still waits")
		}
	})
}

func TestPutThatDependsOnAWaitingPutCanFinish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rig
		r.Enter(&r.a, nil)
		time.AfterFunc(time.Millisecond, func() {
			r.Enter(&r.b, nil)
			r.Leave(&r.b)
			r.Leave(&r.a)
		})
		p := r.pause()
		defer p.End()
		if err := p.Begin(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
}

func TestPauseGivesUpAndLeavesTheGateOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rig
		r.Enter(&r.a, nil)
		if err := r.pause().Begin(t.Context()); !errors.Is(err, ErrBusy) {
			t.Fatal(err)
		}
		r.Enter(&r.b, nil)
	})
}

func TestWaitEndsWithItsConnectionOrAtTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rig
		p := r.pause()
		defer p.End()
		if err := p.Begin(t.Context()); err != nil {
			t.Fatal(err)
		}
		broken := make(chan struct{})
		close(broken)
		if r.Enter(&r.a, broken) {
			t.Error("a broken connection was admitted")
		}
		if !r.Enter(&r.b, nil) || !p.Overran() {
			t.Error("the limit has not ended the pause")
		}
	})
}
