package observe

import (
	"cmp"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Put returns the record of a put. Its source is added later, with Record.Describe.
func (r *Recorder) Put(q Queue, head *msghead.Head, body []byte, now time.Time) Record {
	return r.put(q, head, body, "", now)
}

// put is Put for a message that may be the copy of a publication on a topic.
func (r *Recorder) put(q Queue, head *msghead.Head, body []byte, topic string, now time.Time) Record {
	rec := Record{event: r.eventOf(trace.Put, q, head, body)}
	if r.keeps(&head.MD, q.Name, topic) {
		rec.note = newNote(history.Put, q.Name, &head.MD, body, now)
	}
	return rec
}

// Keep returns the record of a put with a part for the history, whatever the message and its queue are.
func (r *Recorder) Keep(rec Record, q Queue, head *msghead.Head, body []byte) Record {
	if rec.note == nil && r.opt.History != nil {
		rec.note = newNote(history.Put, q.Name, &head.MD, body, r.opt.Clock.Now())
	}
	return rec
}

// Get returns the record of a get. by must have a Caller.
func (r *Recorder) Get(q Queue, head *msghead.Head, body []byte, by Source) Record {
	return r.get(q, head, body, by, r.keeps(&head.MD, q.Name, "") || r.opt.History != nil && by.Caller.IsOperator())
}

func (r *Recorder) get(q Queue, head *msghead.Head, body []byte, by Source, kept bool) Record {
	rec := Record{event: r.eventOf(trace.Get, q, head, body)}
	if kept {
		rec.note = newNote(cmp.Or(by.Caller.HistoryParty().Action, history.Get), q.Name, &head.MD, body, r.opt.Clock.Now())
	}
	rec.Describe(by)
	return rec
}

// Browsed reports a browse, which only a trace shows.
func (r *Recorder) Browsed(q Queue, head *msghead.Head, body []byte, by Source) {
	r.Trace(trace.OfMessage(trace.Browse, q.Name, &head.MD, body), by)
}

// HandedOff reports the put and the get of a message that has bypassed its queue.
func (r *Recorder) HandedOff(q Queue, head *msghead.Head, body []byte, from, to Source) {
	put := r.put(q, head, body, from.Topic, r.opt.Clock.Now())
	if put.IsZero() {
		return
	}
	if put.event != nil && put.event.Sampled != nil {
		put.event.Sampled.Began = put.event.Sampled.Arrived // its sync is over
	}
	put.Describe(from)
	r.Done(put)
	r.Done(r.get(q, head, body, to, put.note != nil))
}

// Publication is a publication whose recipients are known.
type Publication struct {
	From       Source // has the topic
	Recipients int    // subscriptions and queue managers
	Began      time.Time
	Streamed   bool // it is a streaming copy, of which the trace and spans show only the puts
}

// Event returns the line of a trace for the publication.
func (p *Publication) Event(md *mqi.MD, body []byte) *trace.Event {
	return p.complete(trace.OfMessage(trace.Publish, "", md, body))
}

func (p *Publication) complete(e *trace.Event) *trace.Event {
	e.Matched = new(p.Recipients)
	if p.Recipients == 0 {
		e.Because(discard.NoSubscriber, "")
	}
	return p.From.Describe(e)
}

// Published reports a publication to the trace at once, ahead of its copies. It returns the record for its unit of work.
func (r *Recorder) Published(p *Publication, head *msghead.Head, body []byte) (rec Record) {
	if r.keeps(&head.MD, "", p.From.Topic) {
		rec.note = newNote(history.Publish, "", &head.MD, body, p.Began)
		rec.note.Details().Count = p.Recipients
		rec.Describe(p.From)
	}
	if p.Streamed {
		return rec
	}
	if e := r.eventOf(trace.Publish, Queue{}, head, body); e != nil {
		r.emit(p.complete(e))
	}
	return rec
}
