package amqp

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
	"github.com/qmgrd/qmgrd/internal/store/spool"
	"github.com/qmgrd/qmgrd/internal/wire/amqp/codec"
)

// Limits of one connection.
const (
	maxFrameSize = 64 << 10
	maxSessions  = 256
	maxLinks     = 256

	defaultIdleTimeout = 60 * time.Second
)

// errClosedByPeer ends a connection normally.
var errClosedByPeer = portchannel.Quiet(errors.New("closed by the client"))

// conn is the portchannel.Client of one connection. Fields without a remark belong to the goroutine that reads.
type conn struct {
	*portchannel.Socket
	e *Engine

	// These are constant after the login.
	frameSize   int // of outgoing frames
	maxChannel  uint16
	maxMessage  int
	sole        bool   // it must be the only connection with its client id
	reportsSeen bool   // see consumer.abandoned
	origin      string // see originProperty

	in        codec.Reader
	opened    bool // the open frame has been sent
	mq        *qmgr.Conn
	puts      batch
	spoolTurn spool.Turn
	held      heldMemory // safe for concurrent use
	sessions  map[uint16]*session
	links     int

	transactions    map[string]*transaction // by id
	lastTransaction uint64
	retired         int // deliveries, in all transactions

	// mu guards out, and the flow control state of all sessions and consumers.
	mu  invariants.Mutex
	out output
}

func idleTimeout(d *objdef.Def) time.Duration {
	if d.Get("AMQPKA") == "AUTO" {
		return defaultIdleTimeout
	}
	return time.Duration(d.Int("AMQPKA")) * time.Millisecond
}

func (e *Engine) newConn(s *portchannel.Socket) portchannel.Client {
	c := &conn{Socket: s, e: e, in: codec.Reader{Source: s, MaxFrame: maxLoginFrameSize},
		sessions: map[uint16]*session{}, transactions: map[string]*transaction{}, out: output{waiters: map[signal]struct{}{}},
		frameSize: codec.MinFrameSize, maxMessage: int(s.Def.Int("MAXMSGL"))}
	if c.maxMessage == 0 {
		c.maxMessage = int(e.qm.QmgrDef().Int("MAXMSGL"))
	}
	c.Idle = idleTimeout(s.Def)
	c.held.init(&e.memory)
	return c
}

// Next implements portchannel.Client.
func (c *conn) Next() error {
	if !c.in.HasFrame() {
		c.commitPuts()
		c.locked(c.flush)
		c.awaitOutputSpace()
	}
	if c.Ctx.Err() != nil {
		return context.Cause(c.Ctx)
	}
	f, err := c.in.Next()
	switch {
	case err != nil:
		return err
	case f.Type != codec.FrameAMQP:
		return codec.Errorf(codec.FramingError, "frame type %d is not valid after the login", f.Type)
	case f.Channel >= maxSessions:
		return codec.Errorf(codec.FramingError, "channel %d exceeds the limit of %d sessions", f.Channel, maxSessions)
	case f.Body == nil:
		return nil
	}
	performative, err := codec.Decode(f.Body)
	if err != nil {
		return err
	}
	switch p := performative.(type) {
	case *codec.Open:
		return codec.Errorf(codec.IllegalState, "the connection is already open")
	case *codec.Close:
		return errClosedByPeer
	case *codec.Begin:
		return c.begin(f.Channel, p)
	}
	s := c.sessions[f.Channel]
	if s == nil {
		return codec.Errorf(codec.IllegalState, "channel %d has no session", f.Channel)
	}
	return s.handle(performative, f.Payload)
}

// Leave implements portchannel.Client.
func (c *conn) Leave() {
	c.commitPuts()
	how := ending{orderly: context.Cause(c.Ctx) == errClosedByPeer}
	for _, s := range c.sessions {
		s.stopLinks(how)
	}
}

// Farewell implements portchannel.Client.
func (c *conn) Farewell(cause error, _ bool) (written <-chan struct{}, drain func(io.Reader)) {
	report, isReport := errors.AsType[*codec.Error](cause)
	if !isReport && errors.Is(cause, os.ErrDeadlineExceeded) {
		report = codec.Errorf(codec.ResourceLimitExceeded, "the idle timeout has expired")
	}
	if cause != errClosedByPeer { // nothing follows the peer's close frame
		drain = c.awaitClose
	}
	return c.closeOutput(report), drain
}

// awaitClose also ends at a close frame, because a client may wait for the queue manager to close the socket.
func (c *conn) awaitClose(in io.Reader) {
	c.in.Source = in
	for c.opened {
		f, err := c.in.Next()
		if err != nil {
			break
		}
		if d, _ := f.Body.Described(); d == codec.DescClose {
			return
		}
	}
	portchannel.Drain(in)
}

// Explain implements portchannel.Client.
func (c *conn) Explain(why portchannel.Cause) error {
	if why == portchannel.Panicked {
		return codec.Errorf(codec.InternalError, "%s", why)
	}
	return codec.Errorf(codec.ConnectionForced, "%s", why)
}

// Violation implements portchannel.Client.
func (c *conn) Violation(cause error) string {
	if report, ok := errors.AsType[*codec.Error](cause); ok {
		return report.Error()
	}
	return ""
}

// connect makes a connection to the queue manager for the client. STOP CONN on it ends the AMQP connection.
func (c *conn) connect(reserve func(int) error) (*qmgr.Conn, error) {
	return c.e.qm.Connect(c.Ctx, c.User, qmgr.ConnectOptions{ApplName: c.ClientID, ApplType: mqi.MQAT_AMQP, Channel: c.Channel.Name,
		ConnName: c.Host, Caller: qmgr.CallerAMQPClient, Reserve: reserve, Broken: func() { c.Disconnect(portchannel.Administrator) }})
}

// disconnect ends a connection to the queue manager without committing anything.
func disconnect(mq *qmgr.Conn) {
	if mq.Backout(context.Background()) == nil {
		_ = mq.Disconnect(context.Background()) // it fails only if the connection has already ended
	}
}
