package daemon

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
)

// openHistory opens the history of messages. Call it before openStore, so that the history has what a stop discards. Its period begins in
// startManager, because until then another instance may be active. It ends when the role leaves the directory.
func (d *daemon) openHistory(context.Context) error {
	o := history.Options{Settings: d.cfg.History, Dir: filepath.Join(d.dir, history.Folder), FS: vfs.OS(), Clock: d.clk,
		Memory: membudget.Limit(), MemoryShort: membudget.Short, SpaceForPuts: d.spaceForPuts,
		Report: func(err error) { d.log.Warn().Msg(err.Error()) }}
	if d.multi != nil {
		o.FS, o.Fence = vfs.Shared(d.multi.active), d.multi.active.Err
	}
	o.FS = cmp.Or(d.opt.historyFS, o.FS)
	d.history = history.New(o)
	if d.sim.Ready == nil { // in a simulation, each virtual second would cost a system call
		d.history.Watch()
	}
	if !d.opt.EndsProcess && d.opt.Temporary == nil { // in a simulation or a test's node, a stop must not depend on the scheduler
		d.atEnd(d.history.Close)
	}
	return nil
}

// spaceForPuts asks the accounting that refuses puts. A replica's disk counts too, because a put needs space on two instances.
func (d *daemon) spaceForPuts() (bytes uint64, known bool) {
	if d.ha != nil {
		instance := d.ha.instance.Load()
		if instance == nil {
			return 0, false
		}
		return instance.SpaceForPuts()
	}
	if !d.hasStore.Load() {
		return 0, false
	}
	stats := d.store.Stats()
	return stats.SpaceForPuts, stats.SpaceWarning > 0
}
