package observe

import (
	"cmp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Discarded reports messages that are gone. The trace and the history leave out those that have a line or an entry of their own.
func (r *Recorder) Discarded(d discard.Event, witness history.Witness) {
	r.opt.Ledger.Record(d)
	if d.Count == 0 || d.Reason == discard.NoSubscriber || d.Reason == discard.Expired || d.Reason == discard.Cleared {
		return
	}
	if r.Tracing() && d.Reason != discard.SubscriberUnavailable {
		r.emit((&trace.Event{Op: trace.Discard, Queue: d.Object, Count: d.Count}).Because(d.Reason, ""))
	}
	if r.opt.History != nil {
		r.enterDiscard(&d, witness)
	}
}

// isOfFlow reports whether the object of a discard is a flow. The names of all such reasons begin alike.
func isOfFlow(reason discard.Reason) bool { return strings.HasPrefix(reason.String(), "flow_") }

func (r *Recorder) enterDiscard(d *discard.Event, witness history.Witness) {
	n := history.Note{Op: history.Discard, MsgID: d.MsgID, CorrelID: d.CorrelID, Time: r.opt.Clock.Now().UnixMicro(),
		Bytes: uint32(witness), Persistent: d.Persistent, Detail: &history.Detail{Reason: d.Reason.String(), Count: d.Count}}
	switch { // only a queue's name may be in n.Queue, because that decides who sees the entry
	case d.Reason == discard.SubscriberUnavailable, d.OfTopic:
		n.Topic = d.Object
	case isOfFlow(d.Reason):
		n.Party = history.NewParty(d.Object, "", "")
	case d.Reason == discard.FastInTransit, d.Reason == discard.FastUndeliverable,
		d.Reason == discard.RepositoryMessage && !slices.Contains(r.opt.ControlQueues, d.Object):
		n.Party = history.NewParty("", "", d.Object)
	default:
		n.Queue = d.Object
	}
	r.enterNow(&n)
}

// WitnessOf returns the Witness for a removal of all messages from a private queue.
func (r *Recorder) WitnessOf(queue string) history.Witness {
	if r.opt.History == nil {
		return history.NoGets
	}
	return r.opt.History.WitnessOf(queue)
}

// QueueCleared gives the history one entry for what a CLEAR QLOCAL or a reset has removed from a queue.
func (r *Recorder) QueueCleared(queue string, count int, witness history.Witness, by trace.Party) {
	if r.opt.History != nil && count > 0 {
		r.enterNow(&history.Note{Op: history.Clear, Queue: queue, Time: r.opt.Clock.Now().UnixMicro(), Bytes: uint32(witness),
			Detail: &history.Detail{Count: count}, Party: history.NewParty(by.Application, by.User, "")})
	}
}

// RefusedCall reports an MQI call that has failed. e has had Event.Refused, and md may be nil. If counted is nil, only the trace is told.
func (r *Recorder) RefusedCall(e *trace.Event, md *mqi.MD, by Caller, counted *Count) {
	if counted != nil {
		r.opt.Ledger.Refused(discard.Decision{Reason: e.Cause, Code: int32(e.Code), Call: e.Of, Object: cmp.Or(e.Topic, e.Opened, e.Queue),
			Application: counted.Application}, counted.Detail)
	}
	if r.Tracing() {
		r.emit(Source{Caller: by}.Describe(e.Identify(md)))
	}
}

// Count is what the ledger keeps of a refused call beyond its event.
type Count struct{ Application, Detail string }

// RefusedPut gives a span to a sampled message that has not been put. The trace has RefusedCall or RefusedCopy, which need no message.
func (r *Recorder) RefusedPut(q Queue, head *msghead.Head, body []byte, from Source, rc mqi.RC) {
	if !r.Sampling() {
		return
	}
	if e := r.eventOf(trace.Refuse, q, head, body); e != nil && e.Sampled != nil {
		r.opt.Trace.Follower().Record(r.opt.Clock.Now(), *from.Describe(e.Refused(string(trace.Put), rc)))
	}
}

// RefusedCopy reports that a queue has not taken a copy that the queue manager made for a subscription, a STREAMQ or another queue
// manager. e has had Event.Refused. The history gets its entry at once, as the trace does.
func (r *Recorder) RefusedCopy(e *trace.Event, madeFor string, md *mqi.MD) {
	if r.keeps(md, e.Queue, e.Topic) {
		r.enterNow(&history.Note{Op: history.Refuse, MsgID: md.MsgID, CorrelID: md.CorrelID, Queue: e.Queue, Topic: e.Topic,
			Subscription: e.Subscription, Time: r.opt.Clock.Now().UnixMicro(), Persistent: md.Persistence == mqi.MQPER_PERSISTENT,
			Detail: &history.Detail{Opened: e.Opened, Destination: e.Destination, DestinationQMgr: e.DestinationQMgr, Reason: e.Reason}})
	}
	r.opt.Ledger.Refused(discard.Decision{Reason: e.Cause, Code: int32(e.Code), Call: discard.Copy,
		Object: cmp.Or(e.Queue, e.DestinationQMgr), Application: madeFor}, "")
	if r.Tracing() {
		r.emit(e.Identify(md))
	}
}

// NoTrigger reports a trigger message that is due but cannot be put.
func (r *Recorder) NoTrigger(queue string, why discard.Reason) {
	r.opt.Ledger.Refused(discard.Decision{Reason: why, Call: "trigger message", Object: queue}, "")
	if r.Tracing() {
		r.emit((&trace.Event{Op: trace.NoTrigger, Queue: queue}).Because(why, ""))
	}
}
