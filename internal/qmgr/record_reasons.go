package qmgr

import (
	"cmp"
	"errors"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/observe"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Why a call failed or a copy was not made. The trace shows both, and the ledger counts the refusals.

func (c *copier) traced() bool { return c.dry != nil || c.m.recorder.Tracing() }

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
		e.Subscription, e.DestinationQMgr = shownName(s), subscriptionOf(s).Peer.QMgr
	}
	from := observe.Source{Caller: c.publisher.caller(), Topic: p.topic}
	if c.dry != nil {
		c.dry.Events = append(c.dry.Events, *from.Describe(e))
		return
	}
	p.m.recorder.Trace(e, from)
}

// recordRefusal reports a call if it has failed. md may be nil.
func (c *Conn) recordRefusal(call string, e trace.Event, md *mqi.MD, err error) {
	cc, rc := mqi.Reason(err)
	if cc != mqi.CCFailed || rc == mqi.MQRC_NO_MSG_AVAILABLE ||
		e.Opened == policyQueue && rc == mqi.MQRC_UNKNOWN_OBJECT_NAME || // IBM's clients look for policies at every open
		c.probing.Load() == probingName && rc == mqi.MQRC_UNKNOWN_OBJECT_NAME ||
		call == "MQGET" && rc == mqi.MQRC_CONNECTION_BROKEN { // the caller has cancelled its wait
		return
	}
	e.Refused(call, rc)
	if cause, carried := errors.AsType[discard.Cause](err); carried {
		e.Because(cause.Reason, cause.Detail).Reason = trace.ReasonText(rc)
	}
	var counted *observe.Count
	if !trace.Routine(rc) && c.isApplicationOrChannel() && !c.isForRouteTrace(cmp.Or(e.Opened, e.Queue)) {
		counted = &observe.Count{Application: cmp.Or(c.opt.ApplName, c.opt.Channel)}
		if cause := errors.Unwrap(err); cause != nil {
			counted.Detail = cause.Error()
		}
	}
	c.m.recorder.RefusedCall(&e, md, c.caller(), counted)
}

// isApplicationOrChannel is false for the queue manager's own connections, which repeat a call that is refused.
func (c *Conn) isApplicationOrChannel() bool { return !c.has(notAnApplication) || c.opt.Channel != "" }

// recordRefusedConnect keeps the event out of the frame of Connect, where it would double the stack of an idle connection.
//
//go:noinline
func recordRefusedConnect(c *Conn, err error) { c.recordRefusal("MQCONN", trace.Event{}, nil, err) }

// recordRefusedMessage is recordRefusal for a put or a get.
func (c *Conn) recordRefusedMessage(call string, h *handle, md *mqi.MD, err error) {
	if err == nil {
		return
	}
	var e trace.Event
	if h.queue != nil {
		e.Queue = h.queue.obj.Name
	}
	c.recordRefusal(call, *h.source(nil).Describe(&e), md, err)
}

// recordRefusedPut gives the recorder the message of a put that has failed, for its span. q may be nil.
func (c *Conn) recordRefusedPut(from observe.Source, q *Queue, md *mqi.MD, pmo *mqi.PMO, body []byte, err error) {
	if !c.m.recorder.Sampling() || c.dry != nil || !c.isApplicationOrChannel() {
		return
	}
	props, _, _ := c.propsToPut(pmo) // the put may have failed before it had a header
	_, rc := mqi.Reason(err)
	c.m.recorder.RefusedPut(q.described(), &msghead.Head{MD: *md, Props: mqi.EncodeProps(props)}, body, from, rc)
}

// followRefusal is recordRefusedPut for this put. It returns err.
func (p *putting) followRefusal(err error) error {
	p.c.recordRefusedPut(p.h.source(p.c), p.h.queue, p.md, p.pmo, p.body, err)
	return err
}

// recordRefusedCopy reports that a queue has not taken a copy that the queue manager made for a subscription, a STREAMQ or another
// queue manager.
func (m *Manager) recordRefusedCopy(dry *DryRun, e trace.Event, madeFor string, md *mqi.MD, rc mqi.RC) {
	e.Refused(string(trace.Put), rc)
	if dry != nil {
		dry.Events = append(dry.Events, *e.Identify(md))
		return
	}
	m.recorder.RefusedCopy(&e, madeFor, md)
}

// recordRefused reports that a subscription's queue has refused its copy.
func (c *copier) recordRefused(p *publication, s *pubsub.Sub, cfg *subCfg, body []byte, rc mqi.RC) {
	from := c.source(p, s)
	refuser := cfg.dest
	if cfg.queue == nil {
		refuser = cmp.Or(c.m.refusingTransmissionQueue(cfg.destQMgr, cfg.dest, c.head, body, rc), cfg.dest)
	}
	c.m.recordRefusedCopy(c.dry, *from.Describe(&trace.Event{Queue: refuser}), "subscription "+from.Subscription, &p.head.MD, rc)
	if c.dry == nil {
		from.Opened = cfg.dest
		c.m.recorder.RefusedPut(cfg.queue.described(), c.head, body, from, rc)
	}
}

// recordNoTrigger reports a trigger message that is due but cannot be put.
func (q *Queue) recordNoTrigger(why discard.Reason) {
	if !strings.HasPrefix(q.obj.Name, "SYSTEM.CLUSTER.TRANSMIT.") { // cluster channels start without a trigger
		q.m.recorder.NoTrigger(q.obj.Name, why)
	}
}
