package daemon

import (
	"errors"
	"fmt"
	"math"
	"net"
	"strconv"
	"syscall"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/web"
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

// portLog reports what keeps peers out of a port. A flood of them does not flood the log.
type portLog struct {
	log     *zerolog.Logger
	repeats *obs.Repeats
	name    string
}

func (l portLog) entry(id string) *zerolog.Event {
	return l.log.Warn().Str(obs.FieldAMQ, id).Str("listener", l.name)
}

// refuse closes a peer for which there is no room.
func (l portLog) refuse(nc net.Conn, why error) {
	defer nc.Close()
	if l.repeats.Allow("AMQ9513E "+l.name, func(left int) {
		l.entry("AMQ9513E").Int("left_out", left).Msgf("listener %s: %d more connections were refused in the last minute", l.name, left)
	}) {
		l.entry("AMQ9513E").Stringer("peer", nc.RemoteAddr()).Msgf("connection refused: %v", why)
	}
}

func (l portLog) acceptFailed(err error) {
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
	portLog
	d        *daemon
	accepted int
}

func (d *daemon) limited(name string, l net.Listener) net.Listener {
	repeats := obs.NewRepeats(func(after time.Duration, f func()) func() bool { return d.clk.AfterFunc(after, f).Stop })
	return &limitedPort{Listener: l, portLog: portLog{d.log, repeats, name}, d: d}
}

func (l *limitedPort) Accept() (net.Conn, error) {
	for {
		nc, err := l.Listener.Accept()
		if err != nil {
			if !errors.Is(err, net.ErrClosed) {
				l.acceptFailed(err)
			}
			return nil, err // net/http pauses, and tries again
		}
		l.accepted++
		c := &limitedConn{Conn: nc, early: &l.d.early, at: pair{l.name, strconv.Itoa(l.accepted)}}
		drop, why := c.early.enterAs(nc, c.at, l.sourceOf(nc), l.d.clk.Now())
		if drop != nil {
			l.refuse(drop, why)
		}
		if drop != nc {
			return c, nil
		}
	}
}

// sourceOf includes the port's name, so that a host's idle sockets here do not keep its clients out of the channels.
func (l *limitedPort) sourceOf(nc net.Conn) string {
	if peer, err := web.PeerOf(nc); err == nil {
		return fmt.Sprintf("uid %d", peer.UID)
	}
	return hostOf(nc.RemoteAddr().String()) + " to the " + l.name + " port"
}

type limitedConn struct {
	net.Conn
	early *early
	at    pair
}

func (c *limitedConn) NetConn() net.Conn { return c.Conn }
func (c *limitedConn) LoggedIn()         { c.early.connected(c.at) }

// CloseWrite lets net/http deliver a refusal to a peer that is still sending.
func (c *limitedConn) CloseWrite() error {
	if socket, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return socket.CloseWrite()
	}
	return nil
}

func (c *limitedConn) Close() error {
	c.early.leave(c.at)
	return c.Conn.Close()
}
