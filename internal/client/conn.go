// Package client is the connection layer that package mq and libmqm's agent share: addresses and channel tables, TLS, the
// handshake, heartbeats, calls with the structures of package mqi, and reconnection.
//
// A Conn has one Link at a time. Only one goroutine at a time may use the link, or a method that does not call Conn.Lock itself.
package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/base/stagger"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
	"github.com/qmgrd/qmgrd/internal/wire/coalesce"
)

// Options of Connect. mq.Options documents the first group of fields.
type Options struct {
	Addr, Channel, QueueManager string
	CCDT                        *CCDT
	User, Password              string
	Token                       string // instead of User and Password
	TLS                         *tls.Config
	ApplName                    string
	Heartbeat                   time.Duration
	ShortHeartbeat              bool // see mq.Options
	MaxMsgLength                int
	Reconnect                   *Reconnect
	Dial                        func(ctx context.Context, network, addr string) (net.Conn, error)

	// NewReceiver is called for each link. It is required.
	NewReceiver func() Receiver
	// Flags are MQCNO_* options for the queue manager. MQCNO_RECONNECT_Q_MGR restricts Reconnect to the first one reached.
	Flags int32
	// OSUser replaces the name of the process's user.
	OSUser string
	// Keys replaces TLS for the definitions of CCDT. label is the definition's certificate label.
	Keys func(label string) (*tls.Config, error)
	// PropertyRoom is how many bytes of properties a reply may have besides its message (mqi.HandleInReply).
	PropertyRoom int
	// Reconnecting may change the pause before each attempt to reconnect. A negative result ends the connection.
	// It must not use the connection.
	Reconnecting func(time.Duration) time.Duration
}

// handshakeTime bounds the time to connect when the context does not.
const handshakeTime = 30 * time.Second

// Conn is a connection to a queue manager.
type Conn struct {
	opt  Options
	life context.Context // ends with the connection
	end  context.CancelCauseFunc

	mu  sync.Mutex
	now *Link // the present one, for those who have no token

	verb chan struct{} // holds one token; whoever has it runs a verb, and has what follows
	*Link
	handles []*Handle
	unit    unit

	async       bool // there were puts that are not answered since the last AsyncStatus
	interrupted bool // and the connection was lost meanwhile

	movedFrom   string
	missedMoves uint8 // moves in a row from there whose target was not reached
}

// Connect connects to a queue manager. ctx bounds only the attempt.
func Connect(ctx context.Context, o Options) (*Conn, error) {
	if _, has := ctx.Deadline(); !has {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, handshakeTime)
		defer cancel()
	}
	c := &Conn{opt: o, verb: make(chan struct{}, 1)}
	c.life, c.end = context.WithCancelCause(context.Background())
	if err := c.establish(ctx); err != nil {
		c.end(err)
		return nil, err
	}
	c.verb <- struct{}{}
	return c, nil
}

// errSkipped is the result of an address whose definition was given up.
var errSkipped = errors.New("the channel cannot be started")

// establish connects to the first address that answers as a queue manager does. A definition whose channel cannot be started
// leaves it to the next one.
func (c *Conn) establish(ctx context.Context) error {
	type target struct {
		by      *candidate
		addr    string
		skipped *atomic.Bool // shared by the addresses of a definition
	}
	var targets []target
	all, err := c.opt.candidates()
	for i := range all {
		skipped := new(atomic.Bool)
		for addr := range strings.SplitSeq(hostport.Normalize(all[i].Addr), ",") {
			targets = append(targets, target{&all[i], strings.TrimSpace(addr), skipped})
		}
	}
	try := func(ctx context.Context, i int) (*Link, error) {
		switch t := targets[i]; {
		case t.by.bad != nil:
			return nil, t.by.bad
		case t.skipped.Load():
			return nil, errSkipped
		default:
			return openLink(ctx, &t.by.Options, t.addr)
		}
	}
	for r := range stagger.Attempts(ctx, clock.Real(), len(targets), try, func(l *Link) { l.nc.Close() }) {
		if r.Err == errSkipped {
			continue
		}
		if err = r.Err; err == nil {
			err = c.connectOver(ctx, &targets[r.Index].by.Options, r.Value)
		}
		if err == nil || ctx.Err() != nil || !passing(err) && !notStarted(err) {
			break
		}
		if !passing(err) {
			targets[r.Index].skipped.Store(true)
		}
	}
	return err
}

