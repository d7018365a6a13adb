// Package memguard ends a large request, such as a deployment, before the system would kill the process, and returns its memory.
package memguard

import (
	"runtime/debug"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
)

// Percentages of the hard memory limit.
const (
	maxLive      = 85 // the runtime, and the other programs of a machine, need the rest
	liveStep     = 4  // the growth of the heap between two collections near maxLive
	liveShare    = 6  // a request that has added less is not why the heap has reached maxLive
	maxResident  = 97 // reserve is subtracted from this
	residentStep = 2  // the growth between two collections near maxResident
)

// Sizes in bytes.
const (
	reserve    = 3 << 20   // for the kernel, and for what is allocated between two readings
	small      = 1 << 20   // a request that has added less forces no release, and is never refused, because it may be the remedy
	readingGap = 256 << 10 // allocated between two readings, each of which costs as much as a small command
)

// Guard watches one request. It reads both the live heap and the resident memory. The difference between them is fragmentation,
// stacks and the runtime's own tables, and is not a fixed share.
type Guard struct {
	lowest      int64 // reading of membudget.Live; the first one can include what has since become garbage
	collected   usage // after the guard's last collection
	nextReading int64 // in terms of membudget.TotalAllocated
	refusal     error
	refused     bool
}

type usage struct{ heap, resident int64 }

// New returns a guard whose Check fails with refusal.
func New(refusal error) *Guard { return &Guard{lowest: membudget.Live(), refusal: refusal} }

// Check fails if the request must end, and then every later call fails too. Near the limit it collects garbage itself, because the
// runtime's collections can lag, or may not know of the limit.
func (g *Guard) Check() error {
	if g.refused {
		return g.refusal
	}
	allocated, hard := membudget.TotalAllocated(), membudget.Hard()
	if allocated < g.nextReading {
		return nil
	}
	g.nextReading = allocated + readingGap
	g.lowest = min(g.lowest, membudget.Live())
	if !g.mustCollect(usage{membudget.Allocated(), membudget.Resident()}, hard) {
		return nil
	}
	debug.FreeOSMemory()
	g.collected = usage{membudget.Live(), membudget.Resident()}
	g.refused = g.mustRefuse(hard)
	if g.refused {
		return g.refusal
	}
	return nil
}

func limitsFor(hard int64) usage { return usage{hard / 100 * maxLive, hard/100*maxResident - reserve} }

func (g *Guard) mustCollect(now usage, hard int64) bool {
	limit, percent := limitsFor(hard), hard/100
	return now.heap >= max(limit.heap, g.collected.heap)+liveStep*percent ||
		now.resident >= max(limit.resident+residentStep*percent, g.collected.resident+small)
}

func (g *Guard) mustRefuse(hard int64) bool {
	limit, added := limitsFor(hard), g.collected.heap-g.lowest
	return g.collected.heap >= limit.heap && added >= hard/100*liveShare || g.collected.resident >= limit.resident && added >= small
}
