package monitor

import (
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// cpuMeter turns the CPU time of the process into percentages. Several scrapers can share it, because it measures from a
// sample that is at least publishInterval old.
type cpuMeter struct {
	mu           invariants.Mutex
	older, newer cpuSample
}

type cpuSample struct {
	at           time.Time
	user, system time.Duration
}

var processCPU = func() *cpuMeter {
	start := cpuSample{at: time.Now()}
	return &cpuMeter{older: start, newer: start}
}()

func (c *cpuMeter) percentages() (user, system float64) {
	var usage unix.Rusage
	if unix.Getrusage(unix.RUSAGE_SELF, &usage) != nil {
		return 0, 0
	}
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	current := cpuSample{now, time.Duration(usage.Utime.Nano()), time.Duration(usage.Stime.Nano())}
	if now.Sub(c.newer.at) >= publishInterval {
		c.older, c.newer = c.newer, current
	}
	percent := max(now.Sub(c.older.at), time.Second).Seconds() * float64(runtime.NumCPU()) / 100
	return (current.user - c.older.user).Seconds() / percent, (current.system - c.older.system).Seconds() / percent
}
