package qmgr

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// What the core reports to package history, from the places where it reports to the trace. A put or get that is to be recorded
// carries a history.Note, which becomes an entry when its unit of work ends. A trace.Event would cost several times as much.

const maxInspected = 64 << 10 // the longest message that is read only to learn its identifiers

// mayKeep reports whether the history might record a message. By default it is false for an ordinary nonpersistent message, which then
// costs no further test.
func (t *tracer) mayKeep(md *mqi.MD) bool {
	return md.Persistence == mqi.MQPER_PERSISTENT || t.choosesSome || md.Format == mqi.MQFMT_DEAD_LETTER_HEADER
}

// keeps reports whether the history records an event of a message. The queue or the topic may be blank.
func (t *tracer) keeps(md *mqi.MD, queue, topic string) bool {
	return t.history != nil &&
		(md.Persistence == mqi.MQPER_PERSISTENT || md.Format == mqi.MQFMT_DEAD_LETTER_HEADER || t.history.Chooses(queue, topic))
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

// historyParty may be called by any goroutine.
func (c *Conn) historyParty() *history.Party {
	if p := c.noted.Load(); p != nil {
		return p
	}
	c.noted.CompareAndSwap(nil, history.NewParty(c.opt.ApplName, c.who.User, c.opt.Channel))
	return c.noted.Load()
}

// ActAsOperator makes the history record all further puts and gets of the connection, the gets as the given action.
// It must be called between units of work.
func (c *Conn) ActAsOperator(action history.Op) {
	c.onlyMoves = true
	if c.m.tracer.history != nil {
		p := *c.historyParty()
		p.Action, c.byOperator = action, true
		c.noted.Store(&p)
	}
}

// Cause is the period in which a connection puts for one message. The zero value does nothing.
type Cause struct {
	conn  *Conn
	outer *history.Party
}

// CausedBy tells the history for which message the connection makes its puts, until End is called.
func (c *Conn) CausedBy(msgID mqi.ID) Cause {
	if c.m.tracer.history == nil {
		return Cause{}
	}
	outer := c.historyParty()
	p := *outer
	p.Cause = msgID
	c.noted.Store(&p)
	return Cause{c, outer}
}

// End restores the cause that the connection had before.
func (c Cause) End() {
	if c.conn != nil {
		c.conn.noted.Store(c.outer)
	}
}

func (u *uow) notePut(p *putRef, md *mqi.MD, body []byte, now time.Time) {
	p.noted, u.noted = newNote(history.Put, p.q.obj.Name, md, body, now), u.noted+1
}

// noteOperatorsPut gives a note to a put that would otherwise have none.
func (p *putting) noteOperatorsPut() {
	u := p.unit
	for i := int(u.summedPuts); i < len(u.puts); i++ {
		if put := &u.puts[i]; put.noted == nil && put.q == p.to.queue {
			u.notePut(put, &p.head.MD, p.body, p.c.m.opt.Clock.Now())
		}
	}
}

// noteChosenCopy gives a note to the copy of a nonpersistent publication if its topic is chosen. first is the place of its put.
func (c *copier) noteChosenCopy(p *publication, first int) {
	t := &c.m.tracer
	if t.choosesSome && c.dry == nil && first < len(c.u.puts) && c.u.puts[first].noted == nil && t.history.Chooses("", p.topic) {
		c.u.notePut(&c.u.puts[first], &c.head.MD, p.body, t.clock.Now())
	}
}

// noteInWork says that a call of the connection's unit of work has made the note. n may be nil.
func (c *Conn) noteInWork(n *history.Note) {
	if n != nil {
		n.InUnit, n.Party = true, cmp.Or(n.Party, c.historyParty())
	}
}

// describeNote adds the source to a note.
func (s traceSource) describeNote(n *history.Note) *history.Note {
	if s.conn != nil && n.Party == nil {
		n.Party = s.conn.historyParty()
	}
	n.Topic = cmp.Or(n.Topic, s.topic)
	if n.Subscription == "" && s.subscription != "" {
		n.Subscription = ShownSub(s.subscription)
	}
	if s.opened != "" && s.opened != n.Queue && s.opened != n.Topic && n.Subscription == "" {
		n.Details().Opened = s.opened
	}
	return n
}

// note returns the note of the get, or nil if it needs none.
func (g *getting) note() *history.Note {
	if !g.c.m.tracer.mayKeep(&g.msg.head.MD) && !g.c.byOperator {
		return nil
	}
	return g.noteIfKept("")
}

func (g *getting) noteIfKept(topic string) *history.Note {
	c, md := g.c, &g.msg.head.MD
	if !c.byOperator && !c.m.tracer.keeps(md, g.q.obj.Name, topic) {
		return nil
	}
	n := newNote(cmp.Or(c.historyParty().Action, history.Get), g.q.obj.Name, md, g.msg.body, c.m.opt.Clock.Now())
	return traceSource{conn: c, opened: g.h.name}.describeNote(n)
}

// noteHandoff records the put and the get of a message that bypasses its queue.
func (h *handoff) noteHandoff(from traceSource) {
	t, g := &h.q.m.tracer, &h.getter.g
	head := g.msg.head
	if !t.keeps(&head.MD, h.q.obj.Name, from.topic) {
		return
	}
	now := t.clock.Now()
	t.record(now, history.Committed, from.describeNote(newNote(history.Put, h.q.obj.Name, &head.MD, g.msg.body, now)))
	t.recordNow(g.noteIfKept(from.topic))
}

// record adds an entry to the history, which must be on.
func (t *tracer) record(now time.Time, outcome history.Outcome, n *history.Note) {
	t.quota.Record(t.history, now, outcome, n)
}

// recordNow records an event that has taken effect. n may be nil.
func (t *tracer) recordNow(n *history.Note) {
	if n != nil {
		t.record(time.UnixMicro(n.Time), history.Committed, n)
	}
}

// addNote keeps an event that belongs to no put or get until the unit ends. n may be nil.
func (u *uow) addNote(n *history.Note) {
	if n != nil {
		u.notes, u.noted = append(u.notes, n), u.noted+1
	}
}

// notePublication notes a publication that is for n subscriptions and queue managers.
func (c *copier) notePublication(p *publication, n int) {
	t := &p.m.tracer
	if c.dry != nil || !t.keeps(&p.head.MD, "", p.topic) {
		return
	}
	began := p.head.PutNanos // before any copy was made
	if p.arrival != nil {
		began = p.arrival.nanos
	}
	note := newNote(history.Publish, "", &p.head.MD, p.body, time.Unix(0, began))
	traceSource{conn: c.publisher, topic: p.topic}.describeNote(note).Details().Count = n
	if c.u == nil { // its copies are gathered
		t.record(t.clock.Now(), history.Committed, note)
		return
	}
	c.u.addNote(note)
}

// noteRefusedCopy records a refusal at once, as the trace does.
func (t *tracer) noteRefusedCopy(e *trace.Event, md *mqi.MD) {
	if !t.keeps(md, e.Queue, e.Topic) {
		return
	}
	t.recordNow(&history.Note{Op: history.Refuse, MsgID: md.MsgID, CorrelID: md.CorrelID, Queue: e.Queue, Topic: e.Topic,
		Subscription: e.Subscription, Time: t.clock.Now().UnixMicro(), Persistent: md.Persistence == mqi.MQPER_PERSISTENT,
		Detail: &history.Detail{Opened: e.Opened, Destination: e.Destination, DestinationQMgr: e.DestinationQMgr, Reason: e.Reason}})
}

// recordOutcome records the notes of effects whose unit has ended. A call outside syncpoint that has failed leaves no entry.
func (t *tracer) recordOutcome(outcome history.Outcome, e *effects) {
	if t.history == nil {
		return
	}
	now := t.clock.Now()
	record := func(n *history.Note) {
		if n != nil && (n.InUnit || outcome == history.Committed) {
			t.record(now, outcome, n)
		}
	}
	for i := range e.gets {
		record(e.gets[i].noted)
	}
	for _, n := range e.notes {
		record(n)
	}
	for i := range e.puts {
		record(e.puts[i].noted)
	}
}

// noteDirect records the gets of puts that another member of the group has taken directly, because that member makes none.
func (t *tracer) noteDirect(puts []putRef) {
	for _, p := range puts {
		if p.noted != nil {
			got := *p.noted
			got.Op, got.InUnit, got.Party = history.Get, false, directDelivery
			t.record(t.clock.Now(), history.Committed, &got)
		}
	}
}

var directDelivery = history.NewParty("direct delivery", "", "")

// noteOfQueued returns a note for a message that nobody has read. If mayRead is false, it has only the hashes of the identifiers.
func (q *Queue) noteOfQueued(op history.Op, slot uint32, mayRead func(index.Entry) bool) *history.Note {
	var e index.Entry
	q.under(func() { e = q.msgs.At(slot) })
	now := q.m.opt.Clock.Now()
	var n *history.Note
	if q.shared == nil && e.Size <= maxInspected && mayRead(e) {
		q.inspect(slot, e.Seq, func(head *msghead.Head, body []byte) { n = newNote(op, q.obj.Name, &head.MD, body, now) })
	}
	if n == nil {
		n = &history.Note{Op: op, Queue: q.obj.Name, Bytes: e.Size, Persistent: e.Logged(), Time: now.UnixMicro(), Hashed: true}
		binary.LittleEndian.PutUint32(n.MsgID[:], e.MsgHash)
		binary.LittleEndian.PutUint32(n.CorrelID[:], e.CorrelHash)
	}
	return n
}

// noteExpiries gives notes to the gets of a unit that removes expired messages. A get may be waiting for it, so it reads only
// persistent messages that are in memory.
func (q *Queue) noteExpiries(u *uow) {
	if q.m.tracer.history == nil {
		return
	}
	inMemory := func(e index.Entry) bool { return e.Logged() && q.m.opt.Store.InMemory(q.qid, e.Seq) }
	for i := range u.gets {
		u.gets[i].noted, u.noted = q.noteOfQueued(history.Expire, u.gets[i].slot, inMemory), u.noted+1
	}
}

// identify completes the note of a get, if it has one, when its message has been read after all.
func (g *getRef) identify(md *mqi.MD, body []byte) {
	if n := g.noted; n != nil && n.Hashed {
		g.noted = newNote(n.Op, n.Queue, md, body, time.UnixMicro(n.Time))
	}
}

// noteRecovered gives notes to prepared work that a start has found.
func (t *tracer) noteRecovered(branches []branch) {
	for _, b := range branches {
		if t.history != nil && b.recovered && b.prepared != nil {
			notePrepared(b.prepared)
		}
	}
}

func notePrepared(e *effects) {
	note := func(op history.Op, q *Queue, slot uint32) *history.Note {
		n := q.noteOfQueued(op, slot, func(index.Entry) bool { return true })
		n.InUnit, e.noted = true, e.noted+1
		return n
	}
	for i, p := range e.puts {
		e.puts[i].noted = note(history.Put, p.q, p.slot)
	}
	for i, g := range e.gets {
		e.gets[i].noted = note(history.Get, g.q, g.slot)
	}
}

// byReset is who clears the messages that Reset discards.
var byReset = changelog.Actor{Origin: "reset"}

// witness returns the Witness for a removal from the queue. whole says that the removal has not ended early.
func (q *Queue) witness(whole bool) history.Witness {
	if h := q.m.tracer.history; h != nil && whole && q.shared == nil {
		return h.WitnessOf(q.obj.Name)
	}
	return history.NoGets
}

// noteClear records what a CLEAR QLOCAL or a reset has removed from the queue as one entry.
func (q *Queue) noteClear(by changelog.Actor, count int, whole bool) {
	if t := &q.m.tracer; t.history != nil && count > 0 {
		t.recordNow(&history.Note{Op: history.Clear, Queue: q.obj.Name, Time: t.clock.Now().UnixMicro(), Bytes: uint32(q.witness(whole)),
			Detail: &history.Detail{Count: count}, Party: history.NewParty(cmp.Or(by.Application, by.Origin), by.User, "")})
	}
}

// flowDiscards are the reasons whose object is a flow.
var flowDiscards = []discard.Reason{discard.FlowFailed, discard.FlowClientGone, discard.FlowNoOutput, discard.FlowUnwired,
	discard.FlowResolved, discard.FlowRequestLate}

// noteDiscard records discarded messages that have no entry of their own.
func (t *tracer) noteDiscard(d *discard.Event, witness history.Witness) {
	if d.Reason == discard.NoSubscriber || t.history == nil || d.Count == 0 || d.Reason == discard.Expired || d.Reason == discard.Cleared {
		return
	}
	n := history.Note{Op: history.Discard, MsgID: d.MsgID, CorrelID: d.CorrelID, Time: t.clock.Now().UnixMicro(),
		Bytes: uint32(witness), Persistent: d.Persistent, Detail: &history.Detail{Reason: d.Reason.String(), Count: d.Count}}
	switch { // only a queue's name may be in n.Queue, because that decides who sees the entry
	case d.Reason == discard.SubscriberUnavailable, d.OfTopic:
		n.Topic = d.Object
	case slices.Contains(flowDiscards, d.Reason):
		n.Party = history.NewParty(d.Object, "", "")
	case d.Reason == discard.FastInTransit, d.Reason == discard.FastUndeliverable,
		d.Reason == discard.RepositoryMessage && !slices.Contains(controlQueues, d.Object):
		n.Party = history.NewParty("", "", d.Object)
	default:
		n.Queue = d.Object
	}
	t.recordNow(&n)
}

// DiscardOf returns the event for one discarded message.
func DiscardOf(reason discard.Reason, object string, md *mqi.MD) discard.Event {
	return discard.Event{Reason: reason, Count: 1, Object: object, MsgID: md.MsgID, CorrelID: md.CorrelID,
		Persistent: md.Persistence == mqi.MQPER_PERSISTENT}
}

// sampleHigh returns the highest depth that a put has caused in the history's current interval.
func (q *Queue) sampleHigh(endInterval bool) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	highest := q.watch.sampleHigh
	if endInterval && highest > 0 { // queues that were never used share their state
		q.watch.sampleHigh = 0
	}
	return highest
}

// HistorySource returns what the history samples.
func HistorySource(m *Manager) history.Source {
	eachQueue := func(visit func(*Queue)) {
		for _, o := range m.catalog.AppendMatching(nil, ClassQueue, "") {
			if q := o.Queue; q != nil && q.cfg.Load().deftype != "TEMPDYN" {
				visit(q)
			}
		}
	}
	return history.Source{
		Topics: func() int {
			topics, _ := m.TreeCounts()
			return topics
		},
		EachQueue: func(endInterval bool, visit func(history.Activity)) {
			eachQueue(func(q *Queue) {
				a, highest := q.activity(), q.sampleHigh(endInterval)
				visit(history.Activity{Queue: a.Name, Depth: uint64(a.Depth), Puts: a.Puts, Gets: a.Gets, Highest: uint64(highest)})
			})
		},
		EachUncommitted: func(visit func(string, int)) {
			eachQueue(func(q *Queue) {
				count := 0
				q.under(func() { count = q.msgs.Uncommitted() })
				if count > 0 {
					visit(q.obj.Name, count)
				}
			})
		},
	}
}
