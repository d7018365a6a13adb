package store

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// An instance that is too far behind receives the state file and the pinned bodies of another one. The copy's files end in .in until it
// has been checked and accepted. From the rename to state.db.ready on, the old store is void, and every start completes the installation.

func incomingPath(dir string) string { return statePath(dir) + incomingSuffix }
func readyPath(dir string) string    { return statePath(dir) + ".ready" }

// Export makes a checkpoint and passes the state file and its pinned bodies to send. Checkpoints are suspended until send returns.
// Reads fail if Live or Close is waiting, or with ErrCopyCancelled.
func (r *ReplicaLog) Export(send func(at Applied, size int64, file io.Reader) error) error {
	s := r.s
	return r.export(func(at Applied, size int64, valid context.Context) error {
		ranges := s.state.pinnedRanges()
		if cause := context.Cause(valid); cause != nil {
			return cause
		}
		f, err := s.state.nat.OpenNative(s.state.path, os.O_RDONLY, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		file := io.NewSectionReader(f, 0, size)
		for _, pinned := range ranges {
			size += pinned.encodedSize()
		}
		in := io.MultiReader(&rangeEncoder{state: s.state, ranges: ranges}, file)
		return send(at, size, exportReader{r, snapshotReader{in: in, valid: valid}})
	})
}

// export calls send with a complete checkpoint and the size of the state file. valid ends before checkpoints resume.
func (r *ReplicaLog) export(send func(at Applied, size int64, valid context.Context) error) error {
	s := r.s
	// A new member cannot use a copy that does not name it, so it waits for a backup that began earlier.
	if last, err := s.state.applied(); err == nil && !bytes.Equal(last.Members, r.Applied().Members) {
		if err := s.Checkpoint(context.Background()); err != nil {
			return err
		}
	}
	suspended, err := s.suspendCheckpoints(context.Background())
	if err != nil {
		return err
	}
	defer suspended.cancel(ErrClosed)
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
	if cause := context.Cause(suspended.valid); cause != nil {
		return cause
	}
	if err != nil {
		return s.fail(err)
	}
	return send(at, size, suspended.valid)
}

// ExportIsExact reports whether the current export holds only whole units of work. Otherwise it lacks messages that later entries
// remove, without what those entries put, and is usable only together with them. That happens on a full disk, or if no new checkpoint
// was possible. The result holds for an export whose index is in the active instance's own term.
func (r *ReplicaLog) ExportIsExact() bool {
	r.s.ck.mu.Lock()
	defer r.s.ck.mu.Unlock()
	return r.exact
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

// Examine is Scrub at full speed, and checks the pages too.
func (r *ReplicaLog) Examine() error {
	s := r.s
	s.ck.run.Lock()
	defer s.ck.run.Unlock()
	if s.failure() != nil {
		return nil
	}
	err := s.state.verify(func(d damagedBody) bool { _ = s.examine(d.key); return true })
	if !IsDamage(err) {
		return nil
	}
	s.damage.structure.Store(true)
	return err
}

// Verify fails the store with the result of Examine.
func (r *ReplicaLog) Verify() {
	if err := r.Examine(); err != nil {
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
			size += uint64(allocated(info))
		}
	}
	return size
}

// allocated is the size of a file without its holes.
func allocated(info fs.FileInfo) int64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return min(info.Size(), stat.Blocks*512)
	}
	return info.Size()
}

// Terms say which export is accepted, and what is kept of the store that it replaces.
type Terms struct {
	DamagedBodies bool        // are accepted, and left to RepairBodies
	Old           *ReplicaLog // unless this store has a good copy, which the sender can still fetch; it may be nil
	Tail          *LogTail    // may be nil
	SawDamage     *bool       // is set if a body is damaged; it may be nil
}

func (terms Terms) tolerate(d damagedBody) bool {
	if terms.SawDamage != nil {
		*terms.SawDamage = true
	}
	if terms.Old != nil {
		if own, err := terms.Old.OwnCopy(d.key.q, d.key.s); err == nil && d.matches(own) {
			return false
		}
	}
	return terms.DamagedBodies
}

// Receive stores an export beside the store in o.Dir, checks every record, and returns what it stands for.
// Install or DiscardReceived must follow.
func (terms Terms) Receive(o Options, size int64, file io.Reader) (at Applied, err error) {
	fsys, dir := o.FS, o.Dir
	nat, ok := fsys.(vfs.Native)
	if !ok {
		return at, errors.New("store: this file system has no real files, bbolt needs one")
	}
	if installing, err := exists(fsys, readyPath(dir)); err != nil || installing {
		return at, cmp.Or(err, errors.New("store: the previous snapshot has not been installed yet"))
	}
	if err := DiscardReceived(fsys, dir); err != nil {
		return at, err
	}
	if missing := SpaceMissing(fsys, dir, size); missing > 0 {
		return at, fmt.Errorf("%w: the copy has %d MB, and %s needs %d MB more", ErrFull, megabytes(size), dir, megabytes(int64(missing)))
	}
	s := &state{fs: fsys, nat: nat, path: incomingPath(dir), dir: dir, names: incomingFiles(fsys, dir), progress: o.Progress}
	defer func() {
		if err != nil {
			_ = DiscardReceived(fsys, dir) // otherwise the next attempt removes it
		}
		if isFull(err) {
			err = full(err)
		}
	}()
	start, err := s.storeExport(file, size)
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
	s.complete.Store(true)
	if err = cmp.Or(s.loadPins(), s.verifyRecords(terms.tolerate)); err == nil {
		at, err = s.applied()
	}
	if err == nil && terms.Tail != nil {
		err = terms.Tail.copyAfter(at, o, start)
	}
	// The position is one in the sender's log. bbolt falls back on the previous commit if the last is damaged, so both need the change.
	for i := 0; i < 2 && err == nil; i++ {
		_, err = s.commit(func(t *stateTx) error { return t.setReplay(start) }, listAlways)
	}
	return at, errors.Join(err, s.close())
}

// storeExport writes the files of an export, and returns where the receiver's log begins.
func (s *state) storeExport(export io.Reader, size int64) (start position, err error) {
	step := s.progress.begin("receiving a copy of the data", size)
	defer step.end()
	rest := &io.LimitedReader{R: io.TeeReader(export, step), N: size}
	in := bufio.NewReader(rest)
	last, err := receiveRanges(s.names, in)
	if err != nil {
		return start, err
	}
	if last > 0 {
		start.seg = last + 2 // after a gap, so that a start does not take these files for retained segments
	}
	return start, s.nat.Durable(s.path, func() error {
		f, err := s.nat.OpenNative(s.path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
		if err != nil {
			return err
		}
		if _, err = io.CopyN(vfs.SyncInSteps(f), in, int64(in.Buffered())+rest.N); err == nil {
			err = f.Sync()
		}
		return errors.Join(err, f.Close())
	})
}

// DiscardReceived removes what Receive has stored, unless its installation has begun.
func DiscardReceived(fsys vfs.FS, dir string) error {
	if installing, err := exists(fsys, readyPath(dir)); err != nil || installing {
		return err
	}
	return errors.Join(removeIfPresent(fsys, incomingPath(dir)), removeIncomingLog(fsys, dir))
}

func removeIfPresent(fsys vfs.FS, name string) error {
	if err := fsys.Remove(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
