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
	st.AMQPPorts, st.MQTTPorts = d.channelPorts("AMQP"), d.channelPorts("MQTT")
	if d.multi != nil {
		st.Instances, _ = qmdir.InstanceStatus(d.dir)
	}
	st.Awaited = d.quiesceWarnings()
	st.Warnings = slices.Concat(st.Awaited, d.listenerWarnings())
	if d.controllerWarning != "" {
		st.Warnings = append(st.Warnings, d.controllerWarning)
	}
	st.Warnings = append(st.Warnings, d.security.statusWarnings()...)
	st.Warnings = append(st.Warnings, d.groupWarnings()...)
	if d.multi != nil {
		st.Warnings = append(st.Warnings, qmdir.StandbyWarnings(d.dir)...)
	}
	st.Warnings = append(st.Warnings, d.heldPublicationWarnings()...)
	st.Warnings = append(st.Warnings, d.pubsubWarnings()...)
	if err := d.isolation(); err != nil {
		st.Warnings = append(st.Warnings, err.Error())
	}
	d.ha.addStatus(&st)
	stats := d.store.Stats()
	if d.qm.DiskFull() || diagnosis.NoSpaceForPuts(stats) {
		st.Warnings = append(st.Warnings, "the disk is full: operations that need space are refused")
	}
	if d.ha == nil { // the status of the instances has it
		remedy := "stop the queue manager and run qmgrd check " + d.opt.Name + ", then restore a backup or start with --accept-loss"
		st.Warnings = append(st.Warnings, damageWarnings("the store", remedy, stats.Damaged, stats.Repairs)...)
	}
	return st
}

// pubsubWarnings reports PSMODE, unusable system queues, and a parent or child that cannot be reached.
func (d *daemon) pubsubWarnings() (warnings []string) {
	for _, f := range diagnosis.OfMode(d.qm) {
		warnings = append(warnings, f.Problem+": "+f.Cause)
	}
	for _, f := range append(diagnosis.OfSystemQueues(d.qm), d.pubsub.Findings(false)...) {
		if f.Severe {
			warnings = append(warnings, f.Problem+": "+f.Kind+" "+f.Name+": "+f.Cause)
		}
	}
	return warnings
}
