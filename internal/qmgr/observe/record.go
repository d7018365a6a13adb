package observe

import (
	"cmp"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Record is an event that waits for the end of its unit of work. It is zero if nobody is interested. It has two parts, because the
// history is on by default, and a trace.Event costs several times as much as a note.
type Record struct {
	event *trace.Event  // nil unless a trace was running or the message is sampled
	note  *history.Note // nil unless the history records it
}

// OfEvent returns the record of a dry run's put, which only carries the event.
func OfEvent(e *trace.Event) Record { return Record{event: e} }

// Event returns the trace's part, which may be nil.
func (rec Record) Event() *trace.Event { return rec.event }

// IsZero reports whether nobody is interested in the event.
func (rec Record) IsZero() bool { return rec == Record{} }

// WithoutOutcomeLine returns a record of whose outcome only the history is told.
func (rec Record) WithoutOutcomeLine() Record { return Record{note: rec.note} }

// IsInUnit reports whether the history's part has been passed to Recorder.InUnit.
func (rec Record) IsInUnit() bool { return rec.note != nil && rec.note.InUnit }

// WithPath returns a record that names the path to another member of the group. It copies the event, which a trace may be reading.
func (rec Record) WithPath(path string) Record {
	if rec.event != nil {
		rec.event = new(*rec.event)
		rec.event.Path = path
	}
	return rec
}

// Describe adds the source. What the record already says stays.
func (rec Record) Describe(from Source) {
	if rec.event != nil {
		from.Describe(rec.event)
	}
	if rec.note != nil {
		from.describeNote(rec.note)
	}
}

// Caller is the connection that has caused an event. Its methods take no lock, and any goroutine may call them.
type Caller interface {
	TraceParty() trace.Party
	HistoryParty() *history.Party
	// Partner returns the queue manager at the other end of a message channel, and otherwise a blank.
	Partner() string
	// IsOperator reports whether the history records all its gets.
	IsOperator() bool
}

// Route is the way from the name that an application has opened to a queue.
type Route interface {
	// SpanSetting returns the OTELTRAC that decides in place of the queue's own, or a blank.
	SpanSetting(queue string) string
}

// Source is what a queue does not know about a message that it is given. Every field is optional.
type Source struct {
	Caller                      Caller
	Route                       Route
	Opened, Topic, Subscription string
}

// Describe adds the source to an event, and returns that.
func (s Source) Describe(e *trace.Event) *trace.Event {
	if s.Caller != nil && e.Connection == "" {
		e.Party = s.Caller.TraceParty()
	}
	e.Topic, e.Subscription = cmp.Or(e.Topic, s.Topic), cmp.Or(e.Subscription, s.Subscription)
	if s.Opened != "" && s.Opened != e.Queue && s.Opened != e.Topic {
		e.Opened = s.Opened
	}
	if e.Sampled != nil && s.Caller != nil {
		e.Sampled.Partner = s.Caller.Partner()
	}
	if e.Sampled != nil && s.Route != nil {
		e.Sampled.Setting = cmp.Or(s.Route.SpanSetting(e.Queue), e.Sampled.Setting)
	}
	return e
}

func (s Source) describeNote(n *history.Note) {
	if s.Caller != nil && n.Party == nil {
		n.Party = s.Caller.HistoryParty()
	}
	n.Topic, n.Subscription = cmp.Or(n.Topic, s.Topic), cmp.Or(n.Subscription, s.Subscription)
	if s.Opened != "" && s.Opened != n.Queue && s.Opened != n.Topic && n.Subscription == "" {
		n.Details().Opened = s.Opened
	}
}

func newNote(op history.Op, queue string, md *mqi.MD, body []byte, now time.Time) *history.Note {
	n := &history.Note{Op: op, Queue: queue, MsgID: md.MsgID, CorrelID: md.CorrelID, Bytes: uint32(len(body)), Time: now.UnixMicro(),
		Persistent: md.Persistence == mqi.MQPER_PERSISTENT}
	if trace.HasHeader(md) {
		h := trace.HeaderOf(md, body)
		n.MsgID, n.CorrelID = h.MsgID, h.CorrelID
		n.Detail = &history.Detail{Destination: h.Queue, DestinationQMgr: h.QMgr, Reason: h.Reason}
		if op == history.Put && h.Reason != "" {
			n.Op = history.DeadLetter
		}
	}
	return n
}
