package daemon

import (
	"context"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
)

// openHistory precedes openStore, so that the history has what a stop discards. Its period begins in startManager, because until
// then another instance may be active.
func (d *daemon) openHistory(context.Context) error {
	d.history = history.New(history.Options{Settings: d.cfg.History, Dir: filepath.Join(d.dir, history.Folder), FS: vfs.OS(), Clock: d.clk,
		Memory: membudget.Limit(), MemoryShort: membudget.Short,
		SpaceForPuts: d.spaceForPuts, Fence: d.multi.confirmActive,
		Report: func(err error) { d.log.Warn().Msg(err.Error()) }})
	if d.sim.Ready == nil { // in a simulation, each virtual second would cost a system call
		d.history.Watch()
	}
	d.atEnd(d.history.Close)
	return nil
}

// spaceForPuts is not known until this instance is active.
func (d *daemon) spaceForPuts() (bytes uint64, known bool) {
	if !d.storeOpen.Load() {
		return 0, false
	}
	stats := d.store.Stats()
	return stats.SpaceForPuts, stats.SpaceWarning > 0
}

// confirmActive is fenceUnlessActive with an error for an embedded queue manager, whose process goes on. m may be nil.
func (m *multiInstance) confirmActive() error {
	m.fenceUnlessActive()
	if m == nil || m.active == nil {
		return nil
	}
	return m.active.Err()
}
