package mqtt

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
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
	"github.com/qmgrd/qmgrd/internal/wire/mqtt/packet"
)

// conn is one client connection. Fields without a remark belong to the goroutine that runs Serve.
type conn struct {
	e        *Engine
	ch       *portchannel.Channel
	def      *objdef.Def // as it was when the client connected
	nc       net.Conn
	host     string
	started  time.Time
	ctx      context.Context
	cancel   context.CancelCauseFunc
	detached chan struct{} // closed when it has left its session

	// These are constant once loggedIn is set.
	version       packet.Version
	clientID      string
	user          auth.Identity
	idle          time.Duration // 0 for no timeout
	window        int           // of messages in flight to the client
	maxSize       int           // of packets to the client
	noProblemInfo bool
	session       *session
	loggedIn      atomic.Bool

	received, sent atomic.Int64

	input     portchannel.Input
	in        packet.Reader
	arriving  int64     // of memory.arriving
	arriveBy  time.Time // while that is not 0
	releases  []func()  // what the login has acquired
	resumed   *record   // during the login, the session as it was; nil if it is new
	mq        *qmgr.TopicClient
	puts      publisher
	deliverer *deliverer // nil until the session has a subscription
	farewell  packet.Disconnect

	out output // safe for concurrent use
}

func newConn(e *Engine, ch *portchannel.Channel, d *objdef.Def, nc net.Conn) *conn {
	c := &conn{e: e, ch: ch, def: d, nc: nc, started: e.clock.Now(), detached: make(chan struct{})}
	c.host, _, _ = net.SplitHostPort(nc.RemoteAddr().String())
	c.ctx, c.cancel = context.WithCancelCause(context.Background())
	c.input.Conn = nc
	c.in = packet.Reader{Source: c, Max: maxConnectSize, Reserve: c.reserve}
	return c
}

// Status implements portchannel.Client.
func (c *conn) Status() portchannel.Status {
	s := portchannel.Status{Host: c.host, Started: c.started, Received: c.received.Load(), Sent: c.sent.Load(), LoggedIn: c.loggedIn.Load()}
	if s.LoggedIn {
		s.ClientID, s.User = c.clientID, c.user.User
	}
	return s
}

// Disconnect implements portchannel.Client.
func (c *conn) Disconnect(why portchannel.Cause) {
	code := packet.AdministrativeAction
	if why == portchannel.Ending {
		code = packet.ShuttingDown
	}
	c.abort(quiet{&packet.Error{Code: code, Text: string(why)}})
}

// abort makes Serve end the connection. Any goroutine may call it.
func (c *conn) abort(cause error) {
	if c.ctx.Err() == nil {
		c.cancel(cause)
		_ = c.nc.SetReadDeadline(time.Unix(1, 0)) // fails only if the socket is closed
	}
}

// Read reads from the socket until the login time or the keep-alive has passed, or the connection is aborted.
func (c *conn) Read(p []byte) (int, error) {
	deadline := c.started.Add(loginTimeout)
	if c.loggedIn.Load() {
		deadline = c.deadline(c.idle)
	}
	if c.arriving > 0 && (deadline.IsZero() || c.arriveBy.Before(deadline)) {
		deadline = c.arriveBy
	}
	if err := c.nc.SetReadDeadline(deadline); err != nil {
		return 0, err
	}
	if c.ctx.Err() != nil { // checked after the deadline is set, which may have replaced that of abort
		return 0, context.Cause(c.ctx)
	}
	return c.input.Read(p)
}

// deadline returns none if the client has no keep-alive.
func (c *conn) deadline(after time.Duration) time.Time {
	if c.idle == 0 {
		return time.Time{}
	}
	return c.e.clock.Now().Add(after)
}

func (c *conn) reserve(n int) error {
	if !c.e.memory.arriving.Add(int64(n) - c.arriving) {
		return packet.Errorf(packet.QuotaExceeded, "large packets that are still arriving have used up their share of the queue manager's memory")
	}
	c.arriving, c.arriveBy = int64(n), c.e.clock.Now().Add(minReadTimeout+time.Duration(n/minReadRate)*time.Second)
	return nil
}

// recoverPanic is deferred by the connection's goroutines, so that a bug ends only this connection.
func (c *conn) recoverPanic() {
	if p := recover(); p != nil {
		c.e.qm.Log().Error().Str(obs.FieldAMQ, "AMQ5008E").Str("stack", string(debug.Stack())).Msgf("MQTT connection failed: %v", p)
		c.abort(quiet{packet.Errorf(packet.Unspecified, "the queue manager's log has the cause")})
	}
}

// Serve runs the connection from its first byte until it is closed.
func (c *conn) Serve() {
	defer c.nc.Close()
	defer c.recoverPanic()
	defer c.end()
	defer c.recoverPanic()
	admitted := make(chan struct{})
	go func() { // the login needs a deep stack, which an idle connection should not keep
		defer close(admitted)
		defer c.recoverPanic()
		if err := c.login(); err != nil {
			c.cancel(err)
		}
	}()
	for <-admitted; c.ctx.Err() == nil; {
		if err := c.nextPacket(); err != nil {
			c.cancel(err)
		}
	}
}

func (c *conn) nextPacket() error {
	if !c.in.HasPacket() {
		if err := c.catchUp(); err != nil {
			return err
		}
		c.awaitOutputSpace()
	}
	p, err := c.in.Next()
	if err == nil {
		err = p.CheckFlags(c.version)
	}
	if err != nil {
		return err
	}
	switch p.Type() {
	case packet.PUBLISH:
		return c.publish(p)
	case packet.PUBACK, packet.PUBREC, packet.PUBREL, packet.PUBCOMP:
		return c.acknowledgement(p)
	case packet.SUBSCRIBE, packet.UNSUBSCRIBE:
		return c.changeFilters(p)
	case packet.DISCONNECT:
		return c.disconnect(p)
	case packet.PINGREQ:
		if len(p.Body) == 0 {
			c.puts.replies = append(c.puts.replies, byte(packet.PINGRESP)<<4, 0)
			return nil
		}
	}
	return packet.Errorf(packet.ProtocolError, "its %v packet is not valid here", p.Type())
}

