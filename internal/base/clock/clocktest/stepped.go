package clocktest

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// Stepped is a fake clock whose time of day can also be set. Advance lets time pass.
type Stepped struct {
	*clock.Fake
	ahead     atomic.Int64 // seconds
	suspended atomic.Int64 // nanoseconds
}

// NewStepped starts at the present. It does not work in a synctest bubble, whose times have no monotonic reading.
func NewStepped() *Stepped { return &Stepped{Fake: clock.NewFake(time.Now())} }

// Set moves the time of day by whole seconds. No time passes.
func (c *Stepped) Set(by time.Duration) { c.ahead.Add(int64(by / time.Second)) }

// Suspend moves the time of day and the uptime, but neither the monotonic clock nor the timers.
func (c *Stepped) Suspend(d time.Duration) {
	c.Set(d)
	c.suspended.Add(int64(d))
}

// Now includes the steps.
func (c *Stepped) Now() time.Time { return shifted(c.Fake.Now(), c.ahead.Load()) }

// Uptime is for clock.Uptime.
func (c *Stepped) Uptime() int64 { return clock.Ticks(c.Fake.Now()) + c.suspended.Load() }

// BothWays runs a subtest with a step of an hour forwards, and one with a step of an hour backwards.
func BothWays(t *testing.T, test func(t *testing.T, clk *Stepped, step time.Duration)) {
	t.Run("forwards", func(t *testing.T) { test(t, NewStepped(), time.Hour) })
	t.Run("backwards", func(t *testing.T) { test(t, NewStepped(), -time.Hour) })
}
