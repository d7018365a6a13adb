package deploy

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
)

// Percentages of the hard memory limit.
const (
	maxLive      = 85 // the runtime, and the other programs of a machine, need the rest
	liveStep     = 4  // the growth of the heap between two collections near maxLive
	liveShare    = 6  // a deployment that has added less is not why the heap has reached maxLive
	maxResident  = 97 // reserve is subtracted from this
	residentStep = 2  // the growth between two collections near maxResident
)

// Sizes in bytes.
const (
	reserve    = 3 << 20   // for the kernel, and for what is allocated between two readings
	small      = 1 << 20   // a deployment that has added less is never refused, because it may be the remedy
	readingGap = 256 << 10 // allocated between two readings, each of which costs as much as a small command
)

// memoryGuard ends a deployment before the system would kill the process. A command takes far more memory than its text.
//
// It watches both the live heap and the resident memory. The difference between them is fragmentation, stacks and the runtime's
// own tables, and is not a fixed share.
type memoryGuard struct {
	lowest      int64 // reading of membudget.Live; the first one can include what has since become garbage
	collected   usage // after the guard's last collection
	nextReading int64 // in terms of membudget.TotalAllocated
	refusal     error
}

type usage struct{ heap, resident int64 }

func newMemoryGuard() *memoryGuard { return &memoryGuard{lowest: membudget.Live()} }

// collectIfLarge collects garbage if the deployment has added a quarter of the hard limit.
func (g *memoryGuard) collectIfLarge() {
	if membudget.Live()-g.lowest >= membudget.Hard()/4 {
		runtime.GC()
	}
}

// ReleaseAfterwards returns a function for the end of a deployment, which returns the garbage of a large one to the system.
// Until then, another process of the same cgroup would have no room to start.
func ReleaseAfterwards() (release func()) {
	before := membudget.TotalAllocated()
	return func() {
		hard := membudget.Hard()
		if membudget.TotalAllocated()-before >= hard/4 && membudget.Held() >= hard/2 {
			debug.FreeOSMemory()
		}
	}
}

// check collects garbage itself near the limit, because the runtime's collections can lag, or may not know of the limit.
func (g *memoryGuard) check() error {
	allocated, hard := membudget.TotalAllocated(), membudget.Hard()
	if g.refusal != nil || allocated < g.nextReading {
		return g.refusal
	}
	g.nextReading = allocated + readingGap
	g.lowest = min(g.lowest, membudget.Live())
	if !g.mustCollect(usage{membudget.Allocated(), membudget.Resident()}, hard) {
		return nil
	}
	debug.FreeOSMemory()
	g.collected = usage{membudget.Live(), membudget.Resident()}
	if g.mustRefuse(hard) {
		g.refusal = fmt.Errorf("the deployment's commands do not fit in the queue manager's memory limit of %d MiB; "+
			"deploy fewer at a time, or give it more memory", hard>>20)
	}
	return g.refusal
}

func limitsFor(hard int64) usage { return usage{hard / 100 * maxLive, hard/100*maxResident - reserve} }

func (g *memoryGuard) mustCollect(now usage, hard int64) bool {
	limit, percent := limitsFor(hard), hard/100
	return now.heap >= max(limit.heap, g.collected.heap)+liveStep*percent ||
		now.resident >= max(limit.resident+residentStep*percent, g.collected.resident+small)
}

func (g *memoryGuard) mustRefuse(hard int64) bool {
	limit, added := limitsFor(hard), g.collected.heap-g.lowest
	return g.collected.heap >= limit.heap && added >= hard/100*liveShare || g.collected.resident >= limit.resident && added >= small
}
