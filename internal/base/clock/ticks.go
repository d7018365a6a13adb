package clock

import "time"

// origin lies before every instant that a clock shows, so that no tick is 0 or less.
var origin = time.Now().Add(-100 * 365 * 24 * time.Hour)

// Ticks is t, which a Clock has just shown, as a number of nanoseconds. The difference of two is how much time went by, whoever
// has set the machine's clock meanwhile: that of two UnixNano is not.
func Ticks(t time.Time) int64 { return int64(t.Sub(origin)) }

// FromTicks is the time of day of at, by the clock that shows now.
func FromTicks(at int64, now time.Time) time.Time { return now.Add(time.Duration(at - Ticks(now))) }

// Uptime returns nanoseconds since an arbitrary start. Unlike Ticks, it includes the time for which Linux was suspended, as a
// lease must.
func Uptime(c Clock) int64 {
	if u, ok := c.(interface{ Uptime() int64 }); ok {
		return u.Uptime()
	}
	return Ticks(c.Now())
}

// MaxSleep limits a wait for a time of day. Timers count elapsed time, so they miss a step of the clock and a suspend.
const MaxSleep = time.Minute

// SleepToward returns how long to sleep before comparing the clock with a deadline again.
func SleepToward(deadline, now time.Time) time.Duration {
	return min(max(deadline.Sub(now), 0), MaxSleep)
}
