package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/backup"
	"github.com/qmgrd/qmgrd/internal/clock"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/vfs"
)

// BackupStopped writes a backup of a queue manager that is not running, and keeps it from starting meanwhile.
func BackupStopped(ctx context.Context, w io.Writer, dataDir, name string) error {
	dir, err := find(dataDir, name)
	if err != nil {
		return err
	}
	held, err := lock(dir, name)
	if err != nil {
		return err
	}
	defer held.Close()
	return backup.Write(ctx, w, backup.Source{Name: name, Dir: dir}, clock.Real().Now())
}

// Restore creates the queue manager in an archive. It appears in the data directory complete and checked, or not at all.
func Restore(dataDir string, archive *backup.Reader) error {
	dir := paths.Dir(dataDir, archive.QueueManager)
	if _, err := os.Lstat(dir); err == nil {
		return fmt.Errorf("%w: %s in %s; delete it first, or choose another directory with --data", ErrExists, archive.QueueManager, dataDir)
	}
	defer removeEmpty(missingDirs(dataDir))
	if err := usable(dataDir); err != nil {
		return err
	}
	sweep(dataDir)
	staging, err := os.MkdirTemp(dataDir, createPrefix)
	if err != nil {
		return err
	}
	if err = unpack(staging, archive); err == nil {
		err = os.Rename(staging, dir) // fails if the name was taken meanwhile
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(staging))
	}
	return vfs.OS().SyncDir(dataDir)
}

func unpack(dir string, archive *backup.Reader) error {
	if free, err := vfs.OS().Free(dir); err == nil && archive.Bytes > 0 && free < uint64(archive.Bytes) {
		return fmt.Errorf("the backup needs %d bytes, and the data directory has %d free", archive.Bytes, free)
	}
	for _, name := range append([]string{errorsDir}, store.SnapshotDirs...) {
		if err := os.Mkdir(filepath.Join(dir, name), 0o750); err != nil {
			return err
		}
	}
	if err := archive.Extract(dir); err != nil {
		return err
	}
	problems, err := store.Check(dir, vfs.OS())
	if err != nil {
		return err
	}
	if len(problems) > 0 {
		return fmt.Errorf("the store was already damaged when it was backed up: %s", problems[0])
	}
	return errors.Join(os.Chmod(filepath.Join(dir, iniName), 0o640), writeState(dir, state{StatusEndedNow, 0}))
}

// missingDirs lists dir and its parents as far as they do not exist, innermost first.
func missingDirs(dir string) []string {
	if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) || filepath.Dir(dir) == dir {
		return nil
	}
	return append([]string{dir}, missingDirs(filepath.Dir(dir))...)
}

func removeEmpty(dirs []string) {
	for _, dir := range dirs {
		_ = os.Remove(dir) // fails unless it is empty
	}
}
