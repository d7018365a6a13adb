package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
)

// Discards returns the counts of discarded messages.
func (m *Manager) Discards() *discard.Ledger { return m.discards }

// Discarded records messages that are already gone.
func (m *Manager) Discarded(e discard.Event) { m.recorder.Discarded(e, history.NoGets) }

// DiscardOf returns the event for one discarded message.
func DiscardOf(reason discard.Reason, object string, md *mqi.MD) discard.Event {
	return discard.Event{Reason: reason, Count: 1, Object: object, MsgID: md.MsgID, CorrelID: md.CorrelID,
		Persistent: md.Persistence == mqi.MQPER_PERSISTENT}
}

// DiscardOnCommit records messages that are gone once the connection's unit of work commits.
func (c *Conn) DiscardOnCommit(e discard.Event) {
	if c.begin("discard", e.Object) != nil {
		return // the connection has ended, and its unit of work is backed out
	}
	defer c.verb.Unlock()
	u := c.begun()
	u.discards = append(u.discards, e)
}

// discardOne notes a message that is gone once u commits.
func (u *uow) discardOne(reason discard.Reason, object string) {
	u.discards = append(u.discards, discard.Event{Reason: reason, Count: 1, Object: object})
}

// discardMessage is discardOne for a message that the history is to name.
func (u *uow) discardMessage(reason discard.Reason, object string, md *mqi.MD) {
	u.discards = append(u.discards, DiscardOf(reason, object, md))
}

// discarded records n messages that are gone from the queue. For a reason that is not logged, the caller may hold q.mu.
func (q *Queue) discarded(reason discard.Reason, n int) {
	q.m.recorder.Discarded(discard.Event{Reason: reason, Count: n, Object: q.obj.Name}, q.witness(true))
}

// dropCount counts the messages that a deleted or reset queue drops in one step, so that they are reported together.
type dropCount struct {
	why        discard.Reason
	count      int
	persistent bool // some were
}

func (d *dropCount) add(why discard.Reason, logged bool) {
	d.why, d.count, d.persistent = why, d.count+1, d.persistent || logged
}

// report records the messages, if there are any. The caller may hold q.mu.
func (d *dropCount) report(q *Queue) {
	if d.count == 0 {
		return
	}
	q.m.recorder.Discarded(discard.Event{Reason: d.why, Count: d.count, Object: q.obj.Name, Persistent: d.persistent}, q.witness(true))
	if d.why == discard.Cleared {
		q.recordClear(byReset, d.count, true)
	}
}
