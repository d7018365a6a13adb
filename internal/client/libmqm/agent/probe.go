package agent

import (
	"context"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// A consumer waits by asking for asynchronous delivery with mqi.GetProbe. The queue manager then sends an empty message when
// a get would succeed, or a notification when it would fail.

// Values of the notifications from which DISPLAY CONN and QSTATUS take ASTATE.
const hasConsumer = 16

var connectionStates = map[consumption]int32{started: 2, suspended: 3}

// notify needs no result: a failure ends the link, which the next call finds.
func (c *connection) notify(hobj int32, code wire.Note, value int32) {
	_ = c.send(wire.Notification, 0, &wire.Notify{Hobj: hobj, Code: code, Value: value})
}

// announceState tells the queue manager, which serves probes only while the connection is started.
func (c *connection) announceState() { c.notify(0, wire.NoteConnState, connectionStates[c.gate.state]) }

func (c *connection) announce(k *callback) {
	if k.announced != c.core.Link {
		k.announced = c.core.Link
		c.notify(k.get.object.Hobj, wire.NoteQState, hasConsumer)
	}
}

func (c *connection) sendProbe(k *callback, g *getting) {
	md, gmo := &g.md, &g.gmo
	probe := &wire.Request{Hobj: g.object.Hobj, Requested: 1, Options: gmo.Options | mqi.GetProbe, Flags: wire.ReqCallback | wire.ReqSelection,
		Sel: &wire.Selection{MDVersion: mqi.MQMD_VERSION_2, CCSID: utf8CCSID, Encoding: md.Encoding, Match: gmo.MatchOptions, MsgID: md.MsgId,
			CorrelID: md.CorrelId, GroupID: md.GroupId, SeqNumber: md.MsgSeqNumber, Offset: md.Offset, MsgToken: gmo.MsgToken}}
	if c.send(wire.RequestMsgs, 0, probe) == nil {
		k.probe = c.core.Link
	}
}

// awaitProbes waits until the queue manager sends something, the link or ctx ends, or a time that is not zero has come.
func (c *connection) awaitProbes(ctx context.Context, until time.Time) {
	ctx, wake := context.WithCancel(ctx)
	defer wake()
	if !c.bell().sleep(wake) {
		return
	}
	c.core.BeginRead()
	defer c.core.EndRead()
	if s, err := c.core.Await(ctx, until); err == nil {
		if err := c.core.Dispatch(&s); err != nil {
			_ = c.core.Why(err) // ends the link
		}
	}
}

func (c *connection) bell() *bell { return c.core.Receiver.(*bell) }

// bell records which probes of a link the queue manager has answered.
type bell struct {
	mu      sync.Mutex
	answers map[int32]int32 // a reason code for each of the queue manager's handles
	news    bool            // since the last call of sleep
	wake    func()          // the link's own goroutine may be the one that reads an answer
}

func newBell() client.Receiver { return &bell{answers: map[int32]int32{}, wake: func() {}} }

// Message implements client.Receiver.
func (b *bell) Message(s *client.Segment) error {
	_, body, err := s.Decode()
	if a, ok := body.(*wire.Async); ok && err == nil {
		b.ring(a.Hobj, a.Reason)
	}
	return err
}

// Notify implements client.Receiver.
func (b *bell) Notify(n *wire.Notify) {
	if n.Code == wire.NoteGetInhibited || n.Code == wire.NoteGetAllowed {
		b.ring(n.Hobj, n.Value)
	}
}

func (b *bell) ring(hobj, rc int32) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.answers[hobj], b.news = rc, true
	b.wake()
}

// sleep has the next answer call wake. It returns false if one has arrived that the caller may have missed.
func (b *bell) sleep(wake func()) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	quiet := !b.news
	b.wake, b.news = wake, false
	return quiet
}

func (b *bell) rung(hobj int32) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, ok := b.answers[hobj]
	return ok
}

// forget drops a handle's answer. The next get finds any error again, except that a queue manager is too old for probes.
func (b *bell) forget(hobj int32) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer delete(b.answers, hobj)
	if b.answers[hobj] == mqi.MQRC_OPTIONS_ERROR {
		return failure(mqi.MQRC_FUNCTION_NOT_SUPPORTED)
	}
	return nil
}
