package daemon

import (
	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/diff"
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
	for _, add := range []func(*features) error{
		d.addSecurity,
		d.addChannels,
		d.addAMQP,
		d.addClusters,
		d.addDistributedPubSub,
		addMonitor,
		d.addMultiInstance,
		d.addNativeHA,
		d.addFlows,
		d.addGroup,
		addAdmin, // takes the status providers of those above
		d.addClusterDisplays,
	} {
		if err := add(&f); err != nil {
			return nil, err
		}
	}
	m, err := qmgr.Open(f.options)
	d.diffs = diff.New(m, d.scratchCommands)
	return m, err
}

func addAdmin(f *features) error {
	f.options.Commands = append(f.options.Commands, admin.Commands(f.providers...)...)
	return nil
}
