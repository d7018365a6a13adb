package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/qmgr/observe"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Who has caused an event, and under which name.

// recordedConn is a connection as an observe.Caller. It keeps those methods out of the interface of Conn.
type recordedConn Conn

func (c *recordedConn) TraceParty() trace.Party      { return (*Conn)(c).party() }
func (c *recordedConn) HistoryParty() *history.Party { return (*Conn)(c).historyParty() }
func (c *recordedConn) Partner() string              { return c.opt.Partner }
func (c *recordedConn) IsOperator() bool             { return c.byOperator }

// caller returns the connection for the recorder, or nil if c is nil.
func (c *Conn) caller() observe.Caller {
	if c == nil {
		return nil
	}
	return (*recordedConn)(c)
}

func (c *Conn) party() trace.Party {
	return trace.Party{Application: c.opt.ApplName, User: c.who.User, Channel: c.opt.Channel, Address: c.opt.ConnName, PID: c.opt.PID,
		Connection: hexOf(string(c.id[16:]))}
}

// historyParty returns the party that the connection's notes share. Any goroutine may call it.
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
	if c.m.opt.History != nil {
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
	if c.m.opt.History == nil {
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

// source returns the source of a call on the handle. c may be nil.
func (h *handle) source(c *Conn) observe.Source {
	s := observe.Source{Caller: c.caller(), Opened: h.name}
	if h.res != nil {
		s.Route = h.res
	}
	if h.topic != nil {
		s.Topic = h.topic.topic
	}
	return s
}

// source returns the source of a subscription's copy.
func (c *copier) source(p *publication, s *pubsub.Sub) observe.Source {
	return observe.Source{Caller: c.publisher.caller(), Topic: p.topic, Subscription: shownName(s)}
}

// objectName returns the name of a subscription's object, which an unnamed subscription has too.
func objectName(s *pubsub.Sub) string {
	if state, ok := s.Owner.(*subState); ok && state.obj != nil {
		return state.obj.Name
	}
	return s.Name
}

func shownName(s *pubsub.Sub) string { return ShownSub(objectName(s)) }

// SpanSetting implements observe.Route. The first alias or remote queue with an OTELTRAC of its own decides.
func (r *resolved) SpanSetting(queue string) string {
	if r.routing == nil && r.base != nil && r.base.Name != queue { // a report or a streaming copy
		return ""
	}
	for _, o := range r.path {
		if setting := observe.SpanSetting(o.Def()); o.Queue == nil && setting != "" && setting != "QMGR" {
			return setting
		}
	}
	return ""
}
