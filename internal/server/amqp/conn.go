package amqp

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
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
	// closeTimeout is how long a peer has to read the close frame and to close its end.
	closeTimeout = 2 * time.Second
)

// errClosedByPeer ends a connection normally.
var errClosedByPeer = errors.New("closed by the client")

// conn is one client connection. Fields without a remark belong to the goroutine that runs Serve.
type conn struct {
	e       *Engine
	ch      *portchannel.Channel
	def     *objdef.Def // as it was when the client connected
	nc      net.Conn
	host    string
	started time.Time
	idle    time.Duration // 0 for no timeout
	ctx     context.Context
	cancel  context.CancelCauseFunc

	// These are constant once loggedIn is set.
	clientID    string
	user        auth.Identity
	frameSize   int // of outgoing frames
	maxChannel  uint16
	maxMessage  int
	sole        bool   // it must be the only connection with its client id
	reportsSeen bool   // see consumer.abandoned
	origin      string // see originProperty
	loggedIn    atomic.Bool

	received, sent atomic.Int64

	input     portchannel.Input
	in        codec.Reader
	opened    bool     // the open frame has been sent
	releases  []func() // what the login has acquired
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

func newConn(e *Engine, ch *portchannel.Channel, d *objdef.Def, nc net.Conn) *conn {
	c := &conn{e: e, ch: ch, def: d, nc: nc, started: e.clock.Now(), idle: idleTimeout(d),
		sessions: map[uint16]*session{}, transactions: map[string]*transaction{}, out: output{waiters: map[signal]struct{}{}},
		frameSize: codec.MinFrameSize, maxMessage: int(d.Int("MAXMSGL"))}
	if c.maxMessage == 0 {
		c.maxMessage = int(e.qm.QmgrDef().Int("MAXMSGL"))
	}
	c.host, _, _ = net.SplitHostPort(nc.RemoteAddr().String())
	c.ctx, c.cancel = context.WithCancelCause(context.Background())
	c.input.Conn = nc
	c.in = codec.Reader{Source: c, MaxFrame: maxLoginFrameSize}
	return c
}

// Read reads from the socket until the login time or the idle timeout has passed, or the connection is aborted.
func (c *conn) Read(p []byte) (int, error) {
	deadline := c.started.Add(loginTimeout)
	if c.loggedIn.Load() {
		deadline = c.deadline(c.idle)
	}
	if err := c.nc.SetReadDeadline(deadline); err != nil {
		return 0, err
	}
	if c.ctx.Err() != nil { // checked after the deadline is set, which may have replaced that of abort
		return 0, context.Cause(c.ctx)
	}
	return c.input.Read(p)
}

// deadline returns none if the channel has no idle timeout.
func (c *conn) deadline(after time.Duration) time.Time {
	if c.idle == 0 {
		return time.Time{}
	}
	return c.e.clock.Now().Add(after)
}

// abort makes Serve end the connection. Any goroutine may call it.
func (c *conn) abort(cause error) {
	c.cancel(cause)
	_ = c.nc.SetReadDeadline(time.Unix(1, 0)) // fails only if the socket is closed
}

func (c *conn) force(why string) { c.abort(codec.Errorf(codec.ConnectionForced, "%s", why)) }

// recoverPanic is deferred by the connection's goroutines, so that a bug ends only this connection.
func (c *conn) recoverPanic() {
	if p := recover(); p != nil {
		c.e.qm.Log().Error().Str(obs.FieldAMQ, "AMQ5008E").Str("stack", string(debug.Stack())).Msgf("AMQP connection failed: %v", p)
		c.abort(codec.Errorf(codec.InternalError, "the queue manager's log has the cause"))
	}
}

// Disconnect implements portchannel.Client.
func (c *conn) Disconnect(why portchannel.Cause) { c.force(string(why)) }

// Status implements portchannel.Client.
func (c *conn) Status() portchannel.Status {
	s := portchannel.Status{Host: c.host, Started: c.started, Received: c.received.Load(), Sent: c.sent.Load(), LoggedIn: c.loggedIn.Load()}
	if s.LoggedIn {
		s.ClientID, s.User = c.clientID, c.user.User
	}
	return s
}

// Serve runs the connection from its first byte until it is closed.
func (c *conn) Serve() {
	defer c.nc.Close()
	defer c.recoverPanic()
	defer c.end()
	defer c.recoverPanic()
	c.held.init(&c.e.memory)
	err := c.login()
	for err == nil {
		err = c.nextFrame()
	}
	c.cancel(err)
}

func (c *conn) nextFrame() error {
	if !c.in.HasFrame() {
		c.commitPuts()
		c.locked(c.flush)
		c.awaitOutputSpace()
	}
	if c.ctx.Err() != nil {
		return context.Cause(c.ctx)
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

// end completes the connection's work before it sends close, so that a client can rely on its settlements afterwards.
func (c *conn) end() {
	c.commitPuts()
	how := ending{orderly: context.Cause(c.ctx) == errClosedByPeer}
	for _, s := range c.sessions {
		s.stopLinks(how)
	}
	if c.mq != nil {
		disconnect(c.mq)
	}
	for _, release := range c.releases {
		release()
	}
	report := c.logEnd(context.Cause(c.ctx))
	c.loggedIn.Store(false)
	writer := c.closeOutput(report)
	giveUp := c.e.clock.AfterFunc(closeTimeout, func() { c.nc.Close() })
	defer giveUp.Stop()
	if writer != nil {
		<-writer
	}
	if context.Cause(c.ctx) != errClosedByPeer && c.nc.SetReadDeadline(time.Time{}) == nil {
		c.discardInput()
	}
}

// discardInput ends the output and reads until the peer closes.
func (c *conn) discardInput() {
	portchannel.CloseWrite(c.nc)
	c.in.Source = c.nc
	for c.opened {
		f, err := c.in.Next()
		if err != nil {
			break
		}
		if d, _ := f.Body.Described(); d == codec.DescClose {
			return
		}
	}
	_, _ = io.Copy(io.Discard, c.nc) // it ends with an error when closeTimeout has passed
}

// logEnd logs why the connection ends, and returns the error for the close frame.
func (c *conn) logEnd(cause error) *codec.Error {
	report, isProtocol := errors.AsType[*codec.Error](cause)
	switch {
	case cause == errClosedByPeer, cause == errRefused:
	case isProtocol && (report.Condition == codec.ConnectionForced || errors.Is(cause, errRefused)):
	case isProtocol:
		c.warn("AMQ9504E", "was disconnected: %v", report)
	case errors.Is(cause, os.ErrDeadlineExceeded):
		c.warn("AMQ9259E", "was disconnected because it sent or read nothing for too long")
		return codec.Errorf(codec.ResourceLimitExceeded, "the idle timeout has expired")
	case c.loggedIn.Load():
		c.warn("AMQ9209E", "ended without closing its connection: %v", cause)
	case !errors.Is(cause, io.EOF):
		c.warn("AMQ9209E", "could not connect: %v", cause)
	}
	return report
}

// warn logs an entry about the client. Repeated entries are counted instead.
func (c *conn) warn(id, format string, a ...any) {
	c.e.Channels.Warn(c.ch, c.nc.RemoteAddr(), c.Status(), id, format, a...)
}

// connect makes a connection to the queue manager for the client. STOP CONN on it ends the AMQP connection.
func (c *conn) connect(reserve func(int) error) (*qmgr.Conn, error) {
	return c.e.qm.Connect(c.ctx, c.user, qmgr.ConnectOptions{ApplName: c.clientID, ApplType: mqi.MQAT_AMQP, Channel: c.ch.Name,
		ConnName: c.host, KeepsTurn: true, Reserve: reserve, Broken: func() { c.Disconnect(portchannel.Administrator) }})
}

// disconnect ends a connection to the queue manager without committing anything.
func disconnect(mq *qmgr.Conn) {
	if mq.Backout(context.Background()) == nil {
		_ = mq.Disconnect(context.Background()) // it fails only if the connection has already ended
	}
}
