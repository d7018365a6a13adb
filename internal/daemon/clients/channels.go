package clients

import (
	"fmt"
	"net"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/channel"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// serveMessageChannel runs a message channel that arrived at a listener.
func (c *Server) serveMessageChannel(nc net.Conn, id *wire.ID) {
	c.early.Connected(ports.PairOf(nc.LocalAddr(), nc.RemoteAddr()))
	if err := c.refuseEarly(id.Channel); err != nil {
		c.log.Warn().Str(obs.FieldAMQ, "AMQ5540E").Msgf("queue manager at %s refused: %v", nc.RemoteAddr(), err)
		return
	}
	c.channels.Serve(nc, id)
}

// exitOf returns an exit that a channel names, or "".
func (c *Server) exitOf(name string) string {
	if o := c.qm.Lookup(objdef.ClassChannel, name); o != nil {
		if d := o.Def(); d != nil {
			return channel.NamedExit(d)
		}
	}
	return ""
}

// refuseExit keeps out the clients that an exit should have checked.
func (c *Server) refuseExit(name string) error {
	if err := c.protections.Access.Refusal; err != nil {
		return err
	}
	if exit := c.exitOf(name); exit != "" && !c.failOpen {
		return fmt.Errorf("it has %s, and qmgrd cannot call exits; %s", exit, auth.FailClosedHint)
	}
	return nil
}

// warnOfExit logs that a client was admitted without the exit that its channel names, if it names one.
func (c *Server) warnOfExit(name string, from net.Addr) {
	const id = "AMQ9535W"
	exit := c.exitOf(name)
	warn := func(who string) {
		c.qm.Log().Warn().Str(obs.FieldAMQ, id).Str("channel", name).Msgf("channel %s admitted %s without calling %s, because "+
			"qmgrd cannot call exits. Protect the channel with TLS, CHLAUTH or CONNAUTH, then clear the attribute", name, who, exit)
	}
	if exit != "" && c.repeats.Allow(id+name, func(left int) { warn(fmt.Sprintf("%d more clients", left)) }) {
		warn("a client at " + from.String())
	}
}

func (c *Server) refuseEarly(channel string) error {
	if c.awaitedRule == nil {
		return nil
	}
	return c.awaitedRule(channel)
}
