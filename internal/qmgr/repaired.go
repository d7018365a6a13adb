package qmgr

import (
	"context"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/delaymsg"
	"github.com/qmgrd/qmgrd/internal/store"
)

// A replicated store repairs a damaged message when an instance with a good copy returns. Gets then stop skipping it.

const repairPoll = time.Second

// skippedMessage is a message, or one of the segments that were to be read as one.
type skippedMessage struct {
	slot uint32
	seq  store.Seq
}

// serveWhenRepaired polls for the repair of damaged messages, so that gets can have them again. Call it after a read has failed with cause.
func (q *Queue) serveWhenRepaired(cause error, parts ...skippedMessage) {
	repairer, ok := q.m.opt.Store.(store.Repairer)
	if !ok || !store.IsDamage(cause) || q.m.ctx.Err() != nil {
		return
	}
	q.m.opt.Clock.AfterFunc(repairPoll, func() {
		if slices.ContainsFunc(parts, func(p skippedMessage) bool { return repairer.AwaitsRepair(q.qid, p.seq) }) {
			q.serveWhenRepaired(cause, parts...)
			return
		}
		q.under(func() {
			parts = slices.DeleteFunc(parts, func(p skippedMessage) bool {
				return !q.msgs.Holds(p.slot, p.seq) || !q.msgs.At(p.slot).Logged()
			})
			for _, p := range parts {
				q.msgs.SetRepaired(p.slot)
			}
			for _, p := range parts {
				q.serve(p.slot)
			}
		})
		for _, p := range parts {
			q.notifyRepaired(p)
		}
		if q.obj.Name == delaymsg.Queue {
			for _, p := range parts {
				q.m.delay.schedule(q, delayed{slot: p.slot, seq: p.seq})
			}
		}
	})
}

// RepairFunc receives a message that gets no longer skip. It may block until ctx ends. queued reports whether the message
// is still on the queue.
type RepairFunc func(ctx context.Context, md *mqi.MD, body []byte, queued func() bool)

// OnRepair sets the queue's RepairFunc, replacing any earlier one.
func (q *Queue) OnRepair(fn RepairFunc) { q.onRepair.Store(&fn) }

func (q *Queue) notifyRepaired(p skippedMessage) {
	notify := q.onRepair.Load()
	if notify == nil {
		return
	}
	rec, err := q.read(p.slot, p.seq)
	if err != nil { // it is gone, or damaged again
		q.serveWhenRepaired(err, p)
		return
	}
	if head, err := msghead.Decode(rec.Head); err == nil {
		(*notify)(q.m.ctx, &head.MD, rec.Body, func() bool { return q.holds(delayed{slot: p.slot, seq: p.seq}) })
	}
}
