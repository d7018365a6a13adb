package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
)

// batchFrom is the number of gets in one unit of work from which a handle claims ahead.
const batchFrom = 4

// sharedHandle is the state of a handle of a shared queue. It belongs to the connection.
type sharedHandle struct {
	locks          []backend.Get // the browse lock as the group knows it
	unit           uint64        // of the last get under syncpoint
	gets, lastGets int           // in that unit of work, and in the one before
	blocksLost     int           // by the current get
}

// runShared is run for a shared queue. It reports no message only from an index that is up to date.
func (g *getting) runShared(ctx context.Context) ([]byte, int, error) {
	defer g.h.releaseLocks()
	if err := g.beginShared(); err != nil {
		return nil, 0, err
	}
	data, n, err := g.run(ctx)
	if !g.mustSync(err) {
		return data, n, err
	}
	if err := g.syncShared(); err != nil {
		return nil, 0, err
	}
	return g.run(ctx)
}

func (g *getting) beginShared() error {
	if g.h.shared == nil {
		g.h.shared = new(sharedHandle)
	}
	g.h.shared.blocksLost = 0
	if rc := g.c.refuseXA(g.q, g.inWork(true)); rc != 0 {
		return g.ended(rc)
	}
	return storeReason("MQGET", g.h.name, g.q.checkShared())
}

// mustSync reports whether the get has found no message in an index that may be out of date.
func (g *getting) mustSync(err error) bool {
	if g.q.shared == nil || g.synced || g.c.has(soleSharedReader) {
		return false
	}
	_, rc := mqi.Reason(err)
	return rc == mqi.MQRC_NO_MSG_AVAILABLE
}

func (g *getting) syncShared() error {
	g.synced = true
	return storeReason("MQGET", g.h.name, g.q.syncShared())
}

// EndSharedWaits fails the gets that wait on a shared queue that cannot be used now.
func (q *Queue) EndSharedWaits() {
	if err := q.checkShared(); err != nil && q.shared != nil {
		q.under(func() { q.wait.endAll(waitResult{rc: backend.Reason(err)}) })
	}
}

// rejectsHeader reports whether the selector rules a shared message out without its body, which the member may not hold.
func (g *getting) rejectsHeader(f *found) bool {
	if g.q.shared == nil || g.match.sel == nil || len(f.more) > 0 || f.uncommitted() {
		return false
	}
	msg := g.c.m.opt.Sharing.Head(g.q.shared.ref(f.slot, f.e.Seq))
	head, err := msghead.Decode(msg.Head)
	if err != nil || mqi.MayHoldProps(head.MD.Format) {
		return false
	}
	head.MD.BackoutCount = msg.Backouts
	return !g.selects(f, head, nil)
}

func (g *getting) groupGets(f *found, msg *readMsg) (gets []backend.Get) {
	for i, part := range f.all() {
		if part.uncommitted() {
			continue // the group does not have it
		}
		var head msghead.Head
		_ = head.Decode(msg.recs[i].Head, false, nil) // read has decoded it
		gets = append(gets, backend.Get{Ref: g.q.shared.ref(part.slot, part.e.Seq), Backouts: head.MD.BackoutCount})
	}
	return gets
}

// claimInGroup locks a browsed message, or claims one that is got under syncpoint. Outside syncpoint the commit decides
// which member gets it.
func (g *getting) claimInGroup(f *found) error {
	if g.browse {
		return g.lockShared(f, &g.msg)
	}
	g.q.under(func() { g.q.shared.claiming++ })
	g.claiming = true
	err := g.q.checkShared()
	switch {
	case err != nil, g.c.has(soleSharedReader):
	case !g.inWork(f.persistent()):
		err = g.c.m.sharing().CheckInput(g.q.obj.Name)
	default:
		if gets := g.groupGets(f, &g.msg); len(gets) > 0 {
			if err = g.c.m.sharing().Claim(gets, g.ahead(f)); err == nil {
				f.groupClaims = &gets
			}
		}
	}
	return storeReason("MQGET", g.h.name, err)
}

func (g *getting) endClaiming() {
	if g.claiming {
		g.claiming = false
		g.q.under(func() { g.q.shared.claiming-- })
	}
}

// lostShared prepares the next search after another member took the message.
func (g *getting) lostShared(f *found) {
	g.giveUp(f)
	if f.e.Reserved() {
		g.h.shared.blocksLost++
	}
	g.q.shared.claimLost(g.h.shared.blocksLost)
	g.missed = index.Place{}
}

func (s *sharedHandle) count(unit uint64) {
	if unit != s.unit {
		s.unit, s.gets, s.lastGets = unit, 0, s.gets
	}
	s.gets++
}

// batching reports whether the handle gets many messages in each unit of work.
func (g *getting) batching() bool {
	return g.inWork(true) && max(g.h.shared.gets, g.h.shared.lastGets) >= batchFrom
}

// takesAny reports whether the get is for whichever message is next.
func (g *getting) takesAny() bool {
	return g.waitKind() == waitAny && g.spare == spareNone && g.gmo.Options&mqi.MQGMO_MSG_UNDER_CURSOR == 0
}

// ahead returns a function that lists the messages after f, or nil if the handle is not expected to get them soon.
func (g *getting) ahead(f *found) func(n int) []string {
	if !g.batching() || !g.takesAny() {
		return nil
	}
	return func(n int) (ids []string) {
		q, s := g.q, &index.Search{Reader: &g.h.reader, Now: g.c.m.opt.Clock.Now().UnixMilli()}
		q.mu.Lock()
		defer q.mu.Unlock()
		for slot, seen := f.slot, 0; slot != 0 && len(ids) < n && seen < designationWindow; slot, seen = q.msgs.Next(slot), seen+1 {
			if q.msgs.Available(s, slot) && !q.msgs.At(slot).Reserved() {
				ids = append(ids, q.shared.ids[slot])
			}
		}
		return ids
	}
}

// lockShared extends the lock that a browse has just taken to the whole group.
func (g *getting) lockShared(f *found, msg *readMsg) error {
	if g.gmo.Options&mqi.MQGMO_LOCK == 0 {
		return nil
	}
	g.h.releaseLocks()
	gets := g.groupGets(f, msg)
	err := g.c.m.sharing().Lock(gets, g.h.id)
	if g.h.shared.locks = gets; err != nil {
		g.q.under(func() { g.q.unlock(g.h) })
	}
	return storeReason("MQGET", g.h.name, err)
}

// releaseLocks tells the group of the browse locks that the handle no longer holds.
func (h *handle) releaseLocks() {
	if h.shared == nil || len(h.shared.locks) == 0 {
		return
	}
	var held, ended []backend.Get
	q := h.queue
	q.under(func() {
		for _, lock := range h.shared.locks {
			if slot := q.shared.slots[lock.ID]; slot != 0 && q.msgs.At(slot).LockedBy(&h.reader) {
				held = append(held, lock)
			} else {
				ended = append(ended, lock)
			}
		}
	})
	h.shared.locks = held
	q.m.sharing().Unlock(ended, h.id)
}
