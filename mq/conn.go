package mq

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"time"

	"github.com/qmgrd/qmgrd/internal/client"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// Options of Connect. Addr and Channel are required, or CCDT.
type Options struct {
	Addr         string // host:port or host(port) of the listener; several with commas are tried in turn, a silent one for 3 s
	Channel      string // a server-connection channel
	QueueManager string // blank, or *anything: whatever the channel reaches

	// CCDT has the addresses and channels instead of Addr and Channel: those for QueueManager are tried in turn.
	CCDT *CCDT

	// User and Password are checked by the queue manager if it asks for them. Without TLS, the password goes to another machine
	// only if the queue manager offers to take it in plaintext; otherwise Connect fails with reason 2594.
	// A blank User is that of the process, which proves nothing.
	User     string
	Password string

	// TLS makes the connection one of TLS. ServerName defaults to the host of Addr. With CCDT it is for definitions that have a
	// cipher specification.
	TLS *tls.Config

	ApplName     string        // shown by DISPLAY CONN and in messages; blank: the program's name
	Heartbeat    time.Duration // longest silence before the other end is asked; 0: what the channel says
	MaxMsgLength int           // of this connection; 0: what the channel allows, up to 100 MiB

	// ShortHeartbeat asks for Heartbeat although the channel's HBINT is longer, so that both ends give up a stalled link
	// after twice that time. Only qmgrd agrees, and it cannot be combined with Reconnect.
	ShortHeartbeat bool

	// Reconnect has a connection that was lost made again (reconnect.go says what becomes of verbs); nil: it stays lost.
	Reconnect *Reconnect

	// Dial replaces the dialer, for proxies and tests. It must return when ctx ends, and may be called for several addresses at once.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Conn is a connection to a queue manager.
type Conn struct {
	core   *client.Conn
	putBuf wire.Put // of the put under way
	getBuf wire.Get // of the get under way
}

// Connect connects to a queue manager. ctx bounds only the attempt.
func Connect(ctx context.Context, o Options) (*Conn, error) {
	if o.ShortHeartbeat && o.Reconnect != nil {
		cause := errors.New("ShortHeartbeat cannot be combined with Reconnect")
		return nil, fail("MQCONNX", o.QueueManager, Reason(mqi.MQRC_OPTIONS_ERROR), cause)
	}
	var reconnect *client.Reconnect
	var flags int32
	if r := o.Reconnect; r != nil {
		reconnect = &client.Reconnect{Timeout: r.Timeout}
		if notify := r.Notify; notify != nil {
			reconnect.Notify = func(err error) { notify(publicError(err)) }
		}
		if r.SameQueueManager {
			flags = mqi.MQCNO_RECONNECT_Q_MGR
		}
	}
	core, err := client.Connect(ctx, client.Options{Addr: o.Addr, Channel: o.Channel, QueueManager: o.QueueManager, CCDT: o.CCDT.internal(),
		User: o.User, Password: o.Password, TLS: o.TLS, ApplName: o.ApplName, Heartbeat: o.Heartbeat, MaxMsgLength: o.MaxMsgLength,
		ShortHeartbeat: o.ShortHeartbeat, Reconnect: reconnect, Flags: flags, Dial: o.Dial,
		NewReceiver: func() client.Receiver { return newPushed() }})
	if err != nil {
		return nil, publicError(err)
	}
	return &Conn{core: core}, nil
}

// pushed returns the receiver of the current link. The caller holds the connection's lock.
func (c *Conn) pushed() *pushed { return c.core.Receiver.(*pushed) }

// QueueManager is the name of the queue manager that was reached.
func (c *Conn) QueueManager() string { return c.core.QueueManager() }

// ID is the connection's identifier, as DISPLAY CONN shows it.
func (c *Conn) ID() ID { return ID(c.core.ID()) }

// Quiescing is closed when the queue manager or the channel asks its clients to end. A connection that is made again has
// another.
func (c *Conn) Quiescing() <-chan struct{} { return c.core.Quiescing() }

// Done is closed when the connection has ended for good, for whatever reason.
func (c *Conn) Done() <-chan struct{} { return c.core.Done() }

// Commit commits the unit of work (MQCMIT): what was put and got with Syncpoint.
func (c *Conn) Commit(ctx context.Context) error { return publicError(c.core.Commit(ctx)) }

// Backout undoes the unit of work (MQBACK).
func (c *Conn) Backout(ctx context.Context) error { return publicError(c.core.Backout(ctx)) }

// Disconnect ends the connection in order (MQDISC): the unit of work is committed. Afterwards, and after an error, the
// connection is closed. A second call does nothing.
func (c *Conn) Disconnect(ctx context.Context) error { return publicError(c.core.Disconnect(ctx)) }

// Close drops the connection; the queue manager backs out the unit of work. It waits until the connection's goroutines have ended,
// not for verbs in progress, which fail. It returns nil, for io.Closer.
func (c *Conn) Close() error { return publicError(c.core.Close()) }

// Flush waits until all puts with Async have been served, and returns the first failure among those since the last Flush.
func (c *Conn) Flush(ctx context.Context) error {
	st, err := c.core.AsyncStatus(ctx, mqi.DefaultSTS())
	if err != nil {
		return publicError(err)
	}
	if st.CompCode == mqi.CCOK {
		return nil
	}
	name := st.ObjectName
	if name == "" {
		name = st.ResolvedObject
	}
	return &Error{Op: "MQPUT", Object: name, Code: CompletionCode(st.CompCode), Reason: Reason(st.Reason)}
}
