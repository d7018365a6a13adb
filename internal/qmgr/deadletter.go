package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// Undeliverable does with a message what a mover does that cannot put it: it sends the exception report the message asks
// for, then discards the message if it says so (MQRO_DISCARD_MSG), and else puts it on the dead-letter queue. All of
// it is part of the connection's unit of work with sync. The error says that the message is nowhere: DEADQ is blank
// (2085), or its queue does not take it; the mover must keep the message then.
func (c *Conn) Undeliverable(ctx context.Context, md *mqi.MD, body []byte, queue, qmgr string, why mqi.RC, sync bool) error {
	return c.undeliverable(c.m.QmgrDef().Get("DEADQ"), md, body, queue, qmgr, why, sync)
}

// lastResortQueue takes the persistent messages that SetAside cannot put on DEADQ.
const lastResortQueue = "SYSTEM.DEAD.LETTER.QUEUE"

// SetAside is Undeliverable, under syncpoint, for a message that would block a system queue for good. Without a usable
// DEADQ a persistent one goes to SYSTEM.DEAD.LETTER.QUEUE. It returns the queue that it used.
func (c *Conn) SetAside(md *mqi.MD, body []byte, queue string, why mqi.RC) (dlq string, err error) {
	dlq = c.m.QmgrDef().Get("DEADQ")
	if err = c.undeliverable(dlq, md, body, queue, "", why, true); err == nil || md.Persistence != mqi.MQPER_PERSISTENT {
		return dlq, err
	}
	return lastResortQueue, c.undeliverable(lastResortQueue, md, body, queue, "", why, true)
}

func (c *Conn) undeliverable(dlq string, md *mqi.MD, body []byte, queue, qmgr string, why mqi.RC, sync bool) error {
	const op = "dead letter"
	if err := c.begin(op, queue); err != nil {
		return err
	}
	defer c.verb.Unlock()
	now := c.m.opt.Clock.Now()
	head := &msghead.Head{MD: *md, PutNanos: now.UnixNano(), Expire: msghead.ExpiryAt(now, md.Expiry)}
	if head.MD.PutDate == "" { // a message that never had a context
		c.identityContext(&head.MD)
		c.originContext(&head.MD, now)
	}
	if head.MD.MsgID.IsZero() {
		head.MD.MsgID = c.m.newID("AMQ ")
	}
	c.characters(&head.MD)
	reports := c.m.exceptionReports(head, body, why)
	if sync {
		if rc := c.room(1 + len(reports)); rc != 0 {
			return mqi.E(op, queue, rc)
		}
	}
	u := &uow{}
	if sync {
		u = c.begun()
	} else {
		defer c.m.leftover(u)
	}
	n := len(reports)
	if !MayDiscard(md, why) {
		if objdef.Blank(dlq) {
			return mqi.E(op, "DEADQ", mqi.MQRC_UNKNOWN_OBJECT_NAME)
		}
		if qmgr == "" {
			qmgr = c.m.opt.Name
		}
		dead, deadBody := c.m.deadLetter(why, queue, qmgr, head, body)
		if rc := c.m.putAs(u, dlq, "", dead, deadBody); rc != 0 {
			return mqi.E(op, dlq, rc)
		}
		n++
	} else {
		u.discardOne(discard.ReportOption, queue)
	}
	for _, r := range reports {
		if c.opt.Partner != "" {
			r.who, r.more = c.putter(md)
		}
		c.m.sendReport(u, r)
	}
	if sync {
		u.n += n
		c.noteWork()
		return nil
	}
	traceSource{conn: c}.describePuts(u.puts)
	return storeReason(op, queue, c.m.commit(u))
}

// exceptionReports make the report that a message could not be delivered.
func (m *Manager) exceptionReports(h *msghead.Head, body []byte, why mqi.RC) []*report {
	return m.reports(h, body, mqi.MQRO_EXCEPTION, mqi.MQRO_EXCEPTION_WITH_FULL_DATA, int32(why))
}
