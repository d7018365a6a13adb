package portchannel

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

const (
	loginTimeout = 60 * time.Second
	// closeTimeout is how long a peer has to read the last output and to close its end.
	closeTimeout = 2 * time.Second
)

// expired is a deadline that interrupts a read or a write. Setting a deadline fails only if the socket is closed, which these report.
var expired = time.Unix(1, 0)

// Client is a protocol's side of a connection. Its Socket calls Login, then Next until that fails, then Leave and Farewell.
type Client interface {
	// Login admits the client with the socket's Identify and Enter, and calls SetLoggedIn.
	Login() error
	// Next reads and handles one frame or packet.
	Next() error
	// Leave completes the client's work. It comes before Farewell, so that a client that sees the end can rely on that work.
	Leave()
	// Farewell queues the last output. written is closed when all output has been written, or is nil if there is none.
	// Unless drain is nil, the socket then ends its output and calls drain, which reads until the peer has closed.
	Farewell(cause error, wasLoggedIn bool) (written <-chan struct{}, drain func(io.Reader))

	// Explain returns the protocol's error for a cause. Any goroutine may call it.
	Explain(why Cause) error
	// Violation returns the log's text if cause is one of the protocol's own errors, and otherwise a blank.
	Violation(cause error) string
}

// Cause is why the queue manager disconnects a client.
type Cause string

// The causes.
const (
	Ending        Cause = "the queue manager is ending"
	Stopped       Cause = "the channel was stopped"
	Administrator Cause = "an administrator has ended the connection"
	Purged        Cause = "an administrator has purged the client"
	Panicked      Cause = "the queue manager's log has the cause"
)

// Quiet marks a cause for the end of a connection that has been logged, or needs no entry.
func Quiet(cause error) error { return quiet{cause} }

type quiet struct{ error }

func (q quiet) Unwrap() error { return q.error }

// Socket is what the connections of all protocols have in common: deadlines, admission, status, logging and the order of the end.
// Each protocol has its own writer, because AMQP's shares a lock with flow control and MQTT's charges memory.
type Socket struct {
	Channel *Channel
	Def     *objdef.Def // as it was when the client connected
	Host    string
	Started time.Time
	Ctx     context.Context // its cause is why the connection ends

	// These are constant from SetLoggedIn on.
	ClientID string
	User     auth.Identity // set by Identify
	Idle     time.Duration // 0 for no timeout

	set            *Set
	client         Client
	nc             net.Conn
	clock          clock.Clock
	cancel         context.CancelCauseFunc
	loggedIn       atomic.Bool
	received, sent atomic.Int64
	lastMessage    atomic.Int64 // in either direction, in Unix seconds
	readIsNoted    atomic.Bool  // lastMessage has been set since the last read

	// These belong to the goroutine that reads.
	ReadBy   time.Time // unless it is zero, a further deadline for Read
	ahead    []byte    // the byte that watch or Peek has read
	releases []func()
}

// NewSocket returns a socket that belongs to no channel yet.
func NewSocket(nc net.Conn, clk clock.Clock) *Socket {
	s := &Socket{nc: nc, clock: clk, Started: clk.Now()}
	s.Host, _, _ = net.SplitHostPort(nc.RemoteAddr().String())
	s.Ctx, s.cancel = context.WithCancelCause(context.Background())
	return s
}

// serve runs the connection from its first byte until it is closed.
func (s *Socket) serve() {
	defer s.nc.Close()
	defer s.RecoverPanic()
	defer s.end()
	defer s.RecoverPanic()
	err := s.client.Login()
	for err == nil && s.Ctx.Err() == nil {
		err = s.client.Next()
	}
	s.cancel(err)
}

// RecoverPanic is deferred by the connection's goroutines, so that a bug ends only this connection.
func (s *Socket) RecoverPanic() {
	if p := recover(); p != nil {
		s.set.qm.Log().Error().Str(obs.FieldAMQ, "AMQ5008E").Str("stack", string(debug.Stack())).
			Msgf("%s connection failed: %v", s.set.Type(), p)
		s.Disconnect(Panicked)
	}
}

// Read reads until the login time, the idle timeout or ReadBy has passed, or the connection is aborted.
func (s *Socket) Read(p []byte) (int, error) {
	if err := s.RenewReadDeadline(); err != nil {
		return 0, err
	}
	return s.ReadByDeadline(p)
}

// RenewReadDeadline is the first half of Read.
func (s *Socket) RenewReadDeadline() error {
	deadline := s.Started.Add(loginTimeout)
	if s.LoggedIn() {
		deadline = s.deadline(s.Idle)
	}
	if !s.ReadBy.IsZero() && (deadline.IsZero() || s.ReadBy.Before(deadline)) {
		deadline = s.ReadBy
	}
	if err := s.nc.SetReadDeadline(deadline); err != nil {
		return err
	}
	if s.Ctx.Err() != nil { // checked after the deadline is set, which may have replaced that of Abort
		return context.Cause(s.Ctx)
	}
	return nil
}

// ReadByDeadline is the second half of Read. It serves a layer below the protocol, whose own traffic must not extend the idle timeout.
func (s *Socket) ReadByDeadline(p []byte) (int, error) {
	defer s.readIsNoted.Store(false)
	if len(s.ahead) == 0 {
		return s.nc.Read(p)
	}
	n := copy(p, s.ahead)
	if s.ahead = s.ahead[n:]; len(s.ahead) == 0 {
		s.ahead = nil
	}
	return n, nil
}

