package qmgr

import (
	"cmp"
	"context"
	"errors"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
)

// Clear removes all messages (CLEAR QLOCAL). The queue must not be open (2042), and nothing on it may be uncommitted
// (2055). It keeps to the context's DiscardLimit.
func (q *Queue) Clear(ctx context.Context) (failure error) {
	by, total := changelog.ActorOf(ctx), 0
	defer func() {
		q.m.opt.Changes.Discarded(by, "QLOCAL", q.obj.Name, total)
		q.recordClear(by, total, failure == nil)
	}()
	for {
		size := clearBatch
		if membudget.Short() {
			size /= 10
			membudget.Brake(0)
		}
		n, err := q.clearBatch(by, DiscardLimitOf(ctx), size, total == 0)
		total += n
		if errors.Is(err, backend.ErrTaken) && ctx.Err() == nil { // another member removed one of them
			continue
		}
		if err != nil || n < size {
			return err
		}
	}
}

// clearBatch removes some messages, and says how many.
func (q *Queue) clearBatch(by changelog.Actor, limit *DiscardLimit, size int, first bool) (int, error) {
	u := &uow{}
	defer q.m.leftover(u)
	var rc mqi.RC
	var excess error
	q.under(func() {
		excess = cmp.Or(limit.Check(q.depthLocked()), limit.checkArrivalsLocked(q))
		if excess == nil {
			rc = q.clearSome(u, size)
		}
	})
	if excess != nil {
		return 0, excess
	}
	if rc != 0 {
		return 0, mqi.E("CLEAR QLOCAL", q.obj.Name, rc)
	}
	n := len(u.gets) // the commit takes shared gets out of u
	if n == 0 {
		return 0, nil
	}
	if first && n == size { // more commits may follow
		q.m.opt.Changes.Discarding(by, q.obj.Name)
	}
	q.recordCleared(u.gets, by)
	if err := q.m.commit(u); err != nil {
		return 0, storeReason("CLEAR QLOCAL", q.obj.Name, err)
	}
	limit.Use(n)
	q.countRemoved(statistics.Purge, n)
	q.discarded(discard.Cleared, n)
	return n, nil
}

// clearSome takes messages for u, or says why not. Under mu.
func (q *Queue) clearSome(u *uow, size int) mqi.RC {
	switch {
	case q.dead:
		return mqi.MQRC_Q_DELETED
	case len(q.handles) > 0:
		return mqi.MQRC_OBJECT_IN_USE
	case q.msgs.Uncommitted() > 0:
		return mqi.MQRC_Q_NOT_EMPTY
	}
	q.msgs.Each(func(slot uint32, e index.Entry) bool {
		if !e.Hidden() {
			u.get(getRef{q: q, slot: slot, seq: e.Seq, pers: e.Logged()})
			q.msgs.Take(slot, 0)
		}
		return len(u.gets) < size
	})
	return 0
}

// clearBatch bounds one unit of work of a clear.
const clearBatch = 10000
