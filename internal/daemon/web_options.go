package daemon

import (
	"net"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/server/web"
	"github.com/qmgrd/qmgrd/internal/store"
)

// earlyWebOptions are the options that need no queue manager.
func (d *daemon) earlyWebOptions() web.Options {
	o := web.Options{Name: d.opt.Name, Clock: d.clk, Log: d.log, Admins: web.Admins{UID: os.Getuid(), Group: d.cfg.AdminGroup},
		Metrics: []obs.Source{buildInfo}, Status: d.startingStatus, Support: d.earlySupport(),
		Stop:      func(mode store.StopMode) { d.life.Send(StopRequest{Mode: mode, Why: "a command"}) },
		Reconnect: func() { d.life.Send(lifecycle.Reconnect{}) }}
	if d.multi != nil {
		o.Stop, o.Switchover = d.multi.stopBoth, d.multi.prepareSwitchover
	}
	if d.ha != nil {
		o.Stuck, o.Metrics = d.ha.stuck, append(o.Metrics, d.ha.samples)
		o.Link, o.Dir = d.ha.link, d.dir
	}
	return o
}

func (d *daemon) webOptions(loopbackAdmin bool) web.Options {
	o := d.earlyWebOptions()
	o.Manager, o.Store, o.Status = d.qm, d.store, d.statusNow
	o.Metrics = append(o.Metrics, d.metrics...)
	o.Network, o.Remote, o.Commands = network{d}, d.runRemote, d.commands
	o.CheckCertificate, o.CheckLoginIssuer = d.security.keys.RecheckHTTPS, d.security.keys.CheckLoginIssuer
	o.SecurityFindings, o.Users = d.security.checkSecurity, d.security.storedUsers()
	o.PasswordFile = passwordFile{d.security}
	o.ServeMQI = func(c net.Conn, peer auth.Identity, pid int) { d.clients.ServeLocal(d.group.Context(), c, peer, pid) }
	o.Flows, o.FlowAdmin, o.Diff = d.flows.ServeFlow, d.flows, d.diffs
	o.Apply = d.applies
	o.Examiner, o.Manual, o.Support = d.examiner(), d.opt.Manual, d.runningSupport()
	o.ErrorLog = filepath.Join(d.dir, qmdir.ErrorsDir, "AMQERR01.LOG")
	o.Changes, o.Trace, o.History = d.changes, &d.traces, d.history
	o.LoopbackAdmin, o.Test = loopbackAdmin, d.testControls()
	return o
}
