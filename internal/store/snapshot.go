package store

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// Snapshotter is a store that can be copied while it is in use.
type Snapshotter interface {
	// Snapshot captures every unit of work that was durable before the call. The caller must close it.
	Snapshot(ctx context.Context) (*Snapshot, error)
}

// Snapshot is the state file and the log up to a point between two units of work. A copy of its files opens as a store
// does after a crash at that point.
//
// Only checkpoints change those bytes, so they are suspended until Close. Commits continue; see suspension.go.
type Snapshot struct {
	Files []SnapshotFile

	fs      vfs.FS
	dir     string
	state   *state          // nil if the store is closed
	replica *ReplicaLog     // nil unless the store is open and replicated
	valid   context.Context // ends before checkpoints resume
	release context.CancelCauseFunc
}

// SnapshotFile is the first Size bytes of a file, named relative to the store's directory.
type SnapshotFile struct {
	Name string
	Size int64
	Used []Range // in order; nil for the whole file. A copy may have zeros elsewhere
}

// SnapshotDirs are the directories that a restored store needs even if they are empty.
var SnapshotDirs = []string{"log", "big"}

// SnapshotClosed captures a store that is not open, including its saved NPMCLASS(HIGH) messages.
// The caller must prevent it from being opened.
func SnapshotClosed(dir string) (*Snapshot, error) {
	s, log := &Snapshot{fs: vfs.OS(), dir: dir}, newFiles(vfs.OS(), dir)
	s.valid, s.release = context.WithCancelCause(context.Background())
	segments, err := log.numbers(log.dir, segSuffix)
	for _, n := range segments {
		err = errors.Join(err, s.add(log.segName(uint32(n)), math.MaxInt64))
	}
	for _, optional := range []string{keptPath(dir), keptSpillPath(dir), log.durableName()} {
		if failure := s.add(optional, math.MaxInt64); !errors.Is(failure, fs.ErrNotExist) {
			err = errors.Join(err, failure)
		}
	}
	return s, errors.Join(err, s.addWholeFiles(log))
}

// Snapshot implements Snapshotter.
func (s *logStore) Snapshot(ctx context.Context) (*Snapshot, error) {
	suspended, err := s.suspendCheckpoints(ctx)
	if err != nil {
		return nil, err
	}
	s.state.repairMetaPages() // a backup that joins another makes no checkpoint, which would do this
	snapshot := &Snapshot{fs: s.opt.FS, dir: s.opt.Dir, state: s.state, replica: s.rep, valid: suspended.valid, release: suspended.cancel}
	listing := s.com.Between(func() { err = s.listFiles(snapshot) })
	<-listing.Done()
	err = errors.Join(err, listing.Err(), s.listPinned(snapshot))
	if err = cmp.Or(context.Cause(snapshot.valid), err); err != nil {
		snapshot.Close()
		return nil, err
	}
	return snapshot, nil
}

// listFiles runs between two batches of commits.
func (s *logStore) listFiles(snapshot *Snapshot) error {
	if s.rep != nil {
		return s.rep.listFiles(snapshot)
	}
	s.writeMark() // without it, damage in the last frame would pass for an unfinished write
	err := s.refuse()
	for _, seg := range s.files.below(math.MaxUint32) {
		limit := seg.size
		if seg == s.w.cur {
			limit = s.w.off
		}
		err = errors.Join(err, snapshot.add(seg.name, limit))
	}
	return errors.Join(err, snapshot.addWholeFiles(s.files))
}

// listPinned adds the segments before the log. Check reports one that is missing.
func (s *logStore) listPinned(snapshot *Snapshot) error {
	for _, id := range s.state.pins.ids() {
		if id.seg == segBig || !s.beforeLog(id) {
			break
		}
		if err := snapshot.add(s.files.segName(id.seg), math.MaxInt64); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func (s *Snapshot) addWholeFiles(log *files) error {
	big, err := log.numbers(log.big, "")
	for _, id := range big {
		err = errors.Join(err, s.add(log.bigName(id), math.MaxInt64))
	}
	return errors.Join(err, s.add(formatPath(s.dir), math.MaxInt64), s.add(statePath(s.dir), math.MaxInt64))
}

func (s *Snapshot) add(path string, limit int64) error {
	info, err := s.fs.Stat(path)
	if err != nil {
		return err
	}
	name, err := filepath.Rel(s.dir, path)
	s.Files = append(s.Files, SnapshotFile{Name: name, Size: min(info.Size(), limit)})
	return err
}

// Open reads one of Files, or its Used ranges one after another. Reads fail once the snapshot or the store is closed.
func (s *Snapshot) Open(f SnapshotFile) (io.ReadCloser, error) {
	file, err := s.fs.OpenFile(filepath.Join(s.dir, f.Name), os.O_RDONLY, 0)
	if err != nil {
		return nil, cmp.Or(context.Cause(s.valid), err)
	}
	if f.Used == nil {
		f.Used = []Range{{0, f.Size}}
	}
	parts := make([]io.Reader, len(f.Used))
	for i, r := range f.Used {
		parts[i] = io.NewSectionReader(file, r.Offset, r.Length)
	}
	return snapshotReader{Closer: file, in: io.MultiReader(parts...), valid: s.valid}, nil
}

// Close lets checkpoints resume.
func (s *Snapshot) Close() { s.release(ErrClosed) }

type snapshotReader struct {
	io.Closer
	in    io.Reader
	valid context.Context
}

func (r snapshotReader) Read(p []byte) (int, error) {
	n, err := r.in.Read(p)
	if cause := context.Cause(r.valid); cause != nil { // checked afterwards: a checkpoint may have overlapped the read
		return 0, cause
	}
	return n, err
}
