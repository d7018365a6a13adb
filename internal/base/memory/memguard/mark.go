package memguard

import (
	"runtime/debug"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
)

// Mark is the memory that the process held before a request.
type Mark struct{ held int64 }

// NewMark reads the memory that the process holds now.
func NewMark() Mark { return Mark{membudget.Held()} }

// ReleaseIfLarge returns garbage to the system if the process has grown by a quarter of the memory that was free at the mark, and by
// at least small. The runtime's own collection could come too late for the request's next step, or for another process of the cgroup.
func (m Mark) ReleaseIfLarge() {
	if m.isLarge(membudget.Held(), membudget.Hard()) {
		debug.FreeOSMemory()
	}
}

func (m Mark) isLarge(held, hard int64) bool { return held-m.held >= max((hard-m.held)/4, small) }
