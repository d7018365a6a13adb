//go:build invariants

package invariants

import (
	"sync/atomic"

	"github.com/petermattis/goid"
)

const pageSize = 1 << 12

// pages has the newest lock of each goroutine, by its id. Only that goroutine uses the entry, so it needs no mutex. One would be slow
// under the race detector, and would hide races between the goroutines that share it. A process can start 2^28 goroutines.
var pages [1 << 16]atomic.Pointer[[pageSize]*held]

// ownLocks returns the head of the list of locks that the calling goroutine holds.
func ownLocks() **held {
	id := goid.Get()
	slot := &pages[id/pageSize]
	page := slot.Load()
	if page == nil {
		slot.CompareAndSwap(nil, new([pageSize]*held))
		page = slot.Load()
	}
	return &page[id%pageSize]
}

// newestLock and setNewestLock are hidden from the race detector. It takes each cleanup of runtime.AddCleanup for a goroutine of its
// own, although they share one, and so its entry.
//
//go:norace
func newestLock() *held { return *ownLocks() }

//go:norace
func setNewestLock(h *held) { *ownLocks() = h }
