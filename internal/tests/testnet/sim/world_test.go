package sim

import (
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet/memnet"
)

const day = 24 * time.Hour

// world is a running network, and the record of what has happened to it.
type world struct {
	shape   shape
	dir     string
	began   time.Time
	net     *memnet.Network
	nodes   []*node
	limit   *time.Timer    // ends a history that waits forever
	pending sync.WaitGroup // bursts and operations
	active  atomic.Int32   // how many they are

	lastLeak *leak // see plan

	mu           sync.Mutex
	journal      []entry
	telling      bool // false during the start and the end, which are the same in every history
	period       int  // counts the moments at which the network was found settled
	disturbances []*disturbance
	logged       disturbances // see noteChange
	warnings     []warning
	messages     []*message
	violations   []violation
	reached      map[string]int       // rare states
	firstRetry   map[string]time.Time // of each dead letter since the repairs
	carried      map[string]int       // the publications on each link, while they are counted
}

// entry is a line of the journal.
type entry struct {
	text   string
	detail bool // only the full trace has it
}

// simulate builds a network, lets the story use it, repairs it and runs the oracle.
func simulate(t *testing.T, s shape, story func(*world)) *world {
	return inVirtualTime(t, s, 5*day, func(w *world) {
		w.build()
		story(w)
		w.verify()
	})
}

func inVirtualTime(t *testing.T, s shape, limit time.Duration, run func(*world)) *world {
	w := &world{shape: s, dir: must(os.MkdirTemp("", "sim")), reached: map[string]int{}, firstRetry: map[string]time.Time{}}
	defer os.RemoveAll(w.dir)
	synctest.Test(t, func(*testing.T) {
		time.Sleep(27 * 365 * day) // the bubble starts in the year 2000
		w.began, w.net = time.Now(), memnet.New(s.latency)
		w.limit = time.AfterFunc(limit, func() {
			debug.SetTraceback("all")
			panic(fmt.Sprintf("%s does not end. The trace is in %s", t.Name(), w.saveTrace()))
		})
		run(w)
		for _, n := range w.nodes {
			n.stop(immediately, 0)
		}
		w.limit.Stop()
		time.Sleep(time.Hour) // the last timers expire
	})
	return w
}

func (p plan) run(t *testing.T) *world {
	return simulate(t, p.shape, func(w *world) {
		if slices.ContainsFunc(w.nodes, isOutside) {
			w.operate(step{operation: newMemberDrill, seed: p.openingSeed})
		}
		w.lastLeak = p.lastLeak
		for _, s := range p.steps {
			w.step(s)
		}
	})
}

func (w *world) step(s step) {
	for _, b := range s.bursts {
		w.spawn(func() { w.send(b) })
	}
	if s.leak != nil {
		w.spawn(func() { s.leak.run(w) })
	}
	if s.glance != nil {
		w.spawn(func() { w.nodes[s.glance.node].glance(s.glance.pattern, s.glance.lasts) })
	}
	time.Sleep(s.delay)
	if s.operation != "" {
		w.operate(s)
	}
	time.Sleep(s.pause)
	w.checkRetainedOrder()
	if s.settle {
		w.settle()
	} else if s.pause >= quietTime && w.active.Load() == 0 {
		w.endPeriodIfSettled()
	}
}

func (w *world) spawn(f func()) {
	w.active.Add(1)
	w.pending.Go(func() {
		defer w.active.Add(-1)
		f()
	})
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// tell adds an action of an operator or an application to the history.
func (w *world) tell(format string, a ...any) { w.record(false, format, a...) }

// trace adds a detail.
func (w *world) trace(format string, a ...any) { w.record(true, "    "+format, a...) }

func (w *world) record(detail bool, format string, a ...any) {
	text := fmt.Sprintf("%10.3f s  ", time.Since(w.began).Seconds()) + fmt.Sprintf(format, a...)
	w.locked(func() { w.journal = append(w.journal, entry{text, detail || !w.telling}) })
}

func (w *world) history(details bool) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	lines := []string{w.shape.String()}
	for _, e := range w.journal {
		if details || !e.detail {
			lines = append(lines, e.text)
		}
	}
	return strings.Join(lines, "\n")
}

// saveTrace writes the history with every log entry and delivery, and returns the file's name.
func (w *world) saveTrace() string {
	f, err := os.CreateTemp(os.Getenv("QMGRD_ARTEFACTS"), "sim-*.log")
	if err != nil {
		return fmt.Sprintf("no file (%v)", err)
	}
	defer f.Close()
	fmt.Fprintln(f, w.history(true))
	return f.Name()
}

func (w *world) nodesWhere(match func(*node) bool) []*node {
	return slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return !match(n) })
}

// check is for errors that leave nothing to judge.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