// Peek returns the next byte, and leaves it for Read.
func (s *Socket) Peek() (byte, error) {
	next := make([]byte, 1)
	if _, err := io.ReadFull(s, next); err != nil {
		return 0, err
	}
	s.ahead = next
	return next[0], nil
}

// Close makes all reads and writes fail at once. Unlike Abort, it leaves no way to say farewell.
func (s *Socket) Close() error { return s.nc.Close() }

// WriteWithin writes within the idle timeout, or within atLeast if that is longer. Calls must not overlap.
func (s *Socket) WriteWithin(atLeast time.Duration, p []byte) (int, error) {
	_ = s.nc.SetWriteDeadline(s.deadline(max(s.Idle, atLeast)))
	return s.nc.Write(p)
}

// InterruptWrite makes the current write fail as if its time had passed.
func (s *Socket) InterruptWrite() { _ = s.nc.SetWriteDeadline(expired) }

// deadline returns none if there is no idle timeout.
func (s *Socket) deadline(after time.Duration) time.Time {
	if s.Idle == 0 {
		return time.Time{}
	}
	return s.clock.Now().Add(after)
}

// Abort ends the connection, and does not wait. Any goroutine may call it. Only the first cause counts.
func (s *Socket) Abort(cause error) {
	if s.Ctx.Err() == nil { // otherwise it would interrupt the last read of end
		s.cancel(cause)
		_ = s.nc.SetReadDeadline(expired)
	}
}

// Disconnect is Abort for a decision of the queue manager.
func (s *Socket) Disconnect(why Cause) { s.Abort(Quiet(s.client.Explain(why))) }

// AtEnd registers the release of something that the connection has acquired. The releases run after Leave, the latest first.
func (s *Socket) AtEnd(release func()) { s.releases = append(s.releases, release) }

// end releases everything before it says farewell, so that a client that connects again at once finds its id and its instance free.
func (s *Socket) end() {
	s.leave()
	cause := context.Cause(s.Ctx)
	s.logEnd(cause)
	written, drain := s.client.Farewell(cause, s.loggedIn.Swap(false))
	giveUp := s.clock.AfterFunc(closeTimeout, func() { s.nc.Close() })
	defer giveUp.Stop()
	if written != nil {
		<-written
	}
	if drain != nil && s.nc.SetReadDeadline(time.Time{}) == nil {
		s.closeWrite()
		drain(s.nc)
	}
}

// leave runs each release even if an earlier step panics.
func (s *Socket) leave() {
	for _, release := range s.releases {
		defer release()
	}
	s.client.Leave()
}

// closeWrite ends only the output. Closing a socket with unread data would reset it, and the peer could lose the last reply.
func (s *Socket) closeWrite() {
	switch nc := s.nc.(type) { // an error means that the peer has gone, which the next read reports
	case *tls.Conn:
		_ = nc.CloseWrite()
	case interface{ Socket() *net.TCPConn }:
		if socket := nc.Socket(); socket != nil {
			_ = socket.CloseWrite()
		}
	}
}

// Drain is the drain of Client.Farewell that waits for nothing but the end of the input.
func Drain(in io.Reader) {
	_, _ = io.Copy(io.Discard, in) // it ends with an error when closeTimeout has passed
}

func (s *Socket) logEnd(cause error) {
	if _, isQuiet := errors.AsType[quiet](cause); isQuiet {
		return
	}
	switch violation := s.client.Violation(cause); {
	case violation != "":
		s.Warn("AMQ9504E", "was disconnected: %s", violation)
	case errors.Is(cause, os.ErrDeadlineExceeded):
		s.Warn("AMQ9259E", "was disconnected because it sent or read nothing for too long")
	case s.LoggedIn():
		s.Warn("AMQ9209E", "ended without %s: %v", s.set.protocol.Goodbye, cause)
	case !errors.Is(cause, io.EOF): // a health check connects and sends nothing
		s.Warn("AMQ9209E", "could not connect: %v", cause)
	}
}

// Warn logs an entry about the client. Repeated entries are counted instead.
func (s *Socket) Warn(id, format string, a ...any) {
	log, kind, name := s.set.qm.Log(), s.set.Type(), s.Channel.Name
	summary := func(left int) {
		log.Warn().Str(obs.FieldAMQ, id).Str("channel", name).Msgf("%s channel %s: %d more entries of this kind were left out", kind, name, left)
	}
	if !s.set.repeats.Allow(id+name, summary) {
		return
	}
	entry := log.Warn().Str(obs.FieldAMQ, id).Str("channel", name).Stringer("address", s.nc.RemoteAddr())
	if s.LoggedIn() {
		entry = entry.Str("clientid", s.ClientID).Str("user", s.User.User)
	}
	entry.Msgf("%s client at %s on channel %s %s", kind, s.Host, name, fmt.Sprintf(format, a...))
}

// SetLoggedIn starts the idle timeout, and lets commands see the client.
func (s *Socket) SetLoggedIn() { s.loggedIn.Store(true) }

// LoggedIn is true from SetLoggedIn until Farewell. Other goroutines must ask it before they read ClientID or User.
func (s *Socket) LoggedIn() bool { return s.loggedIn.Load() }

// CountReceived counts messages that the client has put.
func (s *Socket) CountReceived(n int) {
	s.received.Add(int64(n))
	if n > 0 && !s.readIsNoted.Load() { // the messages of one read share its time
		s.readIsNoted.Store(true)
		s.noteMessages(n)
	}
	s.Channel.Received.Add(int64(n))
}

// CountSent counts messages to the client.
func (s *Socket) CountSent(n int) {
	s.sent.Add(int64(n))
	s.noteMessages(n)
	s.Channel.Sent.Add(int64(n))
}
