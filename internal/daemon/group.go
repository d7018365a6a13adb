package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// GroupDir is the subdirectory that makes a queue manager a member of a queue-sharing group.
const GroupDir = paths.GroupDir

// GroupOpener adds the membership in a group directory to a queue manager's options and returns its metrics.
// The program supplies it, so that only programs that need etcd link it.
type GroupOpener func(dir string, o *qmgr.Options) (obs.Source, error)

// addGroup must follow every feature that adds a router.
func (d *daemon) addGroup(f *features) error {
	dir := filepath.Join(d.dir, GroupDir)
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if d.opt.OpenGroup == nil {
		return fmt.Errorf("queue manager %s is in a queue-sharing group; start it with qmgrd start", d.opt.Name)
	}
	metrics, err := d.opt.OpenGroup(dir, &f.options)
	d.metrics = append(d.metrics, metrics)
	return err
}

// finishGroupStart logs why the group could not be joined, and starts the deferred commands. Call it after the start-up scripts.
func (up *startup) finishGroupStart() {
	if err := up.qm.GroupProblem(); err != nil && up.qm.Group() == nil {
		up.log.Error().Str(obs.FieldAMQ, "AMQ8597E").Msg(err.Error())
	}
	if len(up.deferred) > 0 {
		up.group.Go("deferred commands", up.runDeferred)
	} else {
		up.markConfigured()
	}
}
