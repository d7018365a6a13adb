package daemon

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/trial"
	"github.com/qmgrd/qmgrd/internal/ha/standby"
	"github.com/qmgrd/qmgrd/internal/ha/standby/readiness"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Where a waiting instance gets the definitions on which it tries its scripts. A replica has its own. A standby must not open a
// store that is being written, so the active instance keeps a copy for it.

// definitionsFile has the token of the active instance on its first line, and then the copy. It is as private as the store.
const definitionsFile = "standby.definitions"

// copyDefinitions returns nil unless this instance has caught up with a queue manager that runs.
func (r *replication) copyDefinitions(ctx context.Context) (definitions []byte, err error) {
	if instance := r.instance.Load(); instance != nil {
		instance.ReadIfInSync(ctx, func(log *store.ReplicaLog) { definitions, err = trial.CopyDefinitions(log) })
	}
	return definitions, err
}

// readDefinitions returns nil unless the active instance has written the file.
func (m *multiInstance) readDefinitions(active standby.Instance) ([]byte, error) {
	text, err := os.ReadFile(filepath.Join(m.dir, definitionsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	token, definitions, _ := bytes.Cut(text, []byte("\n"))
	if err != nil || string(token) != active.Token {
		return nil, err
	}
	return definitions, nil
}

// definitionsWriter keeps definitionsFile up to date.
type definitionsWriter struct {
	store store.Store
	files vfs.FS
	name  string
	token string

	current bool              // the file has been written, and the fields below describe it
	commits uint64            // of the store before it was last read
	digest  [sha256.Size]byte // of the copy
}

func (d *daemon) keepSharingDefinitions(ctx context.Context) error {
	active := d.multi.active
	w := definitionsWriter{store: d.store, files: vfs.Shared(active), name: filepath.Join(d.dir, definitionsFile), token: active.Token()}
	for failing := false; !d.life.State().Leaving(); {
		size, err := w.update()
		pause := readiness.Interval + trial.PauseAfter(size)
		if err != nil {
			w.withdraw()
			pause = trial.RetryPause
			if !failing {
				d.log.Warn().Err(err).Msg("a standby instance cannot try the commands of its start-up scripts")
			}
		}
		failing = err != nil
		select {
		case <-d.clk.After(pause):
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// update returns how many bytes it has read.
func (w *definitionsWriter) update() (int, error) {
	stats := w.store.Stats()
	if w.current && stats.Commits == w.commits {
		return 0, nil
	}
	definitions, err := trial.CopyDefinitions(w.store)
	if err != nil {
		return 0, err
	}
	digest := sha256.Sum256(definitions)
	if !w.current || digest != w.digest {
		if stats.SpaceForPuts < uint64(len(definitions)) { // the rest is promised to consumers and to the stop
			return 0, store.ErrFull
		}
		if err := w.write(definitions); err != nil {
			return 0, err
		}
	}
	w.current, w.commits, w.digest = true, stats.Commits, digest
	return len(definitions), nil
}

// write needs no sync, because the file does not count once this instance has ended.
func (w *definitionsWriter) write(definitions []byte) error {
	f, err := w.files.OpenFile(w.name+".new", os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(slices.Concat([]byte(w.token+"\n"), definitions), 0)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return w.files.Rename(w.name+".new", w.name)
}

// withdraw removes a copy that is out of date, which could block a switchover without cause.
func (w *definitionsWriter) withdraw() {
	w.current = false
	_ = errors.Join(w.files.Remove(w.name), w.files.Remove(w.name+".new")) // either may be missing
}
