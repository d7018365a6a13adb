package deploy

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
)

// Percentages of the hard memory limit.
const (
	maxData      = 85 // the live heap; the runtime, and the other programs of a machine, need the rest
	dataStep     = 4  // the growth of the heap between two collections near maxData
	maxResident  = 97 // the whole process, less reserve
	residentStep = 2  // its growth between two collections near maxResident
	minGrowth    = 6  // a deployment that has added less is not why memory is short
)

const (
	reserve    = 3 << 20   // for the kernel, and for what is allocated between two readings
	readingGap = 128 << 10 // bytes allocated; a reading of the resident memory costs as much as a small command
)

// memoryGuard ends a deployment before the system would kill the process. A command takes far more memory than its text.
//
// It watches both the live heap and the resident memory. The difference between them is fragmentation, stacks and the runtime's
// own tables, and is not a fixed share.
type memoryGuard struct {
	lowest         int64 // reading of membudget.Live; the first one can include what has since become garbage
	data, resident int64 // the readings after the guard's last collection
	nextReading    int64 // in terms of membudget.TotalAllocated
	refusal        error
}

func newMemoryGuard() *memoryGuard { return &memoryGuard{lowest: membudget.Live()} }

// collectIfLarge collects garbage if the deployment has added a quarter of the hard limit.
func (g *memoryGuard) collectIfLarge() {
	if membudget.Live()-g.lowest >= membudget.Hard()/4 {
		runtime.GC()
	}
}

// check collects garbage itself near the limit, because the runtime's collections can lag, or may not know of the limit.
func (g *memoryGuard) check() error {
	allocated := membudget.TotalAllocated()
	if g.refusal != nil || allocated < g.nextReading {
		return g.refusal
	}
	g.nextReading = allocated + readingGap
	g.lowest = min(g.lowest, membudget.Live())
	hard := membudget.Hard()
	percent := hard / 100
	dataLimit, residentLimit := maxData*percent, maxResident*percent-reserve
	if membudget.Allocated() < max(dataLimit, g.data)+dataStep*percent &&
		membudget.Resident() < max(residentLimit, g.resident)+residentStep*percent {
		return nil
	}
	debug.FreeOSMemory()
	g.data, g.resident = membudget.Live(), membudget.Resident()
	if g.data < dataLimit && g.resident < residentLimit || g.data-g.lowest < minGrowth*percent {
		return nil
	}
	g.refusal = fmt.Errorf("the deployment's commands do not fit in the queue manager's memory limit of %d MiB; "+
		"deploy fewer at a time, or give it more memory", hard>>20)
	return g.refusal
}
