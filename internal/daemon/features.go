package daemon

import (
	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/daemon/clients"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// features collects what the packages above the core add to a queue manager.
type features struct {
	options   qmgr.Options
	providers []admin.Provider
}

// openManager opens the queue manager with every feature. Components start in the order of the list.
func (d *daemon) openManager() (*qmgr.Manager, error) {
	f := features{options: d.managerOptions()}
	executor.In(&f.options).Inserts = d.cfg.Inserts
	for _, add := range []func(*features) error{
		d.security.addSecurity,
		d.addRestoredSessions,
		d.addChannels,
		d.addAMQP,
		d.addClusters,
		d.addDistributedPubSub,
		addMonitor,
		d.addAudit,
		d.spans.addFeature,
		d.multi.addFeature,
		d.ha.addFeature,
		d.serving.addFeature,
		d.addFlows,
		d.addRehearsal,
		d.addGroup,
		d.addMQTT, // it stops before the others, which forward its wills
		addAdmin,  // takes the status providers of those above
		d.addClusterDisplays,
	} {
		if err := add(&f); err != nil {
			return nil, err
		}
	}
	m, err := qmgr.Open(f.options)
	d.diffs = diff.New(m, d.scratchCommands)
	d.diffs.BuiltIn = d.builtInListener
	d.diffs.Running = d.unappliedSources()
	d.applies = apply.New(m, d.diffs)
	d.applies.StartUp, d.applies.FlowRuns = d.startup.scriptTexts, d.flows.Runs
	d.applies.NoAutoStart = d.opt.NoAutoStart || d.opt.Temporary != nil && d.opt.Temporary.Confined
	return m, err
}

func addAdmin(f *features) error {
	executor.In(&f.options).Add(admin.Commands(f.providers...)...)
	return nil
}

func (d *daemon) managerOptions() qmgr.Options {
	name, group := qmdir.Account()
	listeners, services := d.hosts()
	return qmgr.Options{Name: d.opt.Name, Dir: d.dir, Store: d.store, Clock: d.clk, Log: d.log, User: name,
		Group: group, Version: Version, Listeners: listeners, Services: services, NoAutoStart: d.opt.NoAutoStart,
		Security: securityHost{d.security}, HostNames: clients.HostNames, InstallPath: d.opt.InstallPath, Configured: d.startup.configured.Load,
		NoFlowControl: d.cfg.NoFlowControl, NoFastPaths: d.cfg.NoFastPaths, Alarm: d.alarm}
}
