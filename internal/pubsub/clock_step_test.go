package pubsub

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock/clocktest"
)

func TestClockStepLeavesTreeLife(t *testing.T) {
	clocktest.BothWays(t, func(t *testing.T, clk *clocktest.Stepped, step time.Duration) {
		tr := New(Options{Clock: clk, Life: 3 * time.Second})
		touch(t, tr, "before")
		clk.Set(step)
		touch(t, tr, "after")
		if at, _ := tr.NextDue(); at.UnixNano() != clk.Now().Add(3*time.Second).UnixNano() {
			t.Errorf("removal is announced for %v at %v", at, clk.Now())
		}
		clk.Advance(2 * time.Second)
		early := tr.Reap(clk.Now(), 10)
		clk.Advance(time.Second)
		if due := tr.Reap(clk.Now(), 10); early != 0 || due != 2 {
			t.Errorf("%d removed early and %d on time", early, due)
		}
	})
}

func TestClockStepMovesRetainedExpiry(t *testing.T) {
	clocktest.BothWays(t, func(t *testing.T, clk *clocktest.Stepped, step time.Duration) {
		tr := New(Options{Clock: clk})
		_, _, err := tr.SetRetained("r", Retention{Ref: 1, Expires: clk.Now().Add(30 * time.Minute)})
		must(t, err)
		<-tr.wake
		gone := make(chan struct{})
		ctx, cancel := context.WithCancel(t.Context())
		var run sync.WaitGroup
		defer run.Wait()
		defer cancel()
		run.Go(func() { tr.Run(ctx, func([]RetainedAt) { close(gone) }) })
		for minutes := 0; ; minutes++ {
			for clk.Timers() == 0 {
				select {
				case <-gone:
					if want := max(int((30*time.Minute - step).Minutes()), 1); minutes != want {
						t.Errorf("removed after %d minutes, want %d", minutes, want)
					}
					return
				case <-time.After(50 * time.Microsecond):
				}
			}
			if minutes == 0 {
				clk.Set(step)
			}
			clk.Advance(time.Minute)
		}
	})
}
