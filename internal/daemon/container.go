package daemon

import (
	"context"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// inContainer reports whether this start follows the conventions of IBM's container image.
func (o *Options) inContainer() bool { return o.Dev || o.Container }

// startupExecutor runs the commands of start-up scripts.
type startupExecutor struct {
	mqsc.Executor
	startup *startup
}

// Submit implements mqsc.Executor.
func (e startupExecutor) Submit(ctx context.Context, c *attr.Command) mqsc.Pending {
	if ctx.Err() != nil {
		return notRun{}
	}
	if c.Verb == "START" && c.Object == "LISTENER" {
		for _, listener := range e.startup.qm.Definitions(c.Name, qmgr.ClassListener) {
			e.startup.yieldPort(ctx, listener)
		}
	}
	if c.Verb == "DELETE" && c.Object == "LISTENER" && runsOn(c, e.startup.opt.Name) {
		err := e.startup.stopEarlyListener(ctx, c.Name)
		if err != nil {
			e.startup.log.Warn().Err(err).Msgf("listener %s cannot be stopped for its deletion", c.Name)
		}
	}
	e.startup.noteTestSecurity(c)
	return e.Executor.Submit(ctx, c)
}

// notRun is a command of a cancelled start. Having no reply, it ends its script.
type notRun struct{}

func (notRun) Wait(context.Context) *attr.Reply { return nil }

// yieldPort takes the port from the listener that a container is created with, if the given one needs it. It reports whether it did.
func (up *startup) yieldPort(ctx context.Context, to *objdef.Def) bool {
	builtIn := up.qm.Definitions(qmdir.PortListener, qmgr.ClassListener)
	if !up.opt.inContainer() || to.Name == qmdir.PortListener || len(builtIn) == 0 || builtIn[0].Get("CONTROL") == "MANUAL" ||
		listenerPort(builtIn[0]) != listenerPort(to) {
		return false
	}
	up.log.Info().Msgf("listener %s gives port %d to listener %s", qmdir.PortListener, listenerPort(to), to.Name)
	// A script's listener that is not started automatically leaves the port to the built-in one at later starts.
	commands := devNoPort
	if to.Get("CONTROL") == "MANUAL" {
		commands = stopPortListener
	}
	return up.runOwn(ctx, commands) == nil
}

func listenerPort(listener *objdef.Def) int64 {
	if port := listener.Int("PORT"); port != 0 {
		return port
	}
	return int64(containerPort)
}

// builtInListener returns the MQSC for the listener that a container defines by itself, or "".
func (p *process) builtInListener() string {
	if !p.opt.inContainer() || !p.qm.Defined(qmgr.ClassListener, qmdir.PortListener) {
		return ""
	}
	var builtIn *objdef.Def
	contested := p.opt.Dev
	for _, listener := range p.qm.Definitions("*", qmgr.ClassListener) {
		if listener.Name == qmdir.PortListener {
			builtIn = listener
		} else if listener.Get("CONTROL") != "MANUAL" && listenerPort(listener) == int64(containerPort) {
			contested = true
		}
	}
	control := "QMGR"
	if contested && builtIn != nil { // yieldPort may have changed it
		control = builtIn.Get("CONTROL")
	}
	return fmt.Sprintf("DEFINE LISTENER(%s) TRPTYPE(TCP) PORT(%d) CONTROL(%s)\n", qmdir.PortListener, containerPort, control)
}

// settleListeners starts a listener that the scripts defined for the built-in one's port. Otherwise the next start would have both.
func (up *startup) settleListeners(ctx context.Context) error {
	for _, listener := range up.qm.Definitions("*", qmgr.ClassListener) {
		if listener.Get("CONTROL") != "MANUAL" && !up.opt.NoAutoStart && up.yieldPort(ctx, listener) {
			return up.runOwn(ctx, "START LISTENER('"+listener.Name+"') IGNSTATE(YES)")
		}
	}
	return nil
}

func (up *startup) runOwn(ctx context.Context, commands string) error {
	s := &script{startup: up, name: "built-in configuration", id: auth.System(up.opt.Name), auto: true}
	return s.run(ctx, strings.NewReader(commands))
}

// warnOfDeveloperObjects reports a volume that was first used for development.
func (up *startup) warnOfDeveloperObjects() {
	if up.opt.Container && !(up.opt.Dev && devObjects()) && up.qm.Defined(qmgr.ClassChannel, "DEV.ADMIN.SVRCONN") {
		up.warn("the channels and users of an earlier start with --dev still exist and admit clients; " +
			"qmgrd check " + up.opt.Name + " --security shows how to remove them")
	}
}

// warnOfNoListener reports a container that no client can reach, as after the removal of a listener that had the built-in one's port.
func (d *daemon) warnOfNoListener() {
	if d.opt.Container && !d.opt.NoAutoStart && len(d.listeners.Bound()) == 0 && d.qm.Defined(qmgr.ClassListener, qmdir.PortListener) {
		d.log.Warn().Msgf("no listener is running, so clients cannot connect; add START LISTENER(%s) to a start-up script", qmdir.PortListener)
	}
}
