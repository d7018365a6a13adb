package daemon

import (
	"context"
	"strings"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/web"
)

// inContainer reports whether this start follows the conventions of IBM's container image.
func (d *daemon) inContainer() bool { return d.opt.Dev || d.opt.Container }

// startupExecutor runs the commands of start-up scripts.
type startupExecutor struct {
	web.Executor
	d *daemon
}

// Submit implements mqsc.Executor.
func (e startupExecutor) Submit(ctx context.Context, c *attr.Command) mqsc.Pending {
	if c.Verb == "START" && c.Object == "LISTENER" {
		for _, listener := range e.d.qm.Definitions(c.Name, qmgr.ClassListener) {
			e.d.yieldPort(ctx, listener)
		}
	}
	return e.Executor.Submit(ctx, c)
}

// yieldPort takes the port from the listener that a container is created with, if the given one needs it. It reports whether it did.
func (d *daemon) yieldPort(ctx context.Context, to *objdef.Def) bool {
	builtIn := d.qm.Definitions(qmdir.PortListener, qmgr.ClassListener)
	if !d.inContainer() || to.Name == qmdir.PortListener || len(builtIn) == 0 || builtIn[0].Get("CONTROL") == "MANUAL" ||
		listenerPort(builtIn[0]) != listenerPort(to) {
		return false
	}
	d.log.Info().Msgf("listener %s gives port %d to listener %s", qmdir.PortListener, listenerPort(to), to.Name)
	// A script's listener that is not started automatically leaves the port to the built-in one at later starts.
	commands := devNoPort
	if to.Get("CONTROL") == "MANUAL" {
		commands = stopPortListener
	}
	return d.runOwn(ctx, commands) == nil
}

func listenerPort(listener *objdef.Def) int64 {
	if port := listener.Int("PORT"); port != 0 {
		return port
	}
	return int64(containerPort)
}

// settleListeners starts a listener that the scripts defined for the built-in one's port. Otherwise the next start would have both.
func (d *daemon) settleListeners(ctx context.Context) error {
	for _, listener := range d.qm.Definitions("*", qmgr.ClassListener) {
		if listener.Get("CONTROL") != "MANUAL" && !d.opt.NoAutoStart && d.yieldPort(ctx, listener) {
			return d.runOwn(ctx, "START LISTENER('"+listener.Name+"') IGNSTATE(YES)")
		}
	}
	return nil
}

func (d *daemon) runOwn(ctx context.Context, commands string) error {
	s := &script{d: d, name: "built-in configuration", id: auth.System(d.opt.Name), auto: true}
	return s.run(ctx, strings.NewReader(commands))
}

// warnOfDeveloperObjects reports a volume that was first used for development.
func (d *daemon) warnOfDeveloperObjects() {
	if d.opt.Container && !(d.opt.Dev && devObjects()) && d.qm.Defined(qmgr.ClassChannel, "DEV.ADMIN.SVRCONN") {
		d.warn("the channels and users of an earlier start with --dev still exist and admit clients; " +
			"qmgrd check " + d.opt.Name + " --security shows how to remove them")
	}
}

// warnOfNoListener reports a container that no client can reach, as after the removal of a listener that had the built-in one's port.
func (d *daemon) warnOfNoListener() {
	if d.opt.Container && !d.opt.NoAutoStart && len(d.listeners.Bound()) == 0 && d.qm.Defined(qmgr.ClassListener, qmdir.PortListener) {
		d.log.Warn().Msgf("no listener is running, so clients cannot connect; add START LISTENER(%s) to a start-up script", qmdir.PortListener)
	}
}