func (c *Conn) connectTo(ctx context.Context, o *Options, addr string) error {
	l, err := openLink(ctx, o, addr)
	if err != nil {
		return err
	}
	return c.connectOver(ctx, o, l)
}

// openLink dials and agrees on the channel's values. It does not touch the connection, so several can run at once.
func openLink(ctx context.Context, o *Options, addr string) (*Link, error) {
	l, err := negotiate(ctx, o, addr, false)
	if err == errNoSyncGet {
		return negotiate(ctx, o, addr, true)
	}
	return l, err
}

func negotiate(ctx context.Context, o *Options, addr string, plainGets bool) (*Link, error) {
	nc, err := dial(ctx, o, addr)
	if err != nil {
		return nil, err
	}
	l := NewLink(nc, o.NewReceiver())
	l.PlainGets = plainGets
	stop := context.AfterFunc(ctx, func() { nc.Close() })
	err = l.handshake(o)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err == nil {
		return l, nil
	}
	if nc.Close(); err == errNoSyncGet {
		return nil, err
	}
	return nil, l.explain("MQCONN", o.QueueManager, ctx, err)
}

// connectOver makes an open link the connection's.
func (c *Conn) connectOver(ctx context.Context, o *Options, l *Link) error {
	if last := c.present(); last != nil && o.Flags&mqi.MQCNO_RECONNECT_Q_MGR != 0 && last.names.qmid != l.names.qmid {
		l.close(errClosed)
		return Fail("MQCONN", o.QueueManager, mqi.MQRC_RECONNECT_QMID_MISMATCH, nil)
	}
	l.atEnd = c.linkEnded
	c.Link = l
	l.start()
	if err := c.connect(ctx, o); err != nil {
		l.atEnd = func(error) {}
		l.close(errClosed)
		l.wait()
		return err
	}
	c.mu.Lock()
	c.now = l
	c.mu.Unlock()
	if c.life.Err() != nil { // closed meanwhile
		l.close(errClosed)
		l.wait()
		return Fail("MQCONN", o.QueueManager, ConnectionBroken, errClosed)
	}
	return nil
}

// linkEnded ends the connection with its link, unless there will be another.
func (c *Conn) linkEnded(err error) {
	if c.opt.Reconnect == nil {
		c.end(err)
	}
}

// present is the link for those who have no token.
func (c *Conn) present() *Link {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// finish ends the connection for good. Its goroutines have ended then.
func (c *Conn) finish(err error) {
	c.end(err)
	l := c.present()
	l.close(err)
	l.wait()
}

func dial(ctx context.Context, o *Options, addr string) (net.Conn, error) {
	d := o.Dial
	if d == nil {
		d = (&net.Dialer{}).DialContext
	}
	nc, err := d(ctx, "tcp", addr)
	if e, ok := err.(*mqi.Error); ok { // a local socket has reason codes of its own
		return nil, Fail("MQCONN", e.Object, Reason(e.RC), e.Err)
	}
	if err != nil {
		return nil, Fail("MQCONN", addr, HostNotAvailable, err)
	}
	if o.TLS == nil {
		return nc, nil
	}
	cfg := o.TLS
	if cfg.ServerName == "" && !cfg.InsecureSkipVerify {
		cfg = cfg.Clone()
		cfg.ServerName, _, _ = net.SplitHostPort(addr)
	}
	t := tls.Client(&coalesce.Conn{Conn: nc}, cfg)
	if err := t.HandshakeContext(ctx); err != nil {
		nc.Close()
		return nil, Fail("MQCONN", addr, SSLInitialization, err)
	}
	return t, nil
}

// connect sends the credentials and MQCONN.
func (c *Conn) connect(ctx context.Context, o *Options) error {
	name := cmp.Or(o.OSUser, osUser())
	short := strings.ToUpper(name)
	if err := c.Send(wire.UserIDData, 0, 0, &wire.UserID{User: short[:min(len(short), 12)], LongUser: name}); err != nil {
		return Fail("MQCONN", o.QueueManager, ConnectionBroken, err)
	}
	if o.User != "" || o.Token != "" {
		credentials := &wire.ConAuth{AuthType: authUserPassword, User: o.User, Password: o.Password}
		if o.Token != "" {
			credentials = &wire.ConAuth{AuthType: mqi.MQCSP_AUTH_ID_TOKEN, Token: o.Token, Long: true}
		}
		if _, err := c.RoundTrip(ctx, "MQCONN", o.User, wire.ConAuthInfo, 0, credentials); err != nil {
			return err
		}
	}
	appl := o.ApplName
	if appl == "" {
		appl = filepath.Base(os.Args[0])
	}
	b := &wire.Conn{QMgr: o.QueueManager, ApplName: appl, ApplType: mqi.MQAT_UNIX, Version: 2, XOptions: o.Flags}
	if o.Reconnect != nil && o.Flags&mqi.MQCNO_RECONNECT_Q_MGR == 0 { // so that a queue manager that ends can send its clients away
		b.XOptions, b.ConnTag = o.Flags|mqi.MQCNO_RECONNECT, wire.MoveTag(c.movedFrom, c.missedMoves)
	}
	r, err := c.RoundTrip(ctx, "MQCONN", o.QueueManager, wire.MQCONN, 0, b)
	if err != nil {
		return err
	}
	b, ok := r.Body.(*wire.Conn)
	if !ok {
		return Fail("MQCONN", o.QueueManager, unexpected, nil)
	}
	c.names.qmgr = b.QMgr
	copy(c.names.id[:], b.ConnTag[:])
	return nil
}

// authUserPassword is MQCSP_AUTH_USER_ID_AND_PWD.
const authUserPassword = 1

func osUser() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return os.Getenv("USER")
}

