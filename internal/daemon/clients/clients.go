package clients

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/unapplied"
	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/daemon/config"
	"github.com/qmgrd/qmgrd/internal/daemon/ports"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/fap"
	"github.com/qmgrd/qmgrd/internal/server/fap/engine"
	"github.com/qmgrd/qmgrd/internal/server/portchannel"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// Server serves the client protocol on every port that is bound.
type Server struct {
	qm  *qmgr.Manager
	log *zerolog.Logger
	clk clock.Clock
	srv *fap.Server
	// local serves the programs on the Unix sockets. They have no channel, so channel status and balancing leave them out.
	local *fap.Server
	keys  *tlsconfig.Keys
	// channels serves the callers that are queue managers.
	channels *channel.Engine
	// plainEverywhere lets passwords come in clear from other machines too.
	plainEverywhere bool
	failOpen        bool
	protections     config.Protections
	// awaitedRule says why peers are refused until a start-up command has run. It may be nil.
	awaitedRule func(channel string) error
	// maxActive and maxChannels are MaxActiveChannels and MaxChannels of qm.ini; 0: no such limit.
	maxActive, maxChannels int
	repeats                *obs.Repeats
	early                  *ports.Early
	definitions            *unapplied.Clients
	open                   *openSockets // nil without Options.Breakable

	mu     invariants.Mutex
	active int                       // running instances
	inst   map[string]map[string]int // by channel and client address
	who    map[*fap.Instance]*client // what the queue manager knows of them
}

// client is what the last MQCONN of an instance told.
type client struct{ user, appl string }

// Options of New.
type Options struct {
	Manager   *qmgr.Manager
	Log       *zerolog.Logger
	Clock     clock.Clock
	Keys      *tlsconfig.Keys
	Channels  *channel.Engine
	Early     *ports.Early
	Clients   *unapplied.Clients // may be nil
	Config    config.Config
	Dev       bool // accept plaintext passwords from other machines
	Breakable bool // remember the sockets for CutSockets
	// AwaitedRule says why peers are refused until a start-up command has run. It may be nil.
	AwaitedRule func(channel string) error
	// Protocol gets its clock, logging and flow control from the fields above.
	Protocol fap.Options
}

// New creates the server for client channels and local programs.
func New(o Options) *Server {
	c := &Server{qm: o.Manager, log: o.Log, clk: o.Clock, keys: o.Keys, channels: o.Channels, early: o.Early, awaitedRule: o.AwaitedRule,
		definitions:     o.Clients,
		plainEverywhere: o.Config.PlainPasswords || o.Dev, failOpen: o.Config.FailOpen, protections: o.Config.Enforced(),
		maxChannels: int(o.Config.MaxChannels), maxActive: int(o.Config.MaxActiveChannels),
		inst: map[string]map[string]int{}, who: map[*fap.Instance]*client{}}
	if o.Breakable {
		c.open = &openSockets{}
	}
	c.repeats = obs.NewRepeats(c.clk)
	protocol := o.Protocol
	protocol.Clock, protocol.Log, protocol.Repeats, protocol.NoFlowControl = o.Clock, o.Log, c.repeats, o.Config.NoFlowControl
	c.local = fap.New(nil, protocol) // each connection brings its backend
	protocol.MessageChannel, protocol.WrongName = c.serveMessageChannel, c.noteWrongName
	c.srv = fap.New(c.backend(), protocol)
	return c
}

// Remote returns the protocol server of the client channels.
func (c *Server) Remote() *fap.Server { return c.srv }

// Gate applies the checks and limits of client channels to AMQP and MQTT channels.
func (c *Server) Gate() portchannel.Gate { return portGate{c} }

// Quiesce tells clients and local programs that the queue manager is ending. Clients that stay are disconnected, as by STOP CHANNEL.
func (c *Server) Quiesce() {
	c.srv.Quiesce(wire.QMQuiesce)
	c.srv.Dismiss()
	c.local.Quiesce(wire.QMQuiesce)
}

// Reconnect disconnects the clients and local programs that can reconnect.
func (c *Server) Reconnect() {
	var both sync.WaitGroup
	both.Go(func() { c.srv.Reconnect() })
	both.Go(func() { c.local.Reconnect() })
	both.Wait()
}

func (c *Server) backend() *engine.Backend {
	return &engine.Backend{Manager: c.qm, Start: c.start, Identify: c.identify, Connected: c.connected}
}

// Serve accepts the clients of one port until ctx ends. A port that is closed takes no more of them, and those that came
// through it stay.
func (c *Server) Serve(ctx context.Context, name string, l net.Listener) error {
	d := newDoorway(ctx, c, name, l)
	defer d.wg.Wait()
	return c.srv.Serve(ctx, d)
}

// start starts an instance of a channel, and adds a failure to the recent refusals.
func (c *Server) start(_ context.Context, p fap.Peer) (*fap.Instance, error) {
	instance, err := c.newInstance(p)
	if err != nil {
		c.noteRefusal(p.Channel, err)
	}
	return instance, err
}

