package replica

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/clock/clocktest"
)

func TestClockStepLeavesLeaseButSuspendCounts(t *testing.T) {
	clocktest.BothWays(t, func(t *testing.T, clk *clocktest.Stepped, step time.Duration) {
		n := &Node{clk: clk, cfg: Config{uptime: func() int64 { return clock.Uptime(clk) }}}
		n.lease.init()
		n.lease.set(n.leaseTime() + int64(5*time.Second))
		clk.Set(step)
		clk.Advance(4 * time.Second)
		if !n.HasLease() {
			t.Error("the step ended the lease")
		}
		clk.Suspend(2 * time.Second)
		if n.HasLease() {
			t.Error("the suspend did not count")
		}
	})
}
