package observe

import (
	"encoding/binary"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Queued is a message that no call has read, as its queue's index describes it.
type Queued struct {
	Queue                     Queue
	Size, MsgHash, CorrelHash uint32
	Persistent                bool
	// Read returns the message. head is nil if it cannot be read.
	Read func() (head *msghead.Head, body []byte)
	// IsCheap says that the history may call Read. Otherwise it gets only the hashes of the identifiers.
	IsCheap bool
}

// Expired returns the record of a message's expiry.
func (r *Recorder) Expired(q Queued) (rec Record) {
	if f := r.opt.Trace.Follower(); r.Tracing() || f != nil && f.Wants(SpanSetting(q.Queue.Def)) {
		rec.event = r.eventOfQueued(trace.Expire, q)
	}
	rec.note = r.noteOfQueued(history.Expire, q)
	return rec
}

// Cleared returns the record of a message that CLEAR QLOCAL removes. Only a trace shows each; the history has QueueCleared.
func (r *Recorder) Cleared(q Queued, by trace.Party) Record {
	e := r.eventOfQueued(trace.Clear, q)
	if e != nil {
		e.Party = by
	}
	return Record{event: e}
}

// Prepared returns the record of a put or get in prepared work that a start has found. Only the history is told of its outcome.
func (r *Recorder) Prepared(op history.Op, q Queued) Record {
	n := r.noteOfQueued(op, q)
	if n != nil {
		n.InUnit = true
	}
	return Record{note: n}
}

func (r *Recorder) eventOfQueued(op trace.Op, q Queued) *trace.Event {
	head, body := q.Read()
	if head == nil {
		return &trace.Event{Op: op, Queue: q.Queue.Name}
	}
	return r.eventOf(op, q.Queue, head, body)
}

// noteOfQueued returns nil if the history is off.
func (r *Recorder) noteOfQueued(op history.Op, q Queued) *history.Note {
	if r.opt.History == nil {
		return nil
	}
	now := r.opt.Clock.Now()
	if q.IsCheap {
		if head, body := q.Read(); head != nil {
			return newNote(op, q.Queue.Name, &head.MD, body, now)
		}
	}
	n := &history.Note{Op: op, Queue: q.Queue.Name, Bytes: q.Size, Persistent: q.Persistent, Time: now.UnixMicro(), Hashed: true}
	binary.LittleEndian.PutUint32(n.MsgID[:], q.MsgHash)
	binary.LittleEndian.PutUint32(n.CorrelID[:], q.CorrelHash)
	return n
}

// Identified returns the record of a Queued message with its identifiers, for a caller that has read the message after all.
func (rec Record) Identified(md *mqi.MD, body []byte) Record {
	if n := rec.note; n != nil && n.Hashed {
		rec.note = newNote(n.Op, n.Queue, md, body, time.UnixMicro(n.Time))
	}
	return rec
}
