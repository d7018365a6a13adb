package qmgr

import (
	"cmp"
	"errors"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A body shorter than this takes less memory than the record of its place on disk would save.
const minSpilled = 256

// uncommittedPut is a message that the group does not have yet.
type uncommittedPut struct {
	head     []byte
	body     backend.Body
	summary  backend.Summary
	putNanos int64
}

// orderAfterGroup brings a shared queue up to date before a put that its unit of work may get back. Otherwise that get
// could overtake a message that another member committed before the put.
func (p *putting) orderAfterGroup() mqi.RC {
	if q := p.to.queue; q.shared != nil && p.syncpoint() && p.c.has(seesOwnPuts) && p.c.hasInput(q) {
		return backend.Reason(q.syncShared())
	}
	return 0
}

// hasInput reports whether the connection has a queue open for input.
func (c *Conn) hasInput(q *Queue) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, h := range c.handles {
		if h.input && h.queue == q {
			return true
		}
	}
	return false
}

// sharedRefusal returns why the group cannot accept a message for the queue, or 0.
func (q *Queue) sharedRefusal(rec store.Rec) mqi.RC {
	err := q.checkShared()
	if err == nil {
		err = q.m.opt.Sharing.CheckPut(q.obj.Def(), rec)
	}
	return backend.Reason(err)
}

// enqueueShared holds a message until its unit commits. It counts in this member's depth meanwhile.
func (m *Manager) enqueueShared(u *uow, q *Queue, n *newMsg, head *msghead.Head, rec store.Rec) mqi.RC {
	if rc := q.sharedRefusal(rec); rc != 0 {
		return rc
	}
	body, err := q.holdBody(rec.Body)
	if err != nil {
		m.noteStore(nil, err)
		return mqi.MQRC_STORAGE_MEDIUM_FULL
	}
	slot, _, rc := q.reserve(n)
	if mover.Full(rc) && q.syncDepth() == nil {
		slot, _, rc = q.reserve(n)
	}
	if rc != 0 {
		body.Free()
		m.afterRefusal(u, q, n)
		return rc
	}
	summary := backend.Summary{CorrelID: head.MD.CorrelID, Persistent: n.pers, ReportsExpiry: n.expire != 0 && n.report}
	id := m.opt.Sharing.MessageID(q.obj.Name, rec.Head, rec.Body)
	q.under(func() {
		q.shared.name(slot, id)
		q.shared.uncommitted[slot] = uncommittedPut{rec.Head, body, summary, head.PutNanos}
		q.shared.held += int64(len(rec.Body))
	})
	u.puts = append(u.puts, putRef{q: q, slot: slot})
	return 0
}

// holdBody moves a body to the spill file if the queue's uncommitted puts are large, as spillUnit does for a unit of work.
func (q *Queue) holdBody(data []byte) (body backend.Body, err error) {
	held := int64(len(data))
	q.under(func() { held += q.shared.held })
	if len(data) < minSpilled || held < spillFrom || held < spillAlways && !membudget.Tight() {
		return backend.InMemory(data), nil
	}
	for piece := range slices.Chunk(data, backend.PieceSize) {
		spilled, err := q.m.opt.Store.Spill(piece)
		if err != nil {
			body.Free()
			return nil, err
		}
		body = append(body, spilled)
	}
	return body, nil
}

func readPieces(pieces backend.Body) ([]byte, error) {
	body := make([]byte, 0, pieces.Len())
	for _, piece := range pieces {
		data, err := piece.Read()
		if err != nil {
			return nil, err
		}
		body = append(body, data...)
	}
	return body, nil
}

// commitLateCopies commits retained publications that a new subscription added to a unit that is already durable.
// No caller can be failed by then, so copies that the group refuses are dead-lettered.
func (m *Manager) commitLateCopies(u *uow) {
	w := splitShared(u)
	err := m.sharing().Commit(w.unit)
	if err == nil {
		m.finishShared(w, nil)
		return
	}
	m.wg.Go(func() { // the caller may hold latches
		if pending, late := errors.AsType[*backend.Pending](err); late {
			err = pending.Wait()
		}
		for i := 0; err != nil && i < len(w.unit.Puts); i++ {
			p := w.unit.Puts[i]
			if failure := m.deadLetterLateCopy(p, cmp.Or(backend.Reason(err), mqi.MQRC_UNEXPECTED_ERROR)); failure != nil {
				lost := discard.Event{Reason: discard.Generated, Count: 1, Object: p.Queue}
				if head, err := msghead.Decode(p.Head); err == nil {
					lost = DiscardOf(discard.Generated, p.Queue, &head.MD)
				}
				lost.Detail = "retained publication: " + failure.Error()
				m.Discarded(lost)
			}
		}
		m.finishShared(w, err)
	})
}

func (m *Manager) deadLetterLateCopy(p backend.Put, why mqi.RC) error {
	head, err := msghead.Decode(p.Head)
	body, readErr := readPieces(p.Body)
	if err = cmp.Or(err, readErr); err != nil {
		return err
	}
	u := &uow{}
	defer m.leftover(u)
	m.deadLetters.disposeGenerated(u, "retained publication", undelivered{head: head, body: body, to: mover.Destination{Queue: p.Queue}, reason: why,
		Policy: mover.Policy{Stake: mover.CannotWait}})
	return m.commit(u)
}
