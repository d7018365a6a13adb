package ports

import (
	"errors"
	"fmt"
	"math"
	"net"
	"strconv"
	"syscall"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth/peercred"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/obs"
)

// descriptorLimit returns ulimit -n, or 0 if there is none.
func descriptorLimit() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil || limit.Cur > math.MaxInt32 {
		return 0
	}
	return int(limit.Cur)
}

// descriptorOf returns 0 for a connection that is not a socket.
func descriptorOf(nc net.Conn) (n int) {
	if socket, ok := nc.(syscall.Conn); ok {
		if raw, err := socket.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { n = int(fd) }) // fails only if it is closed
		}
	}
	return n
}

// Log reports what keeps peers out of a port. A flood of them does not flood the log.
type Log struct {
	log     *zerolog.Logger
	repeats *obs.Repeats
	name    string
}

// NewLog returns the log of the named port.
func NewLog(log *zerolog.Logger, repeats *obs.Repeats, name string) Log {
	return Log{log, repeats, name}
}

func (l Log) entry(id string) *zerolog.Event {
	return l.log.Warn().Str(obs.FieldAMQ, id).Str("listener", l.name)
}

// Refuse closes a peer for which there is no room.
func (l Log) Refuse(nc net.Conn, why error) {
	defer nc.Close()
	if l.repeats.Allow("AMQ9513E "+l.name, func(left int) {
		l.entry("AMQ9513E").Int("left_out", left).Msgf("listener %s: %d more connections were refused in the last minute", l.name, left)
	}) {
		l.entry("AMQ9513E").Stringer("peer", nc.RemoteAddr()).Msgf("connection refused: %v", why)
	}
}

func (l Log) AcceptFailed(err error) {
	if errors.Is(err, syscall.EINVAL) { // an instance that steps down has shut the socket down
		return
	}
	if obs.LacksDescriptors(err) {
		err = fmt.Errorf("%s: %w", obs.NoDescriptors, err)
	}
	if l.repeats.Allow("accept "+l.name, func(left int) {
		l.entry("AMQ9513E").Int("left_out", left).Msgf("listener %s: accept failed %d more times in the last minute", l.name, left)
	}) {
		l.entry("AMQ9513E").Err(err).Msg("accept failed, trying again")
	}
}

// limitedPort counts the peers of an HTTP server against the same limit as those of the channels, until they log in.
type limitedPort struct {
	net.Listener
	Log
	early    *Early
	clk      clock.Clock
	accepted int
}

// Limit counts the peers of an HTTP port until they log in.
func (e *Early) Limit(name string, l net.Listener, clk clock.Clock, log *zerolog.Logger) net.Listener {
	repeats := obs.NewRepeats(clk)
	return &limitedPort{Listener: l, Log: NewLog(log, repeats, name), early: e, clk: clk}
}

func (l *limitedPort) Accept() (net.Conn, error) {
	for {
		nc, err := l.Listener.Accept()
		if err != nil {
			if !errors.Is(err, net.ErrClosed) {
				l.AcceptFailed(err)
			}
			return nil, err // net/http pauses, and tries again
		}
		l.accepted++
		c := &limitedConn{Conn: nc, early: l.early, at: Pair{l.name, strconv.Itoa(l.accepted)}}
		drop, why := c.early.enterAs(nc, c.at, l.sourceOf(nc), l.clk.Now())
		if drop != nil {
			l.Refuse(drop, why)
		}
		if drop != nc {
			return c, nil
		}
	}
}

// sourceOf includes the port's name, so that a host's idle sockets here do not keep its clients out of the channels.
func (l *limitedPort) sourceOf(nc net.Conn) string {
	if peer, err := peercred.Of(nc); err == nil {
		return fmt.Sprintf("uid %d", peer.UID)
	}
	return HostOf(nc.RemoteAddr().String()) + " to the " + l.name + " port"
}

type limitedConn struct {
	net.Conn
	early *Early
	at    Pair
}

func (c *limitedConn) NetConn() net.Conn { return c.Conn }
func (c *limitedConn) LoggedIn()         { c.early.Connected(c.at) }

// UnixSocket lets the client protocol use the socket directly. It returns nil for a TCP connection.
func (c *limitedConn) UnixSocket() *net.UnixConn {
	socket, _ := c.Conn.(*net.UnixConn)
	return socket
}

// CloseWrite lets net/http deliver a refusal to a peer that is still sending.
func (c *limitedConn) CloseWrite() error {
	if socket, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return socket.CloseWrite()
	}
	return nil
}

func (c *limitedConn) Close() error {
	c.early.Leave(c.at)
	return c.Conn.Close()
}

// AcceptPause is the wait after a failed accept, so that it does not spin when descriptors are short.
const AcceptPause = 50 * time.Millisecond
