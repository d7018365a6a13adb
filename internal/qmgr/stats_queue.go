package qmgr

import "sync/atomic"

// watchedQueue implements statistics.Queue. Statistics and accounting hold it until their interval ends, so when the
// queue is deleted it keeps only what their messages need.
type watchedQueue struct {
	live    atomic.Pointer[Queue]
	deleted *deletedQueue // set before live becomes nil
}

type deletedQueue struct {
	name         string
	def          *Def
	statQ, acctQ string
	highestDepth atomic.Int64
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
	w.deleted = &deletedQueue{name: q.obj.Name, def: q.obj.Def(), statQ: statQ, acctQ: acctQ}
	w.deleted.highestDepth.Store(int64(q.watch.statHigh))
	w.live.Store(nil)
}

func (w *watchedQueue) Name() string {
	if q := w.live.Load(); q != nil {
		return q.obj.Name
	}
	return w.deleted.name
}

func (w *watchedQueue) Def() *Def {
	if q := w.live.Load(); q != nil {
		return q.obj.Def()
	}
	return w.deleted.def
}

func (w *watchedQueue) Monitoring() (statQ, acctQ string) {
	if q := w.live.Load(); q != nil {
		cfg := &q.cfg.Load().watch
		return cfg.statQ, cfg.acctQ
	}
	return w.deleted.statQ, w.deleted.acctQ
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
