package clients

import (
	"cmp"
	"context"
	"errors"
	"net"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/fap"
)

// identify asks the queue manager who a client is.
func (c *Server) identify(ctx context.Context, r fap.ConnectRequest) (auth.Identity, error) {
	a := &access.ClientAttempt{Channel: r.Instance.Channel, Addr: r.Peer.Addr.String(), User: r.User, ApplName: r.ApplName,
		ApplType: r.ApplType}
	credentials(a, &r)
	if t := r.Peer.TLS; t != nil && len(t.PeerCertificates) > 0 {
		a.Peer = t.PeerCertificates[0]
	}
	if c.qm.ChannelStopped(r.Instance.Channel) { // since the instance began
		return auth.Identity{}, mqi.E("MQCONN", r.Instance.Channel, mqi.MQRC_CHANNEL_NOT_AVAILABLE)
	}
	if err := c.checkProtections(a, &r); err != nil {
		c.log.Warn().Str(obs.FieldAMQ, "AMQ5540E").Msgf("client at %s on channel %s refused: %v", a.Addr, a.Channel, err)
		c.countRefusal(mqi.MQRC_NOT_AUTHORIZED, a.Channel, a.ApplName, err.Error())
		return auth.Identity{}, mqi.Wrap("MQCONN", a.Channel, mqi.MQRC_NOT_AUTHORIZED, err)
	}
	c.early.Asks(ports.PairOf(r.Peer.Local, r.Peer.Addr), c.clk.Now())
	return c.qm.Access().AdmitClient(ctx, a)
}

// checkProtections runs for each conversation, because a channel instance can be older than its settings.
func (c *Server) checkProtections(a *access.ClientAttempt, r *fap.ConnectRequest) error {
	switch {
	case !a.Given || r.Peer.TLS != nil:
	case c.protections.NoPlainPasswords && !r.Instance.PlainPasswords && !c.protections.ProtectPasswords:
		return errors.New("with PlainPasswords=NO, credentials from another machine need TLS; " + auth.FailClosedHint)
	case c.protections.ProtectPasswords:
		return errors.New("PasswordProtection=ALWAYS needs TLS; " + auth.FailClosedHint)
	}
	return cmp.Or(c.refuseExit(a.Channel), c.refuseEarly(a.Channel), c.keys.Recheck(r.Peer.TLS))
}

// credentials are those of MQCSP, or of compatibility mode.
func credentials(a *access.ClientAttempt, r *fap.ConnectRequest) {
	switch c := r.Auth; {
	case c != nil && (c.Token != "" || c.AuthType == mqi.MQCSP_AUTH_ID_TOKEN):
		a.Credentials = access.Credentials{Given: true, User: c.User, IsToken: true, Token: c.Token}
		a.Unreadable = r.Protected
	case c != nil && c.User != "":
		a.Credentials = access.Credentials{Given: true, User: c.User, Password: c.Password}
		a.Unreadable = r.Protected
	case r.Password != "": // with the short user id
		a.Credentials = access.Credentials{Given: true, User: r.User, Password: r.Password}
	}
}

// connected notes a client whose MQCONN has succeeded. Until then it counts as one that has not connected.
func (c *Server) connected(r fap.ConnectRequest, id auth.Identity) {
	c.early.Connected(ports.PairOf(r.Peer.Local, r.Peer.Addr))
	c.warnOfExit(r.Instance.Channel, r.Peer.Addr)
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.who[r.Instance]; w != nil {
		w.user, w.appl = id.User, r.ApplName
	}
}

// plainPasswords says whether a peer without TLS may send its password in clear: on this machine, and elsewhere when the
// operator says so.
func (c *Server) plainPasswords(a net.Addr) bool {
	t, ok := a.(*net.TCPAddr)
	return !c.protections.ProtectPasswords && (c.plainEverywhere || ok && t.IP.IsLoopback())
}
