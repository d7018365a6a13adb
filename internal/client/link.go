package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

const (
	// level is the protocol level that is offered: the last at which a password is not hidden by an algorithm that is not
	// public.
	level = 12
	// MaxMessage is the most that a channel can carry.
	MaxMessage = 100 << 20
	// Room is what descriptors and options may add to a message.
	Room = 64 << 10
	// defaultHeartbeat is offered when the program has no wish, and replaced by the channel's.
	defaultHeartbeat = 1
	conversation     = 1
	ccsidUTF8        = 1208
)

// Codec is that of what we write, and of what servers answer.
var Codec = func() wire.Codec {
	text, _ := wire.NewText(ccsidUTF8, nil)
	return wire.Codec{Order: wire.Little, Text: text}
}()

// Link is the socket below a connection, with one conversation on it. Whoever waits for something reads (read.go); a
// goroutine of the link reads while nobody does (watch.go).
type Link struct {
	nc     net.Conn
	shared bool
	// PlainGets asks for no shared conversations and no read-ahead, for a server that has refused MULTIPLEX_SYNCGET.
	PlainGets bool
	size      int // of a segment
	MaxMsg    int
	beat      time.Duration

	out  writer
	form form // with the writer's lock
	in   reader
	role role
	Req  uint32 // request number of the last call; with the connection's token

	names struct { // of what was reached; set before anybody but Connect has the link
		qmgr    string
		qmid    string
		channel string
		id      mqi.ID
	}

	Receiver Receiver

	atEnd     func(error)
	quiescing chan struct{}
	quiesce   sync.Once
	ended     chan struct{}
	once      sync.Once
	err       error          // set before ended is closed
	running   sync.WaitGroup // its goroutines
}

// Receiver takes what the server sends without a call. The link's current reader calls it.
type Receiver interface {
	// Message takes one segment of an ASYNC_MESSAGE. An error ends the link.
	Message(*Segment) error
	Notify(*wire.Notify)
}

// NewLink wraps a socket before its handshake.
func NewLink(nc net.Conn, r Receiver) *Link {
	l := &Link{nc: nc, size: wire.DefaultTransmission, Receiver: r, atEnd: func(error) {}}
	l.quiescing, l.ended = make(chan struct{}), make(chan struct{})
	l.in.init()
	l.out.init()
	l.role.init()
	return l
}

// Header is that of a segment that we send.
func (l *Link) Header(t wire.Type, req uint32) wire.Header {
	h := wire.Header{Magic: wire.TSH, Order: wire.Little, Encoding: wire.EncodingLittle, CCSID: ccsidUTF8, Type: t, Req: req}
	if !l.shared {
		return h
	}
	h.Magic, h.Conv = wire.TSHM, conversation
	if t == wire.SocketAction || t == wire.Heartbeat {
		h.Magic = wire.TSHC
	}
	return h
}

// start begins to watch.
func (l *Link) start() { l.running.Go(l.watch) }

// goodbye ends the conversation and the channel.
func (l *Link) goodbye() error {
	if l.shared {
		h := l.Header(wire.SocketAction, 0)
		h.Flags = wire.FlagClose
		return l.SendH(h, wire.API{}, &wire.Socket{Conv: conversation, Action: wire.EndConv})
	}
	h := l.Header(wire.StatusData, 0)
	h.Flags = wire.FlagClose
	return l.SendH(h, wire.API{}, &wire.Status{None: true})
}

// close ends the connection; the first cause stays.
func (l *Link) close(err error) {
	l.once.Do(func() {
		l.err = err
		l.nc.Close()
		close(l.ended)
		l.in.unfollow()
		l.atEnd(err)
	})
}

// wait returns when the goroutines of a link that has been closed have ended. They never call it.
func (l *Link) wait() {
	l.out.mu.Lock()
	l.out.flusher = true // none begins any more
	l.out.mu.Unlock()
	l.running.Wait()
}

// cause is why the connection has ended.
func (l *Link) cause() error { return l.err }

// Why prefers the cause of the end to what a write said.
func (l *Link) Why(err error) error {
	l.close(err)
	return l.err
}

// explain makes the error of a verb during which the connection ended.
func (l *Link) explain(op, object string, ctx context.Context, err error) error {
	var r *refused
	switch {
	case errors.As(err, &r):
		return Fail(op, object, r.reason, err)
	case ctx.Err() != nil:
		return Fail(op, object, ConnectionBroken, context.Cause(ctx))
	case op == "MQCONN" && refusedByTLS(err):
		return Fail(op, object, SSLInitialization, err)
	case errors.Is(err, io.EOF):
		err = io.ErrUnexpectedEOF
	}
	var bad *wire.Error
	if errors.As(err, &bad) {
		err = fmt.Errorf("the data received is not the MQ client protocol: %w", err)
	}
	return Fail(op, object, ConnectionBroken, err)
}

// refusedByTLS reports whether the server has ended the connection by an alert. In TLS 1.3 the handshake is over for a client before
// the server has looked at its certificate.
func refusedByTLS(err error) bool {
	var o *net.OpError
	return errors.As(err, &o) && o.Op == "remote error"
}

// Alive reports whether the link has not ended.
func (l *Link) Alive() bool {
	select {
	case <-l.ended:
		return false
	default:
		return true
	}
}
