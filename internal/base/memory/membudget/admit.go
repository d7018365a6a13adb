package membudget

import (
	"context"
	"runtime/debug"
	"sync"

	"golang.org/x/sync/semaphore"
)

// Large is the length above which a message must be admitted before it is held in memory in one piece.
const Large = 4<<20 + 64<<10

// share is the part of the budget for admitted messages. It is fixed at first use.
var (
	share    = sync.OnceValue(func() int64 { return Limit() / 4 })
	admitted = sync.OnceValue(func() *semaphore.Weighted { return semaphore.NewWeighted(share()) })
)

// Reservation is room for one large message. Its holder must not wait for a peer, or a stalled peer would block
// everyone else; a spool on a full disk is the one exception. The zero value holds nothing. It is not safe for concurrent use.
type Reservation struct{ n int64 }

// Reserve releases what r holds, then waits in turn for n bytes. A message that exceeds the share is admitted alone.
func (r *Reservation) Reserve(ctx context.Context, n int) error {
	if r.Release(); n <= Large {
		return nil
	}
	want := min(int64(n), share())
	if err := admitted().Acquire(ctx, want); err != nil {
		return err
	}
	r.n = want
	CollectFor(int64(n))
	return nil
}

// CollectFor returns the previous holders' messages to the system if a very large one would not fit beside them. On a busy
// machine the runtime stops doing that in order to save CPU time, and several would pile up.
func CollectFor(n int64) {
	if n < Limit()/8 {
		return
	}
	if Held()+2*n > Limit() {
		debug.FreeOSMemory()
	}
}

// Release frees the room, if r holds any.
func (r *Reservation) Release() {
	if r.n > 0 {
		admitted().Release(r.n)
		r.n = 0
	}
}
