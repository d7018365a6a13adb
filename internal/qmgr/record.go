package qmgr

import (
	"cmp"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/qmgr/observe"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// What the core reports to its observe.Recorder about puts, gets and publications. record_reasons.go has the refusals and exclusions,
// and record_source.go says who has caused an event. A new way to put, get, expire or discard joins TestEveryWayIsRecorded.

// described returns the queue for the recorder. q may be nil.
func (q *Queue) described() observe.Queue {
	if q == nil {
		return observe.Queue{}
	}
	return observe.Queue{Name: q.obj.Name, Def: q.obj.Def()}
}

// recordLastPut gives a record to the put that has just been added to the unit.
func (u *uow) recordLastPut(head *msghead.Head, body []byte, now time.Time) {
	p := &u.puts[len(u.puts)-1]
	if r := p.q.m.recorder; r.Wants(&head.MD) {
		p.record = r.Put(p.q.described(), head, body, now)
	}
}

// describePuts adds a source to the records of puts.
func describePuts(puts []putRef, from observe.Source) {
	for i := range puts {
		puts[i].record.Describe(from)
	}
}

// describeStaged adds the call's source to the puts that it has staged. The history keeps an operator's message whatever it is.
func (p *putting) describeStaged(puts []putRef) {
	for i := range puts {
		put := &puts[i]
		if p.c.byOperator && put.q == p.to.queue {
			put.record = p.c.m.recorder.Keep(put.record, put.q.described(), p.head, p.body)
		}
		if !put.record.IsZero() {
			put.record.Describe(p.h.source(p.c))
		}
	}
}

// describeCopy adds a subscription to the puts that its copy has caused. The history keeps the first of them if it chooses the topic.
func (c *copier) describeCopy(p *publication, s *pubsub.Sub, puts []putRef) {
	if r := c.m.recorder; len(puts) > 0 && c.dry == nil && r.ChoosesTopic(p.topic) {
		puts[0].record = r.Keep(puts[0].record, puts[0].q.described(), c.head, p.body)
	}
	describePuts(puts, c.source(p, s))
}

// recordPublication reports a publication that is for n subscriptions and queue managers, and the local subscriptions that are not among
// its recipients. streamed says that it is a streaming copy.
func (c *copier) recordPublication(p *publication, n int, recipients []*pubsub.Sub, streamed bool) {
	r := p.m.recorder
	if c.dry == nil && !r.Wants(&p.head.MD) {
		return
	}
	began := p.head.PutNanos // before any copy was made
	if p.arrival != nil {
		began = p.arrival.nanos
	}
	published := observe.Publication{Recipients: n, Began: time.Unix(0, began),
		From: observe.Source{Caller: c.publisher.caller(), Topic: p.topic}, Streamed: streamed}
	switch {
	case c.dry != nil && !streamed:
		c.dry.Events = append(c.dry.Events, *published.Event(&p.head.MD, p.body))
	case c.dry != nil:
	case c.u == nil: // its copies are gathered
		r.Done(r.Published(&published, p.head, p.body))
	default:
		c.u.addNote(r.Published(&published, p.head, p.body))
	}
	c.traceExclusions(p, recipients)
}

// record returns the record of the get.
func (g *getting) record() observe.Record {
	r := g.c.m.recorder
	if !r.Wants(&g.msg.head.MD) && !g.c.byOperator {
		return observe.Record{}
	}
	return r.Get(g.q.described(), g.msg.head, g.msg.body, g.h.source(g.c))
}

// recordBrowse reports the get if it has browsed a message.
func (g *getting) recordBrowse() {
	if r := g.c.m.recorder; g.browse && g.fits && r.Tracing() {
		r.Browsed(g.q.described(), g.msg.head, g.msg.body, g.h.source(g.c))
	}
}

// record reports the put and the get of a message that bypasses its queue.
func (h *handoff) record(from observe.Source) {
	if r, g := h.q.m.recorder, &h.getter.g; r.Wants(&g.msg.head.MD) {
		r.HandedOff(h.q.described(), g.msg.head, g.msg.body, from, g.h.source(g.c))
	}
}

// recordInWork reports that a call has added a record to the connection's unit of work.
func (c *Conn) recordInWork(rec observe.Record) {
	if !rec.IsZero() {
		c.m.recorder.InUnit(rec, c.work.num, c.caller())
	}
}

// addNote keeps an event that belongs to none of the unit's puts and gets, so that the history learns its outcome.
func (e *effects) addNote(rec observe.Record) {
	if note := rec.WithoutOutcomeLine(); !note.IsZero() {
		e.notes = append(e.notes, note)
	}
}

// recordAt returns the records of the gets, the notes and the puts, in that order.
func (e *effects) recordAt(i int) observe.Record {
	if i < len(e.gets) {
		return e.gets[i].record
	}
	if i -= len(e.gets); i < len(e.notes) {
		return e.notes[i]
	}
	return e.puts[i-len(e.notes)].record
}

// recordCount returns the range of recordAt, or 0 if all the records are zero.
func (e *effects) recordCount() int {
	n := len(e.gets) + len(e.notes) + len(e.puts)
	for i := range n {
		if !e.recordAt(i).IsZero() {
			return n
		}
	}
	return 0
}

// recordCommit reports the commit of the effects, and their discards. Call it before their puts become visible.
func (e *effects) recordCommit(m *Manager) {
	if n := e.recordCount(); n > 0 || len(e.discards) > 0 {
		m.recorder.Committed(observe.Unit{Len: n, At: e.recordAt}, e.discards)
	}
}

// recordBackout reports that the effects have been taken back.
func (e *effects) recordBackout(m *Manager) {
	m.recorder.BackedOut(observe.Unit{Len: e.recordCount(), At: e.recordAt})
}

const maxInspected = 64 << 10 // the longest message that is read only to learn its identifiers

// unread describes a message that no call has read to the recorder. The history reads it only if it is short and private, and mayRead
// agrees.
func (q *Queue) unread(slot uint32, mayRead func(index.Entry) bool) observe.Queued {
	var e index.Entry
	q.under(func() { e = q.msgs.At(slot) })
	return observe.Queued{Queue: q.described(), Size: e.Size, MsgHash: e.MsgHash, CorrelHash: e.CorrelHash,
		Persistent: e.Logged(), IsCheap: q.shared == nil && e.Size <= maxInspected && mayRead(e),
		Read: func() (head *msghead.Head, body []byte) {
			q.inspect(slot, e.Seq, func(h *msghead.Head, b []byte) { head, body = h, b })
			return head, body
		}}
}

func anyEntry(index.Entry) bool { return true }

// recordExpiries gives records to the gets that remove expired messages. A get may be waiting for that, so the history reads only
// persistent messages that are in memory.
func (q *Queue) recordExpiries(gets []getRef) {
	inMemory := func(e index.Entry) bool { return e.Logged() && q.m.opt.Store.InMemory(q.qid, e.Seq) }
	for i := range gets {
		gets[i].record = q.m.recorder.Expired(q.unread(gets[i].slot, inMemory))
	}
}

// recordCleared gives records to the gets of CLEAR QLOCAL while a trace is running, because it has to read their messages.
func (q *Queue) recordCleared(gets []getRef, by changelog.Actor) {
	for i := 0; i < len(gets) && q.m.recorder.Tracing(); i++ {
		gets[i].record = q.m.recorder.Cleared(q.unread(gets[i].slot, anyEntry), partyOf(by))
	}
}

func partyOf(by changelog.Actor) trace.Party {
	return trace.Party{Application: cmp.Or(by.Application, by.Origin), User: by.User, Address: by.Address, PID: by.PID}
}

// byReset is who clears the messages that Reset discards.
var byReset = changelog.Actor{Origin: "reset"}

// recordClear reports how many messages a CLEAR QLOCAL or a reset has removed from the queue. whole is as for witness.
func (q *Queue) recordClear(by changelog.Actor, count int, whole bool) {
	if count > 0 {
		q.m.recorder.QueueCleared(q.obj.Name, count, q.witness(whole), partyOf(by))
	}
}

// witness returns the Witness for a removal from the queue. whole says that the removal has not ended early.
func (q *Queue) witness(whole bool) history.Witness {
	if !whole || q.shared != nil {
		return history.NoGets
	}
	return q.m.recorder.WitnessOf(q.obj.Name)
}

// recordRecovered gives records to the prepared work that a start has found.
func recordRecovered(r *observe.Recorder, branches []branch) {
	for _, b := range branches {
		if !b.recovered || b.prepared == nil {
			continue
		}
		for i, p := range b.prepared.puts {
			b.prepared.puts[i].record = r.Prepared(history.Put, p.q.unread(p.slot, anyEntry))
		}
		for i, g := range b.prepared.gets {
			b.prepared.gets[i].record = r.Prepared(history.Get, g.q.unread(g.slot, anyEntry))
		}
	}
}

// recordNewTopics reports the topics that an open has created. MQPUT1 has the line of its publication.
func (c *Conn) recordNewTopics(op, topic string, n int) {
	if r := c.m.recorder; n > 0 && op == "MQOPEN" && r.Tracing() {
		r.Trace(&trace.Event{Op: trace.Open, Topic: topic, Created: n}, observe.Source{Caller: c.caller()})
	}
}

// recordSubscription reports a new subscription and the topics that it has created. c is nil unless it comes from MQSUB.
func (subs *Subscriptions) recordSubscription(c *Conn, s *pubsub.Sub) {
	if r := subs.m.recorder; r.Tracing() {
		r.Trace(&trace.Event{Op: trace.Subscribe, Created: s.Created()},
			observe.Source{Caller: c.caller(), Topic: s.Topic, Subscription: shownName(s)})
	}
}
