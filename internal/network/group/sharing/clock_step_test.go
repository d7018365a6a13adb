package sharing

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/clock/clocktest"
)

func TestClockStepLeavesLeaseButSuspendCounts(t *testing.T) {
	clocktest.BothWays(t, func(t *testing.T, clk *clocktest.Stepped, step time.Duration) {
		m := &Member{opt: Options{Clock: clk, Lease: 10 * time.Second}}
		m.confirmed = clock.Uptime(clk)
		clk.Set(step)
		clk.Advance(4 * time.Second)
		if !m.recentlyConfirmed() {
			t.Error("the step ended the lease")
		}
		clk.Suspend(2 * time.Second)
		if m.recentlyConfirmed() {
			t.Error("the suspend did not count")
		}
	})
}
