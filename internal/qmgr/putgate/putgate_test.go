package putgate

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

type rig struct {
	Gate
	a, b   Putter
	paused []time.Duration
}

func (r *rig) pause() *Pause { return r.NewPause(clock.Real(), r) }

func (r *rig) Putters() []*Putter        { return []*Putter{&r.a, &r.b} }
func (r *rig) Describe(p *Putter) string { return map[*Putter]string{&r.a: "A", &r.b: "B"}[p] }
func (r *rig) Paused(d time.Duration)    { r.paused = append(r.paused, d) }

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

// The clock is virtual, so the waits are exact.
func TestStuckPutDelaysTheOthersOnceAndIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rig
		r.Enter(&r.a, nil)
		var err error
		ended := inBackground(func() { err = r.pause().Begin(t.Context()) })
		var waited time.Duration
		for ; !ended(); time.Sleep(time.Millisecond) {
			began := time.Now()
			r.Enter(&r.b, nil)
			r.Leave(&r.b)
			waited += time.Since(began)
		}
		if !errors.Is(err, ErrBusy) || !strings.Contains(err.Error(), "a call of A ") || waited != attemptTime {
			t.Errorf("the other puts waited for %v, and the error is %v", waited, err)
		}
		r.Enter(&r.b, nil)
	})
}

func TestPauseBeginsOnASlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rig
		stop := make(chan struct{})
		for _, putter := range r.Putters() { // one of them always has at least half of its put left
			go func() {
				for r.Enter(putter, stop) {
					time.Sleep(800 * time.Millisecond)
					r.Leave(putter)
				}
			}()
			time.Sleep(400 * time.Millisecond)
		}
		p := r.pause()
		if err := p.Begin(t.Context()); err != nil {
			t.Fatal(err)
		}
		close(stop)
		synctest.Wait()
		p.End()
		if len(r.paused) != 1 {
			t.Errorf("the pauses %v were reported", r.paused)
		}
	})
}

func TestWaitOutsideTheGateHoldsUpNoPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rig
		r.Enter(&r.a, nil)
		before, answer := r.Pauses(), make(chan struct{})
		back := inBackground(func() { r.StepOut(&r.a, func() { <-answer }) })
		p := r.pause()
		if err := p.Begin(t.Context()); err != nil {
			t.Fatal(err)
		}
		close(answer)
		if back() {
			t.Error("the call has gone on during the pause")
		}
		p.End()
		if !back() || r.Pauses() == before {
			t.Error("the call still waits, or cannot tell that there was a pause")
		}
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
