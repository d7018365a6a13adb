package clock

import "golang.org/x/sys/unix"

var hasBootTime = unix.ClockGettime(unix.CLOCK_BOOTTIME, new(unix.Timespec)) == nil

// Uptime uses CLOCK_BOOTTIME, because Go's monotonic clock stops while the machine is suspended.
func (c realClock) Uptime() int64 {
	if !hasBootTime {
		return Ticks(c.Now())
	}
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &t) // it has worked before
	return t.Nano()
}
