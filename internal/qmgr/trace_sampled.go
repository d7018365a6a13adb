package qmgr

import (
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// What a trace.Follower needs beyond the events of a trace.

// ofMessage returns an event if a trace is running or the message is sampled, and otherwise nil. q is nil for a topic.
func (t *tracer) ofMessage(op trace.Op, q *Queue, head *msghead.Head, body []byte) *trace.Event {
	if !t.hub.Observed() {
		return nil
	}
	var queue string
	var def *Def
	if q != nil {
		queue, def = q.obj.Name, q.obj.Def()
	}
	var sampled *trace.Sampled
	if f := t.hub.Follower(); f != nil {
		if context, ok := f.ContextOf(queue, head.MD, head.Props, body); ok {
			sampled = &trace.Sampled{Context: context, Setting: spanSetting(def), Arrived: time.Unix(0, head.PutNanos), Began: t.clock.Now(),
				Backouts: int(head.MD.BackoutCount), Dynamic: def != nil && strings.HasSuffix(def.Get("DEFTYPE"), "DYN")}
		}
	}
	if sampled == nil && !t.hub.Active() {
		return nil
	}
	e := trace.OfMessage(op, queue, &head.MD, body)
	e.Sampled = sampled
	return e
}

// spanSetting returns the OTELTRAC of a queue. def is nil once the queue has been deleted.
func spanSetting(def *Def) string {
	if def == nil {
		return ""
	}
	return def.Get("OTELTRAC")
}

// follows reports whether the sampled messages on a queue are recorded.
func (t *tracer) follows(q *Queue) bool {
	f := t.hub.Follower()
	return f != nil && f.Wants(spanSetting(q.obj.Def()))
}

// describeSampled adds the partner of a channel. It also lets the first alias or remote queue with an OTELTRAC of its own decide.
func (s traceSource) describeSampled(e *trace.Event) {
	if s.conn != nil {
		e.Sampled.Partner = s.conn.opt.Partner
	}
	if s.res == nil || s.res.routing == nil && s.res.base != nil && s.res.base.Name != e.Queue { // a report or a streaming copy
		return
	}
	for _, o := range s.res.path {
		if setting := spanSetting(o.Def()); o.Queue == nil && setting != "" && setting != "QMGR" {
			e.Sampled.Setting = setting
			return
		}
	}
}

// followRefusal tells the follower that a put has failed, and returns err. A running trace learns it from traceRefusal.
func (p *putting) followRefusal(err error) error {
	p.h.traceSource(p.c).followRefusal(p.h.queue, p.md, p.pmo, p.body, err)
	return err
}

// followRefusal leaves out the queue manager's own connections, which repeat their puts. q may be nil.
func (s traceSource) followRefusal(q *Queue, md *mqi.MD, pmo *mqi.PMO, body []byte, err error) {
	c := s.conn
	if c.m.opt.Trace.Follower() == nil || c.dry != nil || c.has(notAnApplication) && c.opt.Channel == "" {
		return
	}
	props, _, _ := c.propsToPut(pmo) // the put may have failed before it had a header
	_, rc := mqi.Reason(err)
	c.m.tracer.refusedSampled(s, q, &msghead.Head{MD: *md, Props: mqi.EncodeProps(props)}, body, rc)
}

// refusedSampled tells the follower that a message or a subscriber's copy has not been put. q may be nil.
func (t *tracer) refusedSampled(from traceSource, q *Queue, head *msghead.Head, body []byte, rc mqi.RC) {
	if e := t.ofMessage(trace.Refuse, q, head, body); e != nil && e.Sampled != nil {
		t.hub.Follower().Record(t.clock.Now(), *from.describe(e.Refused(string(trace.Put), rc)))
	}
}
