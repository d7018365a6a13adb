package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/vfs"
)

// An instance that is too far behind receives the state file of another one. The copy is state.db.in until it has been checked
// and accepted. From its rename to state.db.ready on, the old store is void, and every start completes the installation.

func incomingPath(dir string) string { return statePath(dir) + ".in" }
func readyPath(dir string) string    { return statePath(dir) + ".ready" }

// Export makes a checkpoint and passes the state file to send. Checkpoints are suspended until send returns. Reads fail if
// Live or Close is waiting.
func (r *ReplicaLog) Export(send func(at Applied, size int64, file io.Reader) error) error {
	s := r.s
	r.exports.Add(1)
	defer r.exports.Add(-1)
	if err := s.Checkpoint(context.Background()); err != nil {
		return err
	}
	s.ck.run.Lock()
	defer s.ck.run.Unlock()
	s.ck.mu.Lock()
	complete := r.complete
	s.ck.mu.Unlock()
	if !complete || r.interrupted() {
		return errInterrupted
	}
	at, err := s.state.applied()
	if err == nil && s.state.overwritten() { // bbolt has fallen back on a commit in the middle of a checkpoint
		err = corrupt(s.state.path, "meta page", "the last commit is damaged")
	}
	var size int64
	if err == nil {
		err = s.state.view(func(tx *bolt.Tx) error { size = tx.Size(); return nil })
	}
	if err != nil {
		return s.fail(err)
	}
	f, err := s.state.nat.OpenNative(s.state.path, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return send(at, size, exportReader{r, io.NewSectionReader(f, 0, size)})
}

type exportReader struct {
	log *ReplicaLog
	in  io.Reader
}

func (e exportReader) Read(p []byte) (int, error) {
	if e.log.interrupted() {
		return 0, errInterrupted
	}
	return e.in.Read(p)
}

// Verify reads the whole state file, and fails the store if it is damaged.
func (r *ReplicaLog) Verify() {
	r.s.ck.run.Lock()
	defer r.s.ck.run.Unlock()
	if r.s.failure() != nil {
		return
	}
	if err := r.s.state.verify(); IsDamage(err) {
		r.Fail(err)
	}
}

// SpaceMissing returns how many more bytes must be free in dir before Receive accepts a snapshot.
func SpaceMissing(fsys vfs.FS, dir string, size int64) uint64 {
	free, err := fsys.Free(dir)
	if err != nil {
		return 0 // the write itself will tell
	}
	return max(uint64(size+minReserve), free) - free
}

// DiskUsage returns the bytes that the store in dir occupies.
func DiskUsage(fsys vfs.FS, dir string) (size uint64) {
	files := []string{statePath(dir)}
	segments, _ := fsys.List(filepath.Join(dir, "log")) // there may be no store
	for _, name := range segments {
		files = append(files, filepath.Join(dir, "log", name))
	}
	for _, name := range files {
		if info, err := fsys.Stat(name); err == nil {
			size += uint64(info.Size())
		}
	}
	return size
}

// Receive stores an exported state file beside the store in o.Dir, checks every record, and returns what it stands for.
// Install or DiscardReceived must follow.
func Receive(o Options, size int64, file io.Reader) (at Applied, err error) {
	fsys, dir := o.FS, o.Dir
	nat, ok := fsys.(vfs.Native)
	if !ok {
		return at, errors.New("store: this file system has no real files, bbolt needs one")
	}
	if err := DiscardReceived(fsys, dir); err != nil {
		return at, err
	}
	if missing := SpaceMissing(fsys, dir, size); missing > 0 {
		return at, fmt.Errorf("%w: the copy has %d MB, and %s needs %d MB more", ErrFull, megabytes(size), dir, megabytes(int64(missing)))
	}
	s := &state{fs: fsys, nat: nat, path: incomingPath(dir), dir: dir, names: newFiles(fsys, dir), progress: o.Progress}
	defer func() {
		if err != nil {
			_ = DiscardReceived(fsys, dir) // otherwise the next attempt removes it
		}
	}()
	err = nat.Durable(s.path, func() error {
		f, err := nat.OpenNative(s.path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
		if err != nil {
			return err
		}
		step := o.Progress.begin("receiving a copy of the data", size)
		defer step.end()
		if _, err = io.CopyN(vfs.SyncInSteps(f), io.TeeReader(file, step), size); err == nil {
			err = f.Sync()
		}
		return errors.Join(err, f.Close())
	})
	if err == nil {
		err = verifyPages(nat, s.path, everyPage, s.progress)
	}
	if err != nil {
		return at, err
	}
	db, info, err := s.open(s.path, false)
	if err != nil {
		return at, err
	}
	s.use(db, info)
	if err = s.verifyRecords(); err == nil {
		at, err = s.applied()
	}
	// The position is one in the sender's log. bbolt falls back on the previous commit if the last is damaged, so both need the change.
	for i := 0; i < 2 && err == nil; i++ {
		_, err = s.commit(func(t *stateTx) error { return t.setReplay(position{}) }, listAlways)
	}
	return at, errors.Join(err, s.close())
}

// DiscardReceived removes what Receive has stored, if anything.
func DiscardReceived(fsys vfs.FS, dir string) error { return removeIfPresent(fsys, incomingPath(dir)) }

func removeIfPresent(fsys vfs.FS, name string) error {
	if err := fsys.Remove(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Install replaces the store in dir, which must be closed and may be missing, by the received state file.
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
	for _, step := range []func() error{
		func() error { return fsys.SyncDir(dir) },
		func() error { return makeLogDirs(fsys, dir) },
		func() error { return emptyDir(fsys, filepath.Join(dir, "log"), fsys.Remove) },
		func() error { return emptyDir(fsys, filepath.Join(dir, "big"), fsys.Remove) },
		func() error { return removeIfPresent(fsys, cleanPath(dir)) },
		func() error { return removeIfPresent(fsys, keptPath(dir)) },
		func() error { return fsys.SyncDir(dir) },
		func() error { return writeFormat(fsys, dir, formatReplicated) },
		func() error { return fsys.Rename(readyPath(dir), statePath(dir)) },
		func() error { return fsys.SyncDir(dir) },
	} {
		if err := step(); err != nil {
			return fmt.Errorf("store: install a snapshot: %w", err)
		}
	}
	return nil
}

// emptyDir passes each file in dir to remove, and syncs dir. A missing directory is empty.
func emptyDir(fsys vfs.FS, dir string, remove func(name string) error) error {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, name := range names {
		if err == nil {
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
		emptyDir(fsys, filepath.Join(dir, "log"), move), emptyDir(fsys, filepath.Join(dir, "big"), move))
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
