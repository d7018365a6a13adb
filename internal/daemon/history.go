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
		Report: func(err error) { d.log.Info().Msg(err.Error()) }})
	d.atEnd(d.history.Close)
	return nil
}
