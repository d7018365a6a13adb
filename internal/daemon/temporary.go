package daemon

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/devaccess"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web"
)

// Temporary are the options of a queue manager for tests, which package temporary runs.
type Temporary struct {
	// Sockets stay bound between restarts. Listen, HTTP, AMQP and MQTT name their addresses.
	Sockets []*net.TCPListener
	AMQP    string
	MQTT    string
	// Confined starts no program, opens no other port, and calls no other host.
	Confined bool
	// Setup is MQSC that runs before Options.Scripts.
	Setup string
	// Access admits clients on every channel. It may be nil.
	Access *devaccess.Temporary
	// Restart is web.TestControls.Restart.
	Restart func(done func(error))
	// Attach is called before Options.Ready.
	Attach func(Controls)
}

// Controls are what a test can do to a running queue manager.
type Controls struct{ d *daemon }

// Reset discards all messages and retained publications.
func (c Controls) Reset() error { return qmgr.Reset(c.d.qm) }

// BreakConnections cuts off the clients as a network failure would, and returns when their units of work are backed out.
func (c Controls) BreakConnections() {
	conns := c.d.qm.Connections().Clients()
	c.d.clients.CutSockets()
	for _, conn := range conns {
		conn.Break()
	}
}

// AskToReconnect makes the next stop one that reconnectable clients outlast, like endmqm -r.
func (c Controls) AskToReconnect() { c.d.life.Send(lifecycle.Reconnect{}) }

var errConfined = errors.New("a temporary queue manager starts no programs, and listens only on the ports that it has printed")

func (p *process) confined() bool { return p.opt.Temporary != nil && p.opt.Temporary.Confined }

// testControls is nil unless the queue manager is temporary.
func (d *daemon) testControls() *web.TestControls {
	if d.opt.Temporary == nil {
		return nil
	}
	return &web.TestControls{Reset: Controls{d}.Reset, Break: Controls{d}.BreakConnections, Restart: d.opt.Temporary.Restart}
}

func (up *startup) runSetup(ctx context.Context) error {
	if up.opt.Temporary == nil {
		return nil
	}
	s := &script{startup: up, name: "built-in configuration", id: auth.System(up.opt.Name)}
	setup := up.opt.Temporary.Setup
	if up.temporaryDev() && setup != "" { // it is blank at a restart
		setup = up.devText(&dev{}) + setup
		for _, name := range imageListeners {
			setup += idleListener(name)
		}
		up.warnOfDevVariables()
	}
	err := s.run(ctx, strings.NewReader(setup))
	if exception := up.temporaryAccess(); exception != nil {
		exception.Attach(up.qm.Access(), up.log)
	}
	return err
}

func (p *process) temporaryAccess() *devaccess.Temporary {
	if p.opt.Temporary == nil {
		return nil
	}
	return p.opt.Temporary.Access
}

// temporaryDev reports --temporary --dev. That leaves Options.Dev off, which would read /etc/mqm and let variables open ports.
func (p *process) temporaryDev() bool { return p.temporaryAccess() != nil && p.temporaryAccess().Dev }

// noteTestSecurity looks at a script's command before it runs.
func (up *startup) noteTestSecurity(c *attr.Command) {
	switch exception := up.temporaryAccess(); {
	case exception == nil:
	case c.Verb == "ALTER" && c.Peek("CHLAUTH") == "DISABLED":
		exception.DisableRules()
	case exception.Dev && c.Name == "DEV.AUTHINFO" && c.Peek("CHCKCLNT") == auth.CheckAll:
		up.log.Warn().Msg("a temporary queue manager uses DEV.AUTHINFO only after ALTER QMGR CONNAUTH(DEV.AUTHINFO)")
	}
}

func (up *startup) warnOfDevVariables() {
	names := []string{devaccess.Variable, "MQ_DEV", "MQ_ENABLE_METRICS"}
	for _, u := range devUsers {
		names = append(names, u.env, u.env+"_FILE")
	}
	for _, name := range names {
		if os.Getenv(name) != "" {
			up.log.Warn().Msgf("%s is ignored: with --temporary, --dev only adds the developer objects, and any password is accepted", name)
		}
	}
}

// skipsPort reports a command of a script that failed only because it would open another port. Scripts for real queue managers
// have such commands, and a test uses the ports that are already open.
func (up *startup) skipsPort(r *attr.Reply) bool {
	return up.confined() && (r.RC == mqi.MQRCCF_LISTENER_NOT_STARTED || r.RC == mqi.MQRCCF_BIND_FAILED)
}

// toleratesRepeat reports whether a command may fail for having nothing to do. A temporary queue manager runs its scripts only
// once, so there that is a mistake, except in START and STOP: channels also start and stop by themselves.
func (up *startup) toleratesRepeat(src *mqsc.Source) bool {
	if up.opt.Temporary == nil {
		return true
	}
	c, err := mqsc.ParseSource(src)
	return err == nil && (c.Verb == "START" || c.Verb == "STOP")
}
