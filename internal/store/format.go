package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// The directory: meta/format says who may read the rest. Its number rises when a layout is added that older programs
// do not know; nothing is ever changed in place.

const (
	formatLog    = 2 // log/ in front of state.db
	formatChunks = 3 // state.db may hold chunked bodies; set when the first one is written

	formatReplicated = 4 // the log holds replicated entries; an ordinary store never has it

	formatPinned = 5 // as 3, and state.db may refer to bodies in log/ and big/; a replicated store never has it

	formatReplicatedPinned = 6 // as 4, and state.db may refer to bodies in log/

	formatPatched           = 7 // as 5, and headers in the log and in state.db may be patches
	formatReplicatedPatched = 8 // as 6, and headers in state.db may be patches

	formatKeptSpill = 9 // as 7, and the kept file may refer to messages in kept.spill; a replicated store never has it

	formatNewest = formatKeptSpill
)

func isReplicatedFormat(n int) bool {
	return n == formatReplicated || n == formatReplicatedPinned || n == formatReplicatedPatched
}

const formatWord = "qmgrd-store"

func formatPath(dir string) string { return filepath.Join(dir, "meta", "format") }
func statePath(dir string) string  { return filepath.Join(dir, "state.db") }

// readFormat returns 0 when there is no format file.
func readFormat(fsys vfs.FS, dir string) (int, error) {
	name := formatPath(dir)
	b, err := readFile(fsys, name, 256)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("store: read %s: %w", name, err)
	}
	var n int
	if _, err := fmt.Sscanf(string(b), formatWord+" %d\n", &n); err != nil || n < 1 ||
		string(b) != formatText(n) {
		return 0, corrupt(name, "offset 0", fmt.Sprintf("%q is not a format line", b))
	}
	return n, nil
}

func formatText(n int) string { return fmt.Sprintf("%s %d\n", formatWord, n) }

func writeFormat(fsys vfs.FS, dir string, n int) error {
	if err := mkdirDurable(fsys, filepath.Join(dir, "meta")); err != nil {
		return err
	}
	return writeFileAtomic(fsys, formatPath(dir), []byte(formatText(n)))
}

// requireFormat makes sure that the format file durably has at least the ordinary format n, or its replicated counterpart.
func (s *logStore) requireFormat(n int) error {
	if s.opt.replicated && n >= formatPinned {
		n++
	}
	if int(s.format.Load()) >= n {
		return nil
	}
	s.formatting.Lock()
	defer s.formatting.Unlock()
	have, err := readFormat(s.opt.FS, s.opt.Dir)
	if err == nil && (have < n || s.formatUnsynced) {
		err = writeFormat(s.opt.FS, s.opt.Dir, max(have, n))
		s.formatUnsynced = err != nil
	}
	if err == nil {
		s.format.Store(int32(max(have, n)))
	}
	return err
}

// checkFormat refuses what this program cannot read.
func checkFormat(fsys vfs.FS, dir string) (int, error) {
	n, err := readFormat(fsys, dir)
	if err != nil {
		return 0, err
	}
	if n > formatNewest {
		return 0, fmt.Errorf("store: %s has format %d, this program reads up to %d: use the program that wrote it, "+
			"or a newer one", dir, n, formatNewest)
	}
	return n, nil
}

// lockDir makes sure that one process at a time works in dir.
func lockDir(fsys vfs.FS, dir string) (io.Closer, error) {
	l, err := fsys.Lock(filepath.Join(dir, "store.lock"))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("store: %s is in use by another process: %w", dir, err)
	}
	if err != nil {
		return nil, fmt.Errorf("store: lock %s: %w", dir, err)
	}
	return l, nil
}

// readFile reads a whole file of at most limit bytes.
func readFile(fsys vfs.FS, name string, limit int64) ([]byte, error) {
	f, err := fsys.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	n, err := f.Size()
	if err != nil {
		return nil, err
	}
	if n > limit {
		return nil, corrupt(name, "size", fmt.Sprintf("%d bytes, at most %d expected", n, limit))
	}
	b := make([]byte, n)
	if _, err := f.ReadAt(b, 0); err != nil && err != io.EOF {
		return nil, err
	}
	return b, nil
}

// writeFileAtomic leaves the old content or the new one, durably.
func writeFileAtomic(fsys vfs.FS, name string, b []byte) error {
	tmp := name + ".new"
	f, err := fsys.OpenFile(tmp, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(b, 0); err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err == nil {
		err = fsys.Rename(tmp, name)
	}
	if err == nil {
		err = fsys.SyncDir(filepath.Dir(name))
	}
	return err
}

// mkdirDurable makes a directory, and those above it, that a power cut does not take away.
func mkdirDurable(fsys vfs.FS, dir string) error {
	if ok, err := exists(fsys, dir); ok || err != nil {
		return err
	}
	up := filepath.Dir(dir)
	if up != dir {
		if err := mkdirDurable(fsys, up); err != nil {
			return err
		}
	}
	if err := fsys.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return fsys.SyncDir(up)
}

// exists tells a missing file from one that cannot be looked at.
func exists(fsys vfs.FS, name string) (bool, error) {
	_, err := fsys.Stat(name)
	if err == nil {
		return true, nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return false, err
}
