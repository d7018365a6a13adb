package tuning

import (
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// A busy heap may grow by a fixed size between collections, a resting one and one that starts by half at most.
func TestPacer(t *testing.T) {
	clk := clock.NewFake(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))
	p := &pacer{clk: clk, started: clk.Now()}
	for _, s := range []struct {
		after time.Duration
		live  int64
		want  int
	}{
		{10 * time.Millisecond, 4 << 20, restingGC}, // starting
		{3 * time.Second, 4 << 20, restingGC},       // first after the start
		{10 * time.Millisecond, 4 << 20, 800},
		{300 * time.Millisecond, 16 << 20, 200},
		{300 * time.Millisecond, 64 << 20, 25}, // that of deep queues
		{300 * time.Millisecond, 1000 << 20, deepGC},
		{300 * time.Millisecond, 0, 800},
		{2 * time.Minute, 4 << 20, restingGC},
		{2 * time.Minute, 64 << 20, 25},
	} {
		clk.Advance(s.after)
		if got := p.next(s.live, 0, 0); got != s.want {
			t.Errorf("%v later with %d bytes: %d, want %d", s.after, s.live, got, s.want)
		}
	}
	if got := p.next(1000<<20, 800<<20, 0); got != 40 {
		t.Errorf("a heap of pointers: %d, want 40", got)
	}
	if got := p.next(60<<20, 40<<20, 20<<20); got != 100 {
		t.Errorf("many stacks: %d, want 100", got)
	}
}

func TestGarbageIsReleasedOnlyAfterTheLoad(t *testing.T) {
	clk := clock.NewFake(time.Unix(0, 0))
	p := &pacer{clk: clk, started: clk.Now()}
	collectAfter := func(d time.Duration) { clk.Advance(d); p.next(1<<20, 0, 0) }
	collectAfter(time.Minute)
	collectAfter(busyInterval / 2)
	due := clk.Now().Add(quietAfter)
	if !clk.Waits(due) {
		t.Fatal("no release follows a burst")
	}
	if collectAfter(2 * busyInterval); clk.Waits(due) || !clk.Waits(clk.Now().Add(quietAfter)) {
		t.Error("the release was not postponed while the load goes on")
	}
}

// Queue managers in one process share its collector. The race detector checks the concurrent starts.
func TestConcurrentStartsTuneMemory(t *testing.T) {
	unset := func(string) string { return "" }
	var starts sync.WaitGroup
	for range 4 {
		starts.Go(func() { Memory(0, unset) })
	}
	starts.Wait()
	if runtime.MemProfileRate != heapSampleBytes {
		t.Error("the rate of heap sampling was not lowered")
	}
}
