package flowrun

import (
	"flag"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// Virtual time. A run may move the clock only when every thread of the engine is blocked, and only the Go runtime knows that:
// a commit wakes threads before they mark themselves busy. The runtime offers it through testing/synctest, which needs a *testing.T.
// This file is the program's only use of package testing.

// hostTest starts a test that never ends, and returns its T.
var hostTest = sync.OnceValue(func() *testing.T {
	testing.Init()
	_ = flag.CommandLine.Parse(nil) // or testing.Main would parse the program's arguments; an empty list cannot fail
	started := make(chan *testing.T)
	host := testing.InternalTest{Name: "flows", F: func(t *testing.T) {
		started <- t
		select {}
	}}
	go testing.Main(func(_, _ string) (bool, error) { return true, nil }, []testing.InternalTest{host}, nil, nil)
	return <-started
})

// Run runs flows in virtual time. A test calls RunInBubble instead. Runs must not overlap.
func Run(spec Spec) (result *Result) {
	synctest.Test(hostTest(), func(*testing.T) { result = RunInBubble(spec) })
	return result
}

// awaitIdle returns when all other goroutines of the run are blocked.
func awaitIdle() { synctest.Wait() }

// shiftedClock is the clock of a bubble, set to another time and zone.
type shiftedClock struct {
	clock.Clock
	zero, start time.Time
}

func newClock(start time.Time) shiftedClock {
	return shiftedClock{clock.Real(), clock.Real().Now(), start}
}

func (c shiftedClock) elapsed() time.Duration { return c.Clock.Now().Sub(c.zero) }

func (c shiftedClock) Now() time.Time { return c.start.Add(c.elapsed()) }
