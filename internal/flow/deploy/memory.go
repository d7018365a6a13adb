package deploy

import (
	"fmt"
	"runtime"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
)

// Percentages of the hard memory limit. The runtime and the program itself need most of the rest.
const (
	refuseFrom  = 85
	collectStep = 4 // the growth of the heap between two collections near that limit
	minGrowth   = 6 // a deployment that has added less is not why memory is short
)

// minReserve is what the runtime and the program need however small the limit is.
const minReserve = 11 << 20

// memoryGuard ends a deployment before the system would kill the process. A command takes far more memory than its text.
type memoryGuard struct {
	lowest    int64 // reading of membudget.Live; the first one can include what has since become garbage
	collected int64 // the reading after the guard's last collection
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
	hard := membudget.Hard()
	percent := hard / 100
	limit := min(refuseFrom*percent, hard-minReserve-collectStep*percent)
	g.lowest = min(g.lowest, membudget.Live())
	if membudget.Allocated() < max(limit, g.collected)+collectStep*percent {
		return nil
	}
	runtime.GC()
	g.collected = membudget.Live()
	if g.collected < limit || g.collected-g.lowest < minGrowth*percent {
		return nil
	}
	return fmt.Errorf("the deployment's commands do not fit in the queue manager's memory limit of %d MiB; "+
		"deploy fewer at a time, or give it more memory", hard>>20)
}
