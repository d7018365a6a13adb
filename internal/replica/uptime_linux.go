package replica

import "golang.org/x/sys/unix"

// uptime returns a clock in nanoseconds that also runs while the machine is suspended, unlike Go's monotonic one, or nil.
func uptime() func() int64 {
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, new(unix.Timespec)) != nil {
		return nil
	}
	return func() int64 {
		var t unix.Timespec
		_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &t) // it has worked before
		return t.Nano()
	}
}
