package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sort"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// OS returns the operating system's files.
func OS() FS { return osFS{} }

type osFS struct{}

var (
	_ FS     = osFS{}
	_ Native = osFS{}
)

func (osFS) OpenFile(name string, flag int, perm fs.FileMode) (File, error) {
	// A data file is never a link: who can write the directory must not be able to lead us elsewhere.
	f, err := openFile(name, flag|syscall.O_NOFOLLOW, perm)
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

func (osFS) OpenNative(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return openFile(name, flag|syscall.O_NOFOLLOW, perm)
}

func openFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	f, err := os.OpenFile(name, flag, perm)
	if err == nil && flag&(os.O_WRONLY|os.O_RDWR) != 0 {
		discardOldWriteError(f)
	}
	return f, err
}

func (osFS) Durable(_ string, commit func() error) error {
	invariants.Blocking("a commit of the state file")
	return commit()
}

func (osFS) Rename(from, to string) error                 { return os.Rename(from, to) }
func (osFS) Remove(name string) error                     { return os.Remove(name) }
func (osFS) RemoveAll(name string) error                  { return os.RemoveAll(name) }
func (osFS) MkdirAll(name string, perm fs.FileMode) error { return os.MkdirAll(name, perm) }
func (osFS) Stat(name string) (fs.FileInfo, error)        { return os.Lstat(name) }

func (osFS) List(dir string) ([]string, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	names, err := f.Readdirnames(-1)
	sort.Strings(names)
	return names, err
}

func (osFS) SyncDir(dir string) error {
	invariants.Blocking("a sync of a directory")
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

func (osFS) Lock(name string) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	if err := lockFile(f); err != nil {
		f.Close()
		if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EACCES) {
			return nil, fmt.Errorf("lock %s: %w", name, ErrLocked)
		}
		return nil, &fs.PathError{Op: "lock", Path: name, Err: err}
	}
	discardOldWriteError(f)
	return heldLock{f}, nil
}

type heldLock struct{ file *os.File }

// Close unlocks first: a child process that has not yet executed its program shares the file, and would keep the lock.
func (l heldLock) Close() error { return errors.Join(unlockFile(l.file), l.file.Close()) }

// Locked reports whether somebody holds the lock of a file, without taking it: who asks must not keep another from it.
func Locked(name string) (bool, error) {
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer f.Close()
	held, err := fileLocked(f)
	if err != nil {
		err = &fs.PathError{Op: "lock", Path: name, Err: err}
	}
	return held, err
}

func (osFS) Free(dir string) (uint64, error) {
	space, err := SpaceOf(dir)
	return space.Free, err
}

type osFile struct{ *os.File }

func (f osFile) Size() (int64, error) {
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}

// writeZeros stands in for a system call that reserves space.
func writeZeros(w io.WriterAt, off, size int64) error {
	buf := make([]byte, min(max(size, 0), 1<<20))
	for size > 0 {
		n := min(size, int64(len(buf)))
		if _, err := w.WriteAt(buf[:n], off); err != nil {
			return err
		}
		off, size = off+n, size-n
	}
	return nil
}