func (c *Server) noteRefusal(channel string, err error) {
	if refusal, ok := errors.AsType[*fap.Refusal](err); ok {
		var code int32 = mqi.MQRC_SSL_INITIALIZATION_ERROR
		switch refusal.Code {
		case wire.CodeNoChannel:
			code = mqi.MQRC_UNKNOWN_CHANNEL_NAME
		case wire.CodeWrongType:
			code = mqi.MQRC_CHANNEL_CONFIG_ERROR
		case wire.CodeChannelUnavailable:
			code = mqi.MQRC_CHANNEL_NOT_AVAILABLE
		}
		c.countRefusal(code, channel, "a client", refusal.Err.Error())
	}
}

func (c *Server) noteWrongName(channel, application, name string) {
	c.countRefusal(mqi.MQRC_Q_MGR_NAME_ERROR, channel, application, "it asks for "+name)
}

func (c *Server) countRefusal(code int32, channel, application, detail string) {
	c.qm.Discards().Refused(discard.Decision{Reason: discard.OfCode(code), Code: code, Call: "MQCONN", Object: channel, Application: application}, detail)
}

// newInstance starts an instance of a channel, within its limits.
func (c *Server) newInstance(p fap.Peer) (*fap.Instance, error) {
	sc, chlType := c.qm.ServerConn(p.Channel)
	switch chlType {
	case "":
		return nil, &fap.Refusal{Code: wire.CodeNoChannel, Err: errors.New("no such channel; create it with DEFINE CHANNEL(" + p.Channel +
			") CHLTYPE(SVRCONN)")}
	case "SVRCONN":
	default:
		return nil, &fap.Refusal{Code: wire.CodeWrongType, Err: fmt.Errorf("it is of type %s, clients need a SVRCONN", chlType)}
	}
	host, _, err := net.SplitHostPort(p.Addr.String())
	if err != nil {
		return nil, err
	}
	if err := checkTLS(c.keys, &sc, p.TLS); err != nil {
		c.sslEvent(&sc, host, err)
		return nil, err
	}
	if err := c.refuseExit(sc.Name); err != nil {
		return nil, &fap.Refusal{Code: wire.CodeChannelUnavailable, ID: "AMQ9535E", Err: err}
	}
	if err := c.count(&sc, host); err != nil {
		return nil, err
	}
	i := &fap.Instance{Channel: sc.Name, QMgr: c.qm.Name(), Group: c.qm.QmgrDef().Get("QSGNAME"), QMID: c.qm.ID(), Heartbeat: sc.Heartbeat, MaxMsg: sc.MaxMsg,
		ShareCnv: sc.ShareCnv, Disconnect: time.Duration(sc.Disconnect) * time.Second, PlainPasswords: c.plainPasswords(p.Addr)}
	forget := c.definitions.Add((&unapplied.Catalog{Live: c.qm}).Definition(qmgr.Key{Class: qmgr.ClassChannel, Name: sc.Name}))
	i.Close = func() {
		forget()
		c.uncount(i, host)
	}
	c.mu.Lock()
	c.who[i] = &client{}
	c.mu.Unlock()
	return i, nil
}

// limit is the refusal of a client for want of an instance.
func limit(id, format string, a ...any) error {
	return &fap.Refusal{Code: wire.CodeChannelUnavailable, ID: id, Err: fmt.Errorf(format, a...)}
}

// count takes one of the instances that the channel and qm.ini allow. A channel that is stopped allows none.
func (c *Server) count(sc *qmgr.ServerConn, host string) error {
	qualifier, err := c.tryCount(sc, host)
	if qualifier != 0 && c.qm != nil {
		c.qm.RaiseEvent(mqi.Event{Reason: mqi.MQRC_CHANNEL_NOT_AVAILABLE, Qualifier: qualifier, Channel: sc.Name, ConnName: host})
	}
	return err
}

func (c *Server) tryCount(sc *qmgr.ServerConn, host string) (qualifier int32, err error) {
	if sc.Stopped {
		return 0, limit("AMQ9558E", "it is stopped; use START CHANNEL(%s) to accept clients", sc.Name)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	by := c.inst[sc.Name]
	all := 0
	for _, n := range by {
		all += n
	}
	switch {
	case c.maxChannels > 0 && c.active >= c.maxChannels:
		return mqi.MQRQ_MAX_CHANNELS, limit("AMQ9513E", "%d channels are in use, the limit set by MaxChannels in qm.ini", c.active)
	case c.maxActive > 0 && c.active >= c.maxActive:
		return mqi.MQRQ_MAX_ACTIVE_CHANNELS, limit("AMQ9513E", "%d channels are active, the limit set by MaxActiveChannels in qm.ini", c.active)
	case all >= int(sc.MaxInst):
		return mqi.MQRQ_SVRCONN_INST_LIMIT, limit("AMQ9489E", "%d instances are running, the limit set by MAXINST", all)
	case by[host] >= int(sc.MaxInstC):
		return mqi.MQRQ_CLIENT_INST_LIMIT, limit("AMQ9490E", "%d instances from %s are running, the limit set by MAXINSTC", by[host], host)
	}
	if by == nil {
		by = map[string]int{}
		c.inst[sc.Name] = by
	}
	by[host]++
	c.active++
	return 0, nil
}

func (c *Server) uncount(i *fap.Instance, host string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.who, i)
	c.active--
	by := c.inst[i.Channel]
	if by[host]--; by[host] <= 0 {
		delete(by, host)
	}
	if len(by) == 0 {
		delete(c.inst, i.Channel)
	}
}
