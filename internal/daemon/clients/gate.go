package clients

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/fap"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
)

// portGate implements portchannel.Gate with the checks and limits of client channels.
type portGate struct{ c *Server }

// channelPort is a listener that belongs to one channel.
type channelPort struct {
	net.Listener
	channel          string
	neverAskBrowsers func() bool
}

// tlsConfig returns the TLS configuration for a peer.
func (d *doorway) tlsConfig(peer *begun) *tls.Config {
	port, ok := d.Listener.(channelPort)
	if !ok {
		return d.c.tlsConfig(peer)
	}
	sc, _ := d.c.qm.ServerConn(port.channel)
	policy := tlsPolicy(&sc)
	policy.NeverAskBrowsers = port.neverAskBrowsers()
	return d.c.keys.ChannelServer(port.channel, policy)
}

func (g portGate) Accept(ctx context.Context, channel string, l net.Listener, neverAskBrowsers func() bool, accepted func(net.Conn)) {
	d := newDoorway(ctx, g.c, channel, channelPort{l, channel, neverAskBrowsers})
	defer d.wg.Wait()
	for {
		nc, err := d.Accept()
		if err != nil {
			return
		}
		accepted(nc)
	}
}

func (g portGate) Identify(ctx context.Context, nc net.Conn, a *access.ClientAttempt) (auth.Identity, error) {
	c := g.c
	var secure *tls.ConnectionState
	if t, ok := nc.(*tls.Conn); ok {
		secure = new(t.ConnectionState())
		if len(secure.PeerCertificates) > 0 {
			a.Peer = secure.PeerCertificates[0]
		}
	}
	sc, _ := c.qm.ServerConn(a.Channel)
	if err := checkTLS(c.keys, &sc, secure); err != nil {
		c.sslEvent(&sc, ports.HostOf(a.Addr), err)
		return auth.Identity{}, refusalOf(err, mqi.MQRC_SSL_INITIALIZATION_ERROR)
	}
	err := cmp.Or(c.refuseExit(a.Channel), c.refuseEarly(a.Channel))
	if a.Given && secure == nil && !c.plainPasswords(nc.RemoteAddr()) {
		err = errors.New("a password needs TLS here; see PlainPasswords and PasswordProtection in qm.ini")
	}
	if err != nil {
		return auth.Identity{}, &portchannel.Refusal{ID: "AMQ5540E", Reason: mqi.MQRC_NOT_AUTHORIZED, Err: err}
	}
	c.early.Asks(ports.PairOf(nc.LocalAddr(), nc.RemoteAddr()), c.clk.Now())
	return c.qm.Access().AdmitClient(ctx, a)
}

func (g portGate) Enter(channel string, nc net.Conn) (leave func(), err error) {
	sc, _ := g.c.qm.ServerConn(channel)
	host := ports.HostOf(nc.RemoteAddr().String())
	if err := g.c.count(&sc, host); err != nil {
		return nil, refusalOf(err, mqi.MQRC_CHANNEL_NOT_AVAILABLE)
	}
	g.c.early.Connected(ports.PairOf(nc.LocalAddr(), nc.RemoteAddr()))
	return func() { g.c.uncount(&fap.Instance{Channel: channel}, host) }, nil
}

// refusalOf converts a refusal of the client protocol.
func refusalOf(err error, reason mqi.RC) error {
	r, ok := errors.AsType[*fap.Refusal](err)
	if !ok {
		return err
	}
	return &portchannel.Refusal{ID: cmp.Or(r.LogID(), "AMQ9631E"), Reason: reason, Err: r.Err}
}