// QueueManager is the name of the queue manager that was reached.
func (c *Conn) QueueManager() string { return c.present().names.qmgr }

// Route returns the channel and the address in use, and the TLS state, which is zero without TLS.
func (c *Conn) Route() (channel string, addr net.Addr, state tls.ConnectionState) {
	l := c.present()
	if t, ok := l.nc.(*tls.Conn); ok {
		state = t.ConnectionState()
	}
	return l.names.channel, l.nc.RemoteAddr(), state
}

// ID is the connection's identifier, as DISPLAY CONN shows it.
func (c *Conn) ID() mqi.ID { return c.present().names.id }

// Quiescing is closed when the queue manager or the channel asks its clients to end. A connection that is made again has
// another.
func (c *Conn) Quiescing() <-chan struct{} { return c.present().quiescing }

// Done is closed when the connection has ended for good, for whatever reason.
func (c *Conn) Done() <-chan struct{} { return c.life.Done() }

// Commit commits the unit of work (MQCMIT): what was put and got with Syncpoint.
func (c *Conn) Commit(ctx context.Context) error { return c.endUnit(ctx, "MQCMIT", wire.MQCMIT) }

// Backout undoes the unit of work (MQBACK).
func (c *Conn) Backout(ctx context.Context) error { return c.endUnit(ctx, "MQBACK", wire.MQBACK) }

// Disconnect ends the connection in order (MQDISC): the unit of work is committed. Afterwards, and after an error, the
// connection is closed. A second call does nothing.
func (c *Conn) Disconnect(ctx context.Context) error {
	if c.life.Err() != nil {
		return nil
	}
	if err := c.Lock(ctx, "MQDISC", ""); err != nil {
		c.finish(errClosed)
		return err
	}
	defer c.Unlock()
	var err error
	if c.Alive() { // else there is nothing to end
		if _, err = c.RoundTrip(ctx, "MQDISC", c.names.qmgr, wire.MQDISC, 0, &wire.Empty{}); err == nil {
			if c.unit == begun {
				c.unit = noUnit
			}
			err = c.goodbye()
		}
	}
	if c.movedCleanly() && c.unit != lost { // there was nothing to commit
		err, c.unit = nil, noUnit
	}
	if err == nil && (c.unit == lost || c.unit == begun && !c.Alive()) {
		err = Fail("MQDISC", c.names.qmgr, BackedOut, nil)
	}
	c.finish(errClosed)
	if errors.Is(err, errClosed) {
		return nil
	}
	return err
}

// Close drops the connection; the queue manager backs out the unit of work. It waits until the connection's goroutines have ended,
// not for verbs in progress, which fail. It returns nil, for io.Closer.
func (c *Conn) Close() error {
	c.finish(errClosed)
	return nil
}

var errClosed = errors.New("the connection was closed")
