package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/delaymsg"
)

// Delivery delay of JMS 2.0: the message goes to a staging queue, behind a header that says where to and when, and a
// component of the queue manager (delay_loop.go) moves it when it is due.

// PutDelayed puts a message that is to be delivered later: how much later says folder mqext of its MQRFH2, Dly in
// milliseconds. Everything is checked as for an MQPUT now; the delivery checks all but authority once more. Dly counts from now; the moment in Dtm
// was computed by the client's clock, and counts when there is no Dly.
func (c *Conn) PutDelayed(_ context.Context, n Handle, md *mqi.MD, pmo *mqi.PMO, body []byte) error {
	return c.putLater("SPI PUT", n, md, pmo, body, func(now int64) (int64, error) { return delaymsg.DueTime(md, body, now) })
}

// PutAt is PutDelayed for a message that is due at a time in Unix milliseconds.
func (c *Conn) PutAt(n Handle, md *mqi.MD, pmo *mqi.PMO, body []byte, due int64) error {
	return c.putLater("MQPUT", n, md, pmo, body, func(now int64) (int64, error) { return min(due, now+delaymsg.MaxDelay), nil })
}

func (c *Conn) putLater(op string, n Handle, md *mqi.MD, pmo *mqi.PMO, body []byte, dueAt func(now int64) (int64, error)) (err error) {
	if err := c.beginGated(op, ""); err != nil {
		return err
	}
	defer c.endGated()
	h, err := c.handle(op, n)
	if err != nil {
		c.countAsync(nil, mqi.MQOT_Q, "", md, pmo, err)
		return err
	}
	defer func() {
		c.putDone("MQPUT", h, md, len(body), err)
		c.countAsync(h, h.objType, h.name, md, pmo, err)
	}()
	if h.list != nil {
		return mqi.E(op, h.name, mqi.MQRC_FUNCTION_NOT_SUPPORTED)
	}
	now := c.m.opt.Clock.Now().UnixMilli()
	due, err := dueAt(now)
	if err != nil {
		return mqi.Wrap(op, h.name, mqi.MQRC_RFH_FORMAT_ERROR, err)
	}
	p := putting{c: c, op: op, h: h, md: md, pmo: pmo, body: body}
	if due > now {
		p.due = due
	}
	return p.run()
}

// stageDelayed stages the message on the staging queue, behind a header that names its destination, and schedules its
// delivery. Its unit of work may still be open when it is due.
func (p *putting) stageDelayed() mqi.RC {
	m := p.c.m
	if p.head.Expire != 0 && p.head.Expire < p.due {
		return mqi.MQRC_EXPIRY_ERROR
	}
	p.staging = true
	o := m.Lookup(ClassQueue, delaymsg.Queue)
	if o == nil || o.Queue == nil {
		return mqi.MQRC_UNKNOWN_OBJECT_NAME
	}
	d := delaymsg.Header{Due: p.due, Report: p.head.MD.Report}
	if p.h.topic != nil {
		d.Topic = p.h.topic.topic
		d.Options = p.pmo.Options & (mqi.MQPMO_RETAIN | mqi.MQPMO_SCOPE_QMGR | mqi.MQPMO_SUPPRESS_REPLYTO)
	} else {
		d.Queue, d.QMgr = p.to.res.laterAddress()
	}
	t, staged := target{q: o.Queue}, *p.head
	body := m.propsToData(&staged, p.body)
	if rc := t.admit(fromStaging, &staged, len(body), nil); rc != 0 { // our header does not count
		return rc
	}
	d.Format, staged.MD.Format = staged.MD.Format, delaymsg.Format
	staged.MD.Report &= mqi.MQRO_EXPIRATION_WITH_FULL_DATA | mqi.MQRO_PASS_MSG_ID | mqi.MQRO_PASS_CORREL_ID |
		mqi.MQRO_PASS_DISCARD_AND_EXPIRY
	if rc := p.count(1); rc != 0 {
		return rc
	}
	p.unit = &uow{}
	if rc := t.place(p.unit, fromStaging, &staged, append(d.Append(nil), body...), p.c.num); rc != 0 {
		return rc
	}
	slot := p.unit.puts[0].slot
	m.delay.add(delayed{due: p.due, slot: slot, seq: t.q.seqAt(slot)})
	return 0
}

// laterAddress returns names that resolve to the same destination by the same route. The resolved names would bypass the
// XMITQ of a remote queue or a queue manager alias, so such a definition is named instead.
func (r *resolved) laterAddress() (queue, manager string) {
	for _, o := range r.path {
		switch d := o.Def(); {
		case d == nil || d.Kind != "QREMOTE" || o.standIn || !r.remote:
		case d.Get("XMITQ") == "" && (d.Get("RQMNAME") == r.qmName || d.Get("RQMNAME") == ""): // the resolved names lead the same way
		case d.Get("RNAME") == "":
			return r.qName, d.Name
		default:
			return d.Name, ""
		}
	}
	return r.qName, r.qmName
}

func (p *putting) delayedResult() {
	if p.h.topic != nil {
		p.pmo.ResolvedQMgrName = p.c.m.opt.Name
		return
	}
	p.pmo.ResolvedQName, p.pmo.ResolvedQMgrName = p.to.res.qName, p.to.res.qmName
}
