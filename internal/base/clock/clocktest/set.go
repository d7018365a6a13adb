// Package clocktest has a clock whose time of day tests can set.
package clocktest

import (
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// Settable is for tests: the machine's clock of which somebody sets the time of day. Intervals between its times, and its timers, are
// not touched by that, as those of Real are not.
type Settable struct {
	ahead atomic.Int64 // seconds
}

// Set moves the time of day by whole seconds, forwards or backwards.
func (c *Settable) Set(by time.Duration) { c.ahead.Add(int64(by / time.Second)) }

// Now is the machine's time with another time of day. A time.Time that has both cannot be made otherwise: the first word of one that
// comes from time.Now has a 1, the seconds since 1885 in 33 bits, and the nanoseconds in 30.
func (c *Settable) Now() time.Time { return shifted(time.Now(), c.ahead.Load()) }

func shifted(t time.Time, seconds int64) time.Time {
	*(*uint64)(unsafe.Pointer(&t)) += uint64(seconds) << 30
	return t
}

// After is time.After.
func (*Settable) After(d time.Duration) <-chan time.Time { return time.After(d) }

// AfterFunc is time.AfterFunc.
func (*Settable) AfterFunc(d time.Duration, f func()) clock.Timer { return time.AfterFunc(d, f) }
