package store

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// Replacing the files of a closed replicated store.

// Install replaces the store in dir, which must be closed and may be missing, by the received one.
func Install(fsys vfs.FS, dir string) error {
	if err := fsys.Rename(incomingPath(dir), readyPath(dir)); err != nil {
		return fmt.Errorf("store: install a snapshot: %w", err)
	}
	if err := finishInstall(fsys, dir); err != nil {
		return err
	}
	// Receive has checked it, so OpenReplica need not.
	(&state{fs: fsys, nat: fsys.(vfs.Native), path: statePath(dir), dir: dir}).sayClean(true)
	return nil
}

// finishInstall does nothing unless an installation has begun. It can be repeated after a crash at any step.
func finishInstall(fsys vfs.FS, dir string) error {
	if begun, err := exists(fsys, readyPath(dir)); err != nil || !begun {
		return err
	}
	lock, err := lockDir(fsys, dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	var format int
	for _, step := range []func() error{
		func() error { return fsys.SyncDir(dir) },
		func() error { return makeLogDirs(fsys, dir) },
		func() (err error) { format, err = replaceLog(fsys, dir); return err },
		func() error { return emptyDir(fsys, filepath.Join(dir, "big"), fsys.Remove) },
		func() error { return removeIfPresent(fsys, cleanPath(dir)) },
		func() error { return removeIfPresent(fsys, keptPath(dir)) },
		func() error { return removeIfPresent(fsys, keptSpillPath(dir)) },
		func() error { return fsys.SyncDir(dir) },
		func() error { return writeFormat(fsys, dir, format) },
		func() error { return fsys.Rename(readyPath(dir), statePath(dir)) },
		func() error { return fsys.SyncDir(dir) },
		func() error { return removeIncomingLog(fsys, dir) },
	} {
		if err := step(); err != nil {
			return fmt.Errorf("store: install a snapshot: %w", err)
		}
	}
	return nil
}

// replaceLog deletes the old log and renames the received segments. It returns the format of the new store.
func replaceLog(fsys vfs.FS, dir string) (format int, err error) {
	log, incoming := newFiles(fsys, dir), incomingFiles(fsys, dir)
	marker := filepath.Join(log.dir, "renaming"+incomingSuffix) // from its creation on, all segments are new ones
	renaming, err := exists(fsys, marker)
	if err != nil {
		return 0, err
	}
	segments, err := incoming.numbers(incoming.dir, incoming.suffix)
	if err != nil {
		return 0, err
	}
	if !renaming {
		if err := emptyDir(fsys, log.dir, fsys.Remove); err != nil || len(segments) == 0 {
			return formatReplicated, err
		}
		if err := writeFileAtomic(fsys, marker, nil); err != nil {
			return 0, err
		}
	}
	for _, no := range segments {
		if err := fsys.Rename(incoming.segName(uint32(no)), log.segName(uint32(no))); err != nil {
			return 0, err
		}
	}
	return formatReplicatedPinned, fsys.SyncDir(log.dir)
}

// emptyDir passes each file in dir to remove, except those of Receive, and syncs dir. A missing directory is empty.
func emptyDir(fsys vfs.FS, dir string, remove func(name string) error) error {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, name := range names {
		if err == nil && !strings.HasSuffix(name, incomingSuffix) {
			err = remove(filepath.Join(dir, name))
		}
	}
	if err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// DamagedDir is the subdirectory for the files of a store that was set aside.
const DamagedDir = "damaged"

// SetAside moves the files of the closed store in dir to DamagedDir, with the same layout. It can be repeated after a crash.
func SetAside(fsys vfs.FS, dir string) error {
	move := func(name string) error {
		if there, err := exists(fsys, name); err != nil || !there {
			return err
		}
		relative, err := filepath.Rel(dir, name)
		if err != nil {
			return err
		}
		to := filepath.Join(dir, DamagedDir, relative)
		if err := mkdirDurable(fsys, filepath.Dir(to)); err != nil {
			return err
		}
		if err := fsys.Rename(name, to); err != nil {
			return err
		}
		return fsys.SyncDir(filepath.Dir(to))
	}
	err := errors.Join(move(readyPath(dir)), move(statePath(dir)), move(cleanPath(dir)), move(keptPath(dir)), move(formatPath(dir)),
		move(keptSpillPath(dir)), emptyDir(fsys, filepath.Join(dir, "log"), move), emptyDir(fsys, filepath.Join(dir, "big"), move))
	if there, _ := exists(fsys, filepath.Dir(formatPath(dir))); there && err == nil {
		err = fsys.SyncDir(filepath.Dir(formatPath(dir)))
	}
	if err == nil {
		err = fsys.SyncDir(dir)
	}
	if err != nil {
		return fmt.Errorf("store: move the damaged store aside: %w", err)
	}
	return nil
}
