package channel

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock/clocktest"
)

func TestClockStepLeavesRetryInterval(t *testing.T) {
	clocktest.BothWays(t, func(t *testing.T, clk *clocktest.Stepped, step time.Duration) {
		a, retried := &agent{e: &Engine{clk: clk}, stopping: t.Context()}, make(chan bool, 1)
		go func() { retried <- a.awaitRetry(time.Minute) }()
		for clk.Timers() == 0 {
			time.Sleep(time.Millisecond)
		}
		clk.Set(step)
		clk.Advance(59 * time.Second)
		if clk.Timers() != 1 {
			t.Fatal("the retry came early")
		}
		clk.Advance(time.Second)
		if !<-retried {
			t.Error("no retry")
		}
	})
}