// catchUp completes the work of the packets so far.
func (c *conn) catchUp() error {
	if c.deliverer != nil {
		c.deliverer.passAcks()
	}
	return c.commitPuts()
}

func (c *conn) acknowledgement(p packet.Raw) error {
	ack, err := packet.DecodeAck(c.version, p)
	switch {
	case err != nil:
		return err
	case ack.Type == packet.PUBREL:
		return c.release(ack.ID)
	case c.deliverer != nil:
		c.deliverer.arrived = append(c.deliverer.arrived, ack)
	}
	return nil
}

func (c *conn) disconnect(p packet.Raw) error {
	d, err := packet.DecodeDisconnect(c.version, p)
	switch {
	case err != nil:
		return err
	case d.SessionExpiry > 0 && c.puts.transient:
		return packet.Errorf(packet.ProtocolError, "DISCONNECT cannot extend a session that was to end with its connection")
	}
	c.farewell = d
	return errDisconnected
}

// end completes the connection's work and leaves its session. Only then does the client see that the connection has ended.
func (c *conn) end() {
	c.in.Release()
	c.leave()
	report := c.logEnd(context.Cause(c.ctx))
	var last []byte
	switch {
	case report == nil:
	case c.loggedIn.Swap(false):
		last = c.fitted(report.Text, func(why string) []byte { return packet.AppendDisconnect(nil, c.version, report.Code, why) })
	default:
		last = c.fitted(report.Text, func(why string) []byte { return packet.AppendRefusal(nil, c.version, connectCode(report.Code), why) })
	}
	c.loggedIn.Store(false)
	giveUp := c.e.clock.AfterFunc(closeTimeout, func() { c.nc.Close() })
	defer giveUp.Stop()
	c.closeOutput(last)
	if report != nil && report.Code != packet.ShuttingDown && c.nc.SetReadDeadline(time.Time{}) == nil {
		portchannel.CloseWrite(c.nc)
		_, _ = io.Copy(io.Discard, c.nc) // it ends with an error when closeTimeout has passed
	}
}

// leave releases everything but the socket. Each step runs even if an earlier one panics.
func (c *conn) leave() {
	defer close(c.detached)
	for _, release := range c.releases {
		defer release()
	}
	if c.deliverer != nil {
		defer c.deliverer.stop()
	}
	if c.loggedIn.Load() {
		_ = c.catchUp() // it has logged a failure
	}
}

// fitted returns a packet with its reason string, or without if the client's maximum packet size requires that.
func (c *conn) fitted(why string, encode func(why string) []byte) []byte {
	if b := encode(why); len(b) <= c.maxSize {
		return b
	}
	return encode("")
}

// explained is fitted for an acknowledgement.
func (c *conn) explained(why string, encode func(why string) []byte) []byte {
	if c.noProblemInfo {
		why = ""
	}
	return c.fitted(why, encode)
}

// logEnd logs why the connection ends, and returns what the client is to be told, or nil.
func (c *conn) logEnd(cause error) *packet.Error {
	report, isReport := errors.AsType[*packet.Error](cause)
	_, isQuiet := errors.AsType[quiet](cause)
	switch {
	case isQuiet, cause == errDisconnected:
	case isReport && report.Code == packet.TooLarge && c.loggedIn.Load():
		c.warn("AMQ9504E", "was disconnected: %v. The limit for a publication follows from MAXMSGL of the queue manager", report)
	case isReport:
		c.warn("AMQ9504E", "was disconnected: %v", report)
	case errors.Is(cause, os.ErrDeadlineExceeded):
		c.warn("AMQ9259E", "was disconnected because it sent or read nothing for too long")
		return packet.Errorf(packet.KeepAliveTimeout, "the keep-alive has expired")
	case c.loggedIn.Load():
		c.warn("AMQ9209E", "ended without DISCONNECT: %v", cause)
	case !errors.Is(cause, io.EOF):
		c.warn("AMQ9209E", "could not connect: %v", cause)
	}
	return report
}

func (c *conn) warn(id, format string, a ...any) {
	c.e.Channels.Warn(c.ch, c.nc.RemoteAddr(), c.Status(), id, format, a...)
}

// fail logs why the queue manager cannot serve the client any longer, and returns the cause for the end of the connection.
func (c *conn) fail(doing string, err error) error {
	if !isFatal(err) {
		c.warn("AMQ9510E", "was disconnected because %s failed: %v", doing, err)
	}
	return quiet{reportOf(err)}
}

// connect makes a connection to the queue manager for the client. STOP CONN on it ends the MQTT connection.
func (c *conn) connect(reserve func(int) error) (*qmgr.TopicClient, error) {
	o := qmgr.ConnectOptions{ApplName: c.clientID, ApplDesc: "MQTT client", Channel: c.ch.Name, ConnName: c.host, KeepsTurn: true,
		SkipDamaged: true, Reserve: reserve, ReserveAbove: spoolAbove, Broken: func() { c.Disconnect(portchannel.Administrator) }}
	return c.e.qm.Subscriptions().ConnectTopicClient(c.ctx, c.user, o)
}

// disconnect ends a connection to the queue manager without committing anything.
func disconnect(mq *qmgr.TopicClient) {
	if mq.Withdraw(context.Background()) != nil || mq.Disconnect(context.Background()) != nil {
		mq.Break() // waits until another goroutine has finished breaking it
	}
}
