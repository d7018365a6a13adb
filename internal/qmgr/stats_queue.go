package qmgr

import (
	"sync/atomic"
	"unique"

	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
)

// watchedQueue implements statistics.Queue. Statistics and accounting hold it until their interval ends, so when the
// queue is deleted it keeps only what their messages need.
type watchedQueue struct {
	live    atomic.Pointer[Queue]
	deleted *deletedQueue // set before live becomes nil
}

type deletedQueue struct {
	name         string
	attrs        unique.Handle[deletedAttrs]
	highestDepth atomic.Int64
}

// deletedAttrs are shared by the queues that were created from one model in the same second.
type deletedAttrs struct {
	origin       statistics.Origin
	statQ, acctQ string
}

func newWatchedQueue(q *Queue) *watchedQueue {
	w := new(watchedQueue)
	w.live.Store(q)
	return w
}

// queueDeleted drops the reference to the queue. The caller holds the queue's lock.
func (w *watchedQueue) queueDeleted() {
	q := w.live.Load()
	if q == nil {
		return
	}
	statQ, acctQ := w.Monitoring()
	w.deleted = &deletedQueue{name: q.obj.Name, attrs: unique.Make(deletedAttrs{w.Origin(), statQ, acctQ})}
	w.deleted.highestDepth.Store(int64(q.watch.statHigh))
	w.live.Store(nil)
}

func (w *watchedQueue) Name() string {
	if q := w.live.Load(); q != nil {
		return q.obj.Name
	}
	return w.deleted.name
}

func (w *watchedQueue) Origin() statistics.Origin {
	if q := w.live.Load(); q != nil {
		d := q.obj.Def()
		if d == nil { // its creation failed
			return statistics.Origin{}
		}
		return statistics.Origin{Date: d.Get("CRDATE"), Time: d.Get("CRTIME"), Type: d.Get("DEFTYPE")}
	}
	return w.deleted.attrs.Value().origin
}

func (w *watchedQueue) Monitoring() (statQ, acctQ string) {
	if q := w.live.Load(); q != nil {
		cfg := &q.cfg.Load().watch
		return cfg.statQ, cfg.acctQ
	}
	attrs := w.deleted.attrs.Value()
	return attrs.statQ, attrs.acctQ
}

func (w *watchedQueue) DepthRange() (low, high int) {
	q := w.live.Load()
	if q == nil {
		return 0, int(w.deleted.highestDepth.Swap(0))
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	seen := &q.use().watch
	d := q.depthLocked()
	low, high = min(seen.statLow, d), max(seen.statHigh, d)
	seen.statLow, seen.statHigh = d, d
	return low, high
}
