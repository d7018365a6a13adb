package store

import (
	"context"
	"sync/atomic"
)

// A live group keeps the log that its recovery group has not confirmed, but never at the cost of a put.

// RemoteUnknown keeps whatever log there is, until the recovery group says what it needs. It applies after each start.
const RemoteUnknown = 1

// maxRemoteEntries bounds the memory of the index.
const maxRemoteEntries = 2_000_000

type remoteNeed struct {
	after   atomic.Uint64
	givenUp uint64 // a value of after that has exceeded a limit; guarded by ck.mu
}

// RetainForRemote asks to keep the entries after index, within Options.RemoteLogLimit. 0 withdraws the request.
func (r *ReplicaLog) RetainForRemote(index uint64) { r.remote.after.Store(index) }

// ExceedsRemoteLimit reports whether the log after index is more than is kept for a recovery group.
func (r *ReplicaLog) ExceedsRemoteLimit(index uint64) bool {
	r.s.ck.mu.Lock()
	defer r.s.ck.mu.Unlock()
	return r.exceedsRemoteLimit(index)
}

func (r *ReplicaLog) exceedsRemoteLimit(index uint64) bool {
	index = max(index, r.index.prev)
	next, ok := r.index.slot(index + 1)
	last, _ := r.index.slot(r.index.last())
	return ok && (last.total-next.total > uint64(r.s.opt.RemoteLogLimit) || r.index.last()-index > maxRemoteEntries)
}

// keepForRemote lowers the first segment to keep. The caller holds ck.mu.
func (r *ReplicaLog) keepForRemote(first uint32) uint32 {
	after := r.remote.after.Load()
	switch {
	case after == 0, after == r.remote.givenUp:
		return first
	case !r.Indexed():
		return min(first, r.retained.first)
	case r.exceedsRemoteLimit(after), after != RemoteUnknown && after < r.index.prev:
		r.remote.givenUp = after
		return first
	}
	// The entry at after stays too: its checksum is compared, and a start cannot index the first entry that it finds.
	if slot, ok := r.index.slot(max(after, r.index.prev+1)); ok {
		return min(first, slot.seg)
	}
	return first
}

// CommitLast commits a unit of work whether or not the active Store has been closed. Nothing else may be using that Store.
func (r *ReplicaLog) CommitLast(t *Tx) error {
	if !r.s.closed.Load() {
		return r.active.Load().Commit(context.Background(), t)
	}
	<-r.s.com.Ended()
	if err := r.Err(); err != nil {
		return err
	}
	u := &unit{tx: t}
	r.commitBatch([]*unit{u})
	return u.Err()
}

// EachSaved is Live for the NPMCLASS(HIGH) messages that RestoreSaved will put.
func (r *ReplicaLog) EachSaved(fn func(Live) error) error {
	return r.s.Range(tableSaved, nil, nil, func(key, value []byte) error {
		q, s, rec, ok := parseSaved(key, value)
		if !ok {
			return nil // RestoreSaved reports it
		}
		return fn(Live{Q: q, S: s, Head: rec.Head})
	})
}

// SpaceToHandOver returns what another group needs to store the NPMCLASS(HIGH) messages, restore them, and promise its own stop.
func (r *ReplicaLog) SpaceToHandOver() int64 {
	m := r.s.vol.measure()
	return 2 * (m.Stop.Needed + m.StopPages)
}
