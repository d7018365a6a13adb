package deploy

import (
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
)

// memoryGuard ends a trial before the system would kill the process. A command takes far more memory than its text.
type memoryGuard struct {
	lowest int64 // of the memory in use. The first reading can include data that has since become garbage.
}

func newMemoryGuard() *memoryGuard { return &memoryGuard{lowest: membudget.Live()} }

// check fails once three quarters of the hard limit are in use, unless the trial is too small to be the cause.
func (g *memoryGuard) check() error {
	live, hard := membudget.Live(), membudget.Hard()
	g.lowest = min(g.lowest, live)
	if live < hard/4*3 || live-g.lowest < hard/16 {
		return nil
	}
	return fmt.Errorf("the commands do not fit in the queue manager's memory limit of %d MiB, so none was applied; "+
		"deploy fewer at a time, or give it more memory", hard>>20)
}
