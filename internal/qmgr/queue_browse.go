package qmgr

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// setLock locks the parts of a message for the handle, which loses the lock it had.
func (q *Queue) setLock(h *handle, parts []*found) {
	q.unlock(h)
	for _, x := range parts {
		q.msgs.Lock(&h.reader, x.slot)
	}
}

// unlock gives up the handle's browse lock and reports whether there was one.
func (q *Queue) unlock(h *handle) (was bool) {
	locks, was := q.msgs.Unlock(&h.reader)
	for _, l := range locks { // only now, because a waiting get may need all segments
		if q.msgs.Holds(l.Slot, l.Seq) && !q.msgs.At(l.Slot).Locked() {
			q.serve(l.Slot)
		}
	}
	return was
}

// moveTo does what a successful browse does to cursor, lock and marks.
func (h *handle) moveTo(q *Queue, f *found, o int32, markUntil int64) {
	slot := f.slot
	if o&mqi.MQGMO_BROWSE_MSG_UNDER_CURSOR == 0 {
		q.msgs.MoveCursor(&h.reader, slot)
	}
	if o&mqi.MQGMO_LOCK != 0 {
		q.setLock(h, f.all())
	} else if o&mqi.MQGMO_BROWSE_MSG_UNDER_CURSOR == 0 {
		q.unlock(h)
	}
	if o&mqi.MQGMO_MARK_BROWSE_HANDLE != 0 {
		q.msgs.Mark(&h.reader, slot)
	}
	if o&mqi.MQGMO_MARK_BROWSE_CO_OP != 0 {
		q.msgs.MarkCoop(slot, markUntil)
	}
}

// marksEnded makes browsers search again, including those that are in the middle of a search with a selector.
func (q *Queue) marksEnded() {
	q.served++
	q.wait.endIf(func(w *waiter) bool { return w.kind == waitBrowse }, waitResult{look: true})
}

// hasCooperatingHandle reports whether the queue is open with MQOO_CO_OP.
func (q *Queue) hasCooperatingHandle() bool {
	for h := range q.handles {
		if h.reader.Cooperates {
			return true
		}
	}
	return false
}

// markEnd returns the clock.Ticks at which a cooperative mark made now runs out, or 0 with MARKINT(NOLIMIT).
func (m *Manager) markEnd(now time.Time) int64 {
	d := m.QmgrDef()
	if d.Get("MARKINT") == "NOLIMIT" {
		return 0
	}
	return clock.Ticks(now) + int64(objdef.NumAttr(d, "MARKINT", 5000))*int64(time.Millisecond)
}
