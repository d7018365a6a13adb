package clients

import (
	"context"
	"crypto/tls"
	"net"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/fap"
)

// Server implements qmgr.ClientHost.
var _ qmgr.ClientHost = (*Server)(nil)

// Instances lists the channel instances that run on the wanted channels.
func (c *Server) Instances(wanted func(channel string) bool) []qmgr.ChannelInstance {
	return c.srv.MapStatus(wanted, func(s fap.Status) qmgr.ChannelInstance { return c.instance(&s) })
}

func (c *Server) instance(s *fap.Status) qmgr.ChannelInstance {
	i := qmgr.ChannelInstance{Channel: s.Channel, ConnName: ports.HostOf(s.ConnName), Local: local(s.Local), Number: s.Number,
		Product: s.Product, Stopping: s.Stopping, Getting: s.Waiting, Conversations: s.Shared, MaxConversations: s.MaxShared,
		Heartbeat: s.Heartbeat, Started: s.Started, LastCall: s.LastCall, Calls: s.Calls, BytesIn: s.BytesIn, BytesOut: s.BytesOut,
		BuffersIn: s.BuffersIn, BuffersOut: s.BuffersOut}
	c.mu.Lock()
	if w := c.who[s.Instance]; w != nil {
		i.User, i.Appl = w.user, w.appl
	}
	c.mu.Unlock()
	if t := s.TLS; t != nil {
		i.SecProt = map[uint16]string{tls.VersionTLS12: "TLSV12", tls.VersionTLS13: "TLSV13"}[t.Version]
		i.Cipher = auth.CipherSpecOf(t.Version, t.CipherSuite)
		if len(t.PeerCertificates) > 0 {
			x := t.PeerCertificates[0]
			i.Peer, i.Issuer = auth.SubjectOf(x).String(), auth.NameOf(x.Issuer).String()
		}
	}
	return i
}

// EndInstances ends those that match.
func (c *Server) EndInstances(force bool, match func(*qmgr.ChannelInstance) bool) int {
	chosen := map[*fap.Instance]bool{}
	for _, s := range c.srv.Status() {
		if i := c.instance(&s); match(&i) {
			chosen[s.Instance] = true
		}
	}
	if len(chosen) == 0 {
		return 0
	}
	return c.srv.Stop(func(i *fap.Instance) bool { return chosen[i] }, force)
}

// AwaitEnded waits for the instances of a channel that were told to end.
func (c *Server) AwaitEnded(ctx context.Context, channel string) {
	c.srv.AwaitStopped(ctx, func(i *fap.Instance) bool { return i.Channel == channel })
}

// local is an address as LOCLADDR shows it: host(port).
func local(addr string) string {
	h, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	return h + "(" + port + ")"
}
