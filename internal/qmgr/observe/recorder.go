// Package observe records what happens to messages. The core reports each event once, and the Recorder passes it to those that want it:
// the running traces, the follower that makes spans, the history, and the ledger of discards and refusals.
//
// A put or get has a Record from its call until the end of its unit of work. Under syncpoint, the trace gets a line at the end of the
// call (InUnit), and another with the outcome. Otherwise it gets one line, at the commit. The history gets one entry, with the outcome.
//
// The Recorder takes only the leaf locks of the history and the ledger, so its caller may hold a queue's lock.
package observe

import (
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Options are what a Recorder reports to.
type Options struct {
	Clock   clock.Clock
	Ledger  *discard.Ledger
	Trace   *trace.Hub       // may be nil
	History *history.History // may be nil
	// ControlQueues are the queues that the object of a discard.RepositoryMessage can be. Any other object is a channel.
	ControlQueues []string
}

// Recorder records the events of one queue manager. It is safe for concurrent use.
type Recorder struct {
	opt         Options
	quota       history.Quota
	choosesSome bool // the history records some ordinary nonpersistent messages
}

// New returns a recorder.
func New(o Options) *Recorder { return &Recorder{opt: o, choosesSome: o.History.ChoosesAny()} }

// Queue is the queue of a message. It is zero for a publication, and Def is nil once the queue has been deleted.
// The message itself is passed beside it: in a struct with a name that is kept, its header would move to the heap.
type Queue struct {
	Name string
	Def  *objdef.Def
}

// Wants reports whether the events of a message may be recorded. By default it is false for an ordinary nonpersistent message, so that
// a frequent caller can skip all further work.
func (r *Recorder) Wants(md *mqi.MD) bool { return r.mayKeep(md) || r.opt.Trace.Observed() }

// WantsTopic is Wants for an ordinary nonpersistent publication on a topic.
func (r *Recorder) WantsTopic(topic string) bool {
	return r.opt.Trace.Observed() || r.ChoosesTopic(topic)
}

// ChoosesTopic reports whether the history records the nonpersistent publications on a topic.
func (r *Recorder) ChoosesTopic(topic string) bool {
	return r.choosesSome && r.opt.History.Chooses("", topic)
}

// Tracing reports whether a trace is running.
func (r *Recorder) Tracing() bool { return r.opt.Trace.Active() }

// Sampling reports whether spans are made.
func (r *Recorder) Sampling() bool { return r.opt.Trace.Follower() != nil }

// Trace gives the running traces an event that neither the history nor spans have.
func (r *Recorder) Trace(e *trace.Event, from Source) {
	if r.Tracing() {
		r.emit(from.Describe(e))
	}
}

func (r *Recorder) emit(e *trace.Event) { r.opt.Trace.Emit(r.opt.Clock.Now(), e) }

// eventOf returns an event if a trace is running or the message is sampled, and otherwise nil.
func (r *Recorder) eventOf(op trace.Op, q Queue, head *msghead.Head, body []byte) *trace.Event {
	var sampled *trace.Sampled
	if f := r.opt.Trace.Follower(); f != nil {
		if context, ok := f.ContextOf(q.Name, head.MD, head.Props, body); ok {
			sampled = &trace.Sampled{Context: context, Setting: SpanSetting(q.Def), Arrived: time.Unix(0, head.PutNanos),
				Began: r.opt.Clock.Now(), Backouts: int(head.MD.BackoutCount),
				Dynamic: q.Def != nil && strings.HasSuffix(q.Def.Get("DEFTYPE"), "DYN")}
		}
	}
	if sampled == nil && !r.Tracing() {
		return nil
	}
	e := trace.OfMessage(op, q.Name, &head.MD, body)
	e.Sampled = sampled
	return e
}

// SpanSetting returns the OTELTRAC of a queue. def is nil once the queue has been deleted.
func SpanSetting(def *objdef.Def) string {
	if def == nil {
		return ""
	}
	return def.Get("OTELTRAC")
}

func alwaysKept(md *mqi.MD) bool {
	return md.Persistence == mqi.MQPER_PERSISTENT || md.Format == mqi.MQFMT_DEAD_LETTER_HEADER
}

func (r *Recorder) mayKeep(md *mqi.MD) bool { return r.choosesSome || alwaysKept(md) }

// keeps reports whether the history records an event of a message. The queue or the topic may be blank.
func (r *Recorder) keeps(md *mqi.MD, queue, topic string) bool {
	return r.opt.History != nil && (alwaysKept(md) || r.choosesSome && r.opt.History.Chooses(queue, topic))
}

// enter adds an entry to the history, which must be on.
func (r *Recorder) enter(now time.Time, outcome history.Outcome, n *history.Note) {
	r.quota.Record(r.opt.History, now, outcome, n)
}

// enterNow is enter for an event that has taken effect at the time of its note.
func (r *Recorder) enterNow(n *history.Note) { r.enter(time.UnixMicro(n.Time), history.Committed, n) }
