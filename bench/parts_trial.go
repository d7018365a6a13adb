package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	metricItemCPU    = "CPU time for each item"
	metricItemMemory = "memory for each item"
	metricP50        = "p50"
	metricP99        = "p99"

	pollInterval = 10 * time.Millisecond
	stallLimit   = 3 * time.Minute
	// surplusWait is how long a count must stay right, so that late duplicates are noticed.
	surplusWait = 200 * time.Millisecond
)

// A trial is one sample of a part for one peer, on new servers.
type trial struct {
	m     *matrix
	dir   string
	peer  string
	items int

	webSockets bool // its MQTT clients use them

	servers  []*proc
	cleanups []func()
	idle     float64       // resident bytes of the servers before the work
	endedCPU time.Duration // of servers that have stopped
	endedRSS float64       // their peak, in bytes
	total    cost          // of all timed rows
}

func (t *trial) cleanup(fn func()) { t.cleanups = append(t.cleanups, fn) }

func (t *trial) close() {
	for _, fn := range slices.Backward(t.cleanups) {
		fn()
	}
}

// own counts a server's CPU time and memory, and kills it at the end.
func (t *trial) own(p *proc) {
	t.servers = append(t.servers, p)
	t.cleanup(func() { p.Stop(true) })
}

func (t *trial) connect(p Peer) (Conn, error) {
	c, err := p.Connect()
	if err == nil {
		t.cleanup(c.Close)
	}
	return c, err
}

// stop ends a server cleanly, and keeps what it has used.
func (t *trial) stop(p *proc) error {
	cmd := p.cmd
	if err := p.Stop(false); err != nil {
		return err
	}
	state := cmd.ProcessState
	if !state.Success() {
		return fmt.Errorf("the server did not stop cleanly: %s", state)
	}
	t.endedCPU += state.UserTime() + state.SystemTime()
	t.endedRSS = float64(state.SysUsage().(*syscall.Rusage).Maxrss) * 1024
	return nil
}

func (t *trial) pids() (all []int) {
	for _, p := range t.servers {
		if p.Pid() != 0 {
			all = append(all, family(p.Pid())...)
		}
	}
	return all
}

// usage returns the servers' CPU time, and the sum of their peak resident bytes since markIdle.
func (t *trial) usage() (used time.Duration, peak float64) {
	for _, pid := range t.pids() {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // a child may have ended
		_, rest, _ := strings.Cut(string(status), "VmHWM:")
		var kib float64
		fmt.Sscan(rest, &kib)
		used, peak = used+exactCPU(pid), peak+kib*1024
	}
	return used + t.endedCPU, max(peak, t.endedRSS)
}

// markIdle sets the level above which memory counts.
func (t *trial) markIdle() {
	const resetPeak = "5"
	for _, pid := range t.pids() {
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte(resetPeak), 0) // a child may have ended
	}
	_, t.idle = t.usage()
}

// A counter tells how many items have arrived.
type counter func() (int, error)

// await returns when n items have arrived, and fails if they stop arriving.
func (c counter) await(n int) error {
	for last, moved := 0, time.Now(); ; time.Sleep(pollInterval) {
		got, err := c()
		switch {
		case err != nil || got >= n:
			return err
		case got != last:
			last, moved = got, time.Now()
		case time.Since(moved) > stallLimit:
			return fmt.Errorf("stuck at %d of %d items", got, n)
		}
	}
}

// fromNow leaves out what has arrived so far.
func (c counter) fromNow() (counter, error) {
	before, err := c()
	return func() (int, error) {
		n, err := c()
		return n - before, err
	}, err
}

// exactly fails unless each counter is at n.
func exactly(n int, counters ...counter) error {
	time.Sleep(surplusWait)
	for _, c := range counters {
		got, err := c()
		if err != nil {
			return err
		}
		if got != n {
			return fmt.Errorf("expected %d items, counted %d", n, got)
		}
	}
	return nil
}

// timed records a row: the time from the start of work until each counter has reached n.
// Without counters, check must verify the work. It is not timed, and may be nil.
func (t *trial) timed(row string, n int, work, check func() error, counters ...counter) error {
	before, _ := t.usage()
	began := time.Now()
	err := work()
	for _, c := range counters {
		if err == nil {
			err = c.await(n)
		}
	}
	took := time.Since(began)
	after, peak := t.usage()
	if err == nil {
		err = exactly(n, counters...)
	}
	if err == nil && check != nil {
		err = check()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", row, err)
	}
	t.recordCost(row, n, cost{took, after - before, peak})
	t.total = cost{t.total.took + took, t.total.cpu + after - before, max(t.total.peak, peak)}
	return nil
}

type cost struct {
	took, cpu time.Duration
	peak      float64 // resident bytes
}

func (t *trial) recordCost(row string, n int, c cost) {
	t.record(row, metricRate, "1/s", perSec(n, c.took))
	t.record(row, metricItemCPU, "µs", c.cpu.Seconds()*1e6/float64(n))
	t.record(row, metricItemMemory, "B", max(0, c.peak-t.idle)/float64(t.items))
}

func (t *trial) record(work, metric, unit string, v float64) {
	row := partRow{work, t.items}
	if !slices.Contains(t.m.partRows, row) {
		t.m.partRows = append(t.m.partRows, row)
	}
	t.m.out.add(t.peer, row.String(), metric, unit, v, "")
	fmt.Fprintf(os.Stderr, "%-56s %-20s %-24s %12.2f %s\n", row, t.peer, metric, v, unit)
}
