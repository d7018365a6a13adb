package qmgr

import (
	"cmp"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// tracer sends the core's events to the running traces and the history, and counts refused copies.
type tracer struct {
	hub      *trace.Hub // may be nil
	clock    clock.Clock
	discards *discard.Ledger

	history     *history.History // may be nil
	quota       history.Quota
	choosesSome bool // it records some ordinary nonpersistent messages
}

func (t *tracer) emit(e *trace.Event) { t.hub.Emit(t.clock.Now(), e) }

// emitTo is emit for code that a dry run also passes.
func (t *tracer) emitTo(dry *DryRun, e *trace.Event) {
	if dry != nil {
		dry.Events = append(dry.Events, *e)
		return
	}
	t.emit(e)
}

// outcome reports the commit or backout of gets and puts.
func (t *tracer) outcome(outcome trace.Op, gets []getRef, puts []putRef) {
	if !t.hub.Observed() {
		return
	}
	report := func(e *trace.Event) {
		switch {
		case e == nil:
		case e.Unit != 0:
			ended := *e
			ended.Op, ended.Of = outcome, string(e.Op)
			t.emit(&ended)
		case outcome == trace.Commit:
			t.emit(e)
		}
	}
	for i := range gets {
		report(gets[i].traced)
	}
	for _, p := range puts {
		report(p.traced)
	}
}

// discarded reports discarded messages that have no event of their own.
func (t *tracer) discarded(d discard.Event) {
	if !t.hub.Active() || d.Count == 0 {
		return
	}
	switch d.Reason {
	case discard.Expired, discard.Cleared, discard.NoSubscriber, discard.SubscriberUnavailable:
	default:
		t.emit((&trace.Event{Op: trace.Discard, Queue: d.Object, Count: d.Count}).Because(d.Reason, ""))
	}
}

// refusedCopy reports that a queue has not taken a copy that the queue manager made for a subscription, a STREAMQ or another
// queue manager.
func (t *tracer) refusedCopy(dry *DryRun, e trace.Event, madeFor string, md *mqi.MD, rc mqi.RC) {
	e.Refused(string(trace.Put), rc)
	if dry == nil {
		t.noteRefusedCopy(&e, md)
		t.discards.Refused(discard.Decision{Reason: e.Cause, Code: int32(rc), Call: discard.Copy,
			Object: cmp.Or(e.Queue, e.DestinationQMgr), Application: madeFor}, "")
	}
	if dry != nil || t.hub.Active() {
		t.emitTo(dry, e.Identify(md))
	}
}
