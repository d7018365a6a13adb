package replica

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Operations on the directory of an instance that is not running.

func orOS(fsys vfs.FS) vfs.FS {
	if fsys == nil {
		return vfs.OS()
	}
	return fsys
}

// lockDirectory excludes other instances even while the store is not open.
func lockDirectory(fsys vfs.FS, dir string) (io.Closer, error) {
	lock, err := fsys.Lock(filepath.Join(dir, "replica.lock"))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%s is in use by a running instance: %w", dir, err)
	}
	return lock, err
}

// MarkNew records that dir was just created, so that its store may be replaced by the group's. An ordinary store without this mark
// counts as data to convert. fsys may be nil.
func MarkNew(fsys vfs.FS, dir string) error {
	if replicated, err := IsReplicated(fsys, dir); err != nil {
		return err
	} else if replicated {
		return fmt.Errorf("%s already belongs to a replicated queue manager", dir)
	}
	return identityFile{orOS(fsys), dir, formatLinked}.write(identity{phase: phaseNew, id: randomID()})
}

// MarkRestored records that the directory of a stopped instance may be out of date, as after the restore of a disk snapshot.
// fsys may be nil.
func MarkRestored(fsys vfs.FS, dir string) error {
	lock, err := lockDirectory(orOS(fsys), dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	return identityFile{orOS(fsys), dir, formatLinked}.markCopied()
}

// IsReplicated reports whether dir belongs to a replicated queue manager. fsys may be nil.
func IsReplicated(fsys vfs.FS, dir string) (bool, error) {
	switch id, err := (identityFile{orOS(fsys), dir, formatLinked}).read(); {
	case err == nil && id.phase != phaseConverting, errors.Is(err, errIdentityDamaged):
		return true, nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return false, err
	}
	kind, err := store.KindOf(orOS(fsys), dir)
	if errors.Is(err, store.ErrCorrupt) {
		return false, nil // opening the store reports it
	}
	return kind == store.Replicated, err
}

// NeverJoined reports whether dir was created for an instance, and has not received the group's data.
func NeverJoined(dir string) bool {
	id, err := identityFile{vfs.OS(), dir, formatLinked}.read()
	kind, _ := store.KindOf(vfs.OS(), dir) // opening the store reports an error
	return err == nil && id.phase == phaseNew && kind != store.Replicated
}

// Standalone makes a stopped instance, or a restored backup of one, an ordinary queue manager. It applies the whole local log, which may
// lack the last commits, and removes the identity. It can be repeated after a crash, and does nothing to an ordinary queue manager.
func Standalone(o store.Options) error {
	o.FS = orOS(o.FS)
	if replicated, err := IsReplicated(o.FS, o.Dir); err != nil || !replicated {
		return err
	}
	lock, err := lockDirectory(o.FS, o.Dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	file := identityFile{o.FS, o.Dir, formatLinked}
	id, _ := file.read() // IsReplicated has accepted a missing or damaged one
	kind, err := store.KindOf(o.FS, o.Dir)
	if err != nil {
		return err
	}
	if kind == store.NoStore || id.phase == phaseDiscarding {
		return fmt.Errorf("%s has no data: it is waiting for a copy from another instance", o.Dir)
	}
	if kind == store.Replicated && !o.AcceptLoss {
		// Damage found only after the next step would leave the instance unable to rejoin by itself.
		log, err := store.OpenReplica(o)
		if err != nil {
			return err
		}
		log.Verify()
		if err := errors.Join(log.Err(), log.Close()); err != nil {
			return err
		}
	}
	convert := store.Unreplicate
	if kind == store.Replicated {
		// The store is about to contain entries that may not be committed, so it must never act as a member again.
		if err := file.write(identity{phase: phaseLeaving, id: randomID()}); err != nil {
			return err
		}
	} else if id.phase == phaseLeaving {
		convert = store.FinishUnreplicate
	}
	if err := convert(o); err != nil {
		return fmt.Errorf("%w; the queue manager cannot start until this command has succeeded", err)
	}
	if err := o.FS.Remove(file.path()); err != nil {
		return err
	}
	return o.FS.SyncDir(o.Dir)
}
