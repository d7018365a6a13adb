package qmgr

import (
	"cmp"
	"errors"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Why a call failed or a copy was not made. The trace shows both, and the ledger counts the refusals.

func (c *copier) traced() bool { return c.dry != nil || c.m.opt.Trace.Active() }

// traceMatched reports for how many subscriptions and queue managers a publication is, and those that it is not for.
func (c *copier) traceMatched(p *publication, n int, recipients []*pubsub.Sub) {
	if p.m.tracer.mayKeep(&p.head.MD) {
		c.notePublication(p, n)
	}
	e := p.m.tracer.ofMessage(trace.Publish, nil, p.head, p.body)
	if c.dry != nil {
		e = trace.OfMessage(trace.Publish, "", &p.head.MD, p.body)
	}
	if e == nil {
		return
	}
	e.Matched = new(n)
	if n == 0 {
		e.Because(discard.NoSubscriber, "")
	}
	p.m.tracer.emitTo(c.dry, traceSource{conn: c.publisher, topic: p.topic}.describe(e))
	c.traceExclusions(p, recipients)
}

// traceExclusions reports each subscription to the topic that is not among the recipients.
func (c *copier) traceExclusions(p *publication, recipients []*pubsub.Sub) {
	if !c.traced() {
		return
	}
	tree, now, chosen := p.m.subs.tree, p.m.opt.Clock.Now().UnixMilli(), map[*pubsub.Sub]bool{}
	for _, s := range recipients {
		chosen[s] = true
	}
	for _, s := range tree.Match(nil, p.topic) {
		proxy := s.Type == pubsub.SubProxy
		if chosen[s] || cfgOf(s) == nil {
			continue
		}
		switch why := c.on.wants(p, s, now); {
		case proxy && p.staysLocal():
			c.traceExcluded(p, s, discard.PublicationScope, "")
		case proxy && (len(recipients) == 0 || recipients[0].Level <= 1): // the Distributor decides
		case proxy:
			c.traceExcluded(p, s, discard.SubLevel, "")
		case why == discard.SelectorMismatch:
			c.traceExcluded(p, s, why, cfgOf(s).sel.String())
		case why != discard.None:
			c.traceExcluded(p, s, why, "")
		case s.Level > p.level || len(recipients) > 0 && s.Level != recipients[0].Level:
			c.traceExcluded(p, s, discard.SubLevel, "")
		case s.Group != "": // any other has been created since the match
			c.traceExcluded(p, s, discard.GroupDuplicate, "")
		}
	}
	blocked, object := tree.Blocked(p.topic)
	for _, s := range blocked {
		c.traceExcluded(p, s, discard.WildcardBlocked, object)
	}
}

// traceExcluded reports that a subscription gets no copy. If s is nil, none does.
func (c *copier) traceExcluded(p *publication, s *pubsub.Sub, why discard.Reason, detail string) {
	if !c.traced() {
		return
	}
	e := trace.OfMessage(trace.Exclude, "", &p.head.MD, nil).Because(why, detail)
	if s != nil {
		e.Subscription, e.DestinationQMgr = ShownSub(objectName(s)), subscriptionOf(s).Peer.QMgr
	}
	p.m.tracer.emitTo(c.dry, traceSource{conn: c.publisher, topic: p.topic}.describe(e))
}

// traceRefusal counts and traces a call if it has failed. md may be nil.
func (c *Conn) traceRefusal(call string, e trace.Event, md *mqi.MD, err error) {
	cc, rc := mqi.Reason(err)
	if cc != mqi.CCFailed || rc == mqi.MQRC_NO_MSG_AVAILABLE ||
		e.Opened == policyQueue && rc == mqi.MQRC_UNKNOWN_OBJECT_NAME || // IBM's clients look for policies at every open
		c.probing.Load() && rc == mqi.MQRC_UNKNOWN_OBJECT_NAME ||
		call == "MQGET" && rc == mqi.MQRC_CONNECTION_BROKEN { // the caller has cancelled its wait
		return
	}
	e.Refused(call, rc)
	if !trace.Routine(rc) && (!c.has(notAnApplication) || c.opt.Channel != "") {
		detail := ""
		if cause := errors.Unwrap(err); cause != nil {
			detail = cause.Error()
		}
		c.m.discards.Refused(discard.Decision{Reason: e.Cause, Code: int32(rc), Call: call, Object: cmp.Or(e.Topic, e.Opened, e.Queue),
			Application: cmp.Or(c.opt.ApplName, c.opt.Channel)}, detail)
	}
	if c.m.opt.Trace.Active() {
		e.Party = c.party()
		c.m.tracer.emit(e.Identify(md))
	}
}

// Probe runs a call whose caller has an alternative if the object does not exist, so that 2085 is not reported as a refusal.
func (c *Conn) Probe(call func() error) error {
	c.probing.Store(true)
	defer c.probing.Store(false)
	return call()
}

// traceRefusedConnect keeps the event out of the frame of Connect, where it would double the stack of an idle connection.
//
//go:noinline
func traceRefusedConnect(c *Conn, err error) { c.traceRefusal("MQCONN", trace.Event{}, nil, err) }

// traceRefusedMessage is traceRefusal for a put or a get.
func (c *Conn) traceRefusedMessage(call string, h *handle, md *mqi.MD, err error) {
	if err == nil {
		return
	}
	var e trace.Event
	if h.queue != nil {
		e.Queue = h.queue.obj.Name
	}
	c.traceRefusal(call, *h.traceSource(nil).describe(&e), md, err)
}

// traceNoTrigger reports a trigger message that is due but cannot be put.
func traceNoTrigger(q *Queue, why discard.Reason) {
	if strings.HasPrefix(q.obj.Name, "SYSTEM.CLUSTER.TRANSMIT.") { // cluster channels start without a trigger
		return
	}
	q.m.discards.Refused(discard.Decision{Reason: why, Call: "trigger message", Object: q.obj.Name}, "")
	if q.m.opt.Trace.Active() {
		q.m.tracer.emit((&trace.Event{Op: trace.NoTrigger, Queue: q.obj.Name}).Because(why, ""))
	}
}
