package qmgr

import (
	"cmp"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// What the core reports to package trace. While a trace runs, each put and get of a unit of work carries an event. Under syncpoint
// the event is emitted at the end of the call, and again with the outcome. Otherwise it is emitted once, when the unit commits.

func (c *Conn) party() trace.Party {
	return trace.Party{Application: c.opt.ApplName, User: c.who.User, Channel: c.opt.Channel, Address: c.opt.ConnName, PID: c.opt.PID,
		Connection: hexOf(string(c.id[16:]))}
}

// traceSource is what a queue does not know about a message that it is given. Every field is optional.
type traceSource struct {
	conn                        *Conn
	opened, topic, subscription string
	res                         *resolved
}

func (h *handle) traceSource(c *Conn) traceSource {
	s := traceSource{conn: c, opened: h.name, res: h.res}
	if h.topic != nil {
		s.topic = h.topic.topic
	}
	return s
}

// objectName returns the name of a subscription's object, which an unnamed subscription has too.
func objectName(s *pubsub.Sub) string {
	if state, ok := s.Owner.(*subState); ok && state.obj != nil {
		return state.obj.Name
	}
	return s.Name
}

// describe adds the source to an event.
func (s traceSource) describe(e *trace.Event) *trace.Event {
	if s.conn != nil && e.Connection == "" {
		e.Party = s.conn.party()
	}
	e.Topic, e.Subscription = cmp.Or(e.Topic, s.topic), cmp.Or(e.Subscription, ShownSub(s.subscription))
	if s.opened != "" && s.opened != e.Queue && s.opened != e.Topic {
		e.Opened = s.opened
	}
	if e.Sampled != nil {
		s.describeSampled(e)
	}
	return e
}

func (s traceSource) describePuts(puts []putRef) {
	for _, p := range puts {
		if p.traced != nil {
			s.describe(p.traced)
		}
		if p.noted != nil {
			s.describeNote(p.noted)
		}
	}
}

// traceLastPut gives an event and a note to the put that has just been added to the unit.
func (u *uow) traceLastPut(head *msghead.Head, body []byte, now time.Time) {
	p := &u.puts[len(u.puts)-1]
	t := &p.q.m.tracer
	p.traced = t.ofMessage(trace.Put, p.q, head, body)
	if t.mayKeep(&head.MD) && t.keeps(&head.MD, p.q.obj.Name, "") {
		u.notePut(p, &head.MD, body, now)
	}
}

// traceEvent returns the event of the get, or nil if it needs none.
func (g *getting) traceEvent() *trace.Event {
	e := g.c.m.tracer.ofMessage(trace.Get, g.q, g.msg.head, g.msg.body)
	if e == nil {
		return nil
	}
	return g.h.traceSource(g.c).describe(e)
}

// traceBrowse reports the get if it has browsed a message.
func (g *getting) traceBrowse() {
	if !g.browse || !g.fits || !g.c.m.opt.Trace.Active() {
		return
	}
	if e := g.traceEvent(); e != nil {
		e.Op = trace.Browse
		g.c.m.tracer.emit(e)
	}
}

// traceInWork emits a put or get of the connection's unit of work, unless that has been done. e may be nil.
func (c *Conn) traceInWork(e *trace.Event) {
	if e != nil && e.Unit == 0 {
		e.Unit = c.work.num
		c.m.tracer.emit(traceSource{conn: c}.describe(e))
	}
}

// traceHandoff reports the put and the get of a message that bypasses its queue.
func (h *handoff) traceHandoff(from traceSource) {
	g := &h.getter.g
	if h.q.m.tracer.mayKeep(&g.msg.head.MD) {
		h.noteHandoff(from)
	}
	put := h.q.m.tracer.ofMessage(trace.Put, h.q, g.msg.head, g.msg.body)
	if put == nil {
		return
	}
	if put.Sampled != nil {
		put.Sampled.Began = put.Sampled.Arrived // its sync is over
	}
	h.q.m.tracer.emit(from.describe(put))
	if got := g.traceEvent(); got != nil {
		h.q.m.tracer.emit(got)
	}
}

// traceRemovals gives events to the messages that a unit removes without a getter. It has to read them.
func (q *Queue) traceRemovals(u *uow, op trace.Op, by trace.Party) {
	t := &q.m.tracer
	for i := 0; i < len(u.gets) && (t.hub.Active() || op == trace.Expire && t.follows(q)); i++ {
		g := &u.gets[i]
		g.traced = &trace.Event{Op: op, Queue: q.obj.Name}
		q.inspect(g.slot, g.seq, func(head *msghead.Head, body []byte) { g.traced = t.ofMessage(op, q, head, body) })
		if g.traced != nil {
			g.traced.Party = by
		}
	}
}

// traceNewTopics reports the topics that an open has created. MQPUT1 has the line of its publication.
func traceNewTopics(c *Conn, op, topic string, n int) {
	if n > 0 && op == "MQOPEN" && c.m.opt.Trace.Active() {
		c.m.tracer.emit(&trace.Event{Op: trace.Open, Topic: topic, Created: n, Party: c.party()})
	}
}

// traceSubscription reports a new subscription and the topics that it has created. c is nil unless it comes from MQSUB.
func (subs *Subscriptions) traceSubscription(c *Conn, s *pubsub.Sub) {
	if subs.m.opt.Trace.Active() {
		source := traceSource{conn: c, topic: s.Topic, subscription: objectName(s)}
		subs.m.tracer.emit(source.describe(&trace.Event{Op: trace.Subscribe, Created: s.Created()}))
	}
}
