package daemon

import (
	"context"
	"net"
	"os"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

const progressLogEvery = 10 * time.Second

func (d *daemon) logProgress(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-d.clk.After(progressLogEvery):
		}
		if d.life.State().Served {
			return nil
		}
		if step := d.progress.String(); step != "" {
			d.log.Info().Msgf("queue manager %s is %s", d.opt.Name, step)
		}
	}
}

// startingStatus is the status until the start is complete.
func (d *daemon) startingStatus() api.Status {
	s := d.life.State()
	st := api.Status{Name: d.opt.Name, Status: s.Status(), PID: os.Getpid(), Version: Version,
		Socket: paths.Socket(d.opt.DataDir, d.opt.Name), Listeners: []api.Listener{}}
	if d.multi != nil {
		st.Instances, _ = qmdir.InstanceStatus(d.dir)
	}
	d.ha.addStatus(&st)
	st.Warnings = warningsOf(d.ha.findings(st.NativeHA))
	if step := d.progress.String(); step != "" && s.Phase != lifecycle.Waiting {
		st.Warnings = append(st.Warnings, step)
	}
	return st
}

// alive answers the watchdog. If the core is deadlocked it blocks, and systemd restarts the process.
func (d *daemon) alive() bool {
	d.qm.Status()
	d.qm.Defined(qmgr.ClassListener, qmdir.PortListener)
	select {
	case <-d.store.Failed():
		return false
	default:
		return true
	}
}

// consoleURL returns an address at which a browser on this machine finds the console, or "".
func (d *daemon) consoleURL() string {
	host, port, err := net.SplitHostPort(d.httpAddr)
	if err != nil {
		return ""
	}
	if net.ParseIP(host).IsUnspecified() {
		host = "localhost"
	}
	scheme := map[bool]string{false: "https", true: "http"}[d.opt.HTTPInsecure]
	return scheme + "://" + net.JoinHostPort(host, port) + "/console/"
}

// statusNow is what status shows.
func (d *daemon) statusNow() api.Status {
	st := api.Status{Name: d.opt.Name, Status: d.life.State().Status(), PID: os.Getpid(), Version: Version,
		Socket: paths.Socket(d.opt.DataDir, d.opt.Name), Listeners: []api.Listener{}, HTTP: d.httpAddr, Console: d.consoleURL()}
	for _, b := range d.listeners.Bound() {
		st.Listeners = append(st.Listeners, api.Listener(b))
	}
	d.addChannelPorts(&st)
	st.AddPort("Metrics", d.metricsAt)
	if member, ok := d.qm.Group().(interface{ Address() string }); ok {
		st.AddPort("Group", member.Address())
	}
	st.Certificates = d.security.certificates()
	if d.multi != nil {
		st.Instances, _ = qmdir.InstanceStatus(d.dir)
	}
	st.Awaited = d.quiesceWarnings()
	d.ha.addStatus(&st)
	st.Warnings = warningsOf(slices.Concat(d.ownFindings(st.NativeHA), d.pubsubFindings()))
	st.Warnings = append(st.Warnings, d.portWarnings()...)
	return st
}

// pubsubFindings gives the status PSMODE, unusable system queues, and a parent or child that cannot be reached.
func (d *daemon) pubsubFindings() []diagnosis.Finding {
	list := diagnosis.OfMode(d.qm)
	for _, f := range append(diagnosis.OfSystemQueues(d.qm), d.pubsub.Findings(false)...) {
		if f.Severe {
			list = append(list, f.WithWarning(f.Problem+": "+f.Kind+" "+f.Name+": "+f.Cause))
		}
	}
	return list
}
