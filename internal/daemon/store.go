package daemon

import (
	"errors"
	"fmt"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/nativeha"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/store"
)

func (d *daemon) storeOptions() store.Options {
	o := qmdir.StoreOptions(d.dir, d.cfg)
	if d.multi != nil {
		o.FS = vfs.Shared(d.multi.active)
	}
	if d.opt.FS != nil {
		o.FS = d.opt.FS
	}
	o.Clock, o.AcceptLoss, o.Progress = d.clk, d.opt.AcceptLoss, &d.progress
	o.Notice = func(n store.Notice) {
		warn := (*zerolog.Logger).Warn
		if d.opt.AcceptLoss { // these warnings are the only record of what is discarded
			warn = obs.WarnAlways
		}
		warn(d.log).Str(obs.FieldAMQ, "AMQ7048W").Msg(n.Text)
	}
	return o
}

func openLocalStore(qm string, o store.Options) (store.Store, error) {
	replicated, err := nativeha.IsReplicated(o.Dir)
	if err != nil {
		return nil, err
	}
	if replicated {
		return nil, fmt.Errorf("%s is an instance of a replicated queue manager, but qm.ini has no %s stanzas. Add them again, or "+
			"leave the group with qmgrd standalone %[1]s --accept-loss", qm, nativeha.InstanceStanza)
	}
	return store.Start(o)
}

// storeError says what to do about a store that cannot be opened.
func (p *process) storeError(err error) error {
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("%w: another process, perhaps qmgrd check, has the data of %s open: %v", qmdir.ErrRunning, p.opt.Name, err)
	case store.NeedsBackup(err):
		return fmt.Errorf("the data of queue manager %s is damaged: %w. qmgrd check %[1]s lists every error; restore the directory "+
			"from a backup, because this damage cannot be discarded", p.opt.Name, err)
	case errors.Is(err, store.ErrCorrupt):
		return fmt.Errorf("the data of queue manager %s is damaged: %w. qmgrd check %s lists every error; restore the directory "+
			"from a backup, or start with --accept-loss to discard the damaged data, which in the log can include everything written after it", p.opt.Name, err, p.opt.Name)
	}
	return err
}
