package replica

import (
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// testClock is an instance's view of the simulated time. While it is paused no timer fires, as in a stopped process.
type testClock struct {
	clock.Clock
	start  time.Time
	offset time.Duration
	rate   float64
	paused atomic.Bool
}

func newTestClock() *testClock { return &testClock{Clock: clock.Real(), start: time.Now(), rate: 1} }

func (c *testClock) Now() time.Time {
	return c.start.Add(c.offset + time.Duration(float64(time.Since(c.start))*c.rate))
}

func (c *testClock) After(d time.Duration) <-chan time.Time {
	fired := make(chan time.Time, 1)
	var fire func()
	fire = func() {
		if c.paused.Load() {
			time.AfterFunc(5*time.Millisecond, fire)
		} else {
			fired <- c.Now()
		}
	}
	time.AfterFunc(time.Duration(float64(d)/c.rate), fire)
	return fired
}
