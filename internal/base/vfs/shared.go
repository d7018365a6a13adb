package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// Role is a process's right to change a directory that another host may take over.
type Role interface {
	// Err returns nil while no other host can have taken over. It does no I/O.
	Err() error
	// Confirm is Err after a reply from the file server. It blocks while the server does not answer.
	Confirm() error
}

// Shared is OS for a directory that another host may take over.
//
// An NFS client sends its pending calls when an outage ends, even those of a process that has exited. It drops only the writes to
// files that had a lock. So Shared locks each file that it opens for writing, truncates only under that lock, and begins a rename or a
// removal only when the server has just answered.
func Shared(role Role) FS { return sharedFS{role: role} }

type sharedFS struct {
	osFS
	role Role
}

var _ Native = sharedFS{}

func changeIf(check func() error, op, name string, do func() error) error {
	if err := check(); err != nil {
		return &fs.PathError{Op: op, Path: name, Err: err}
	}
	return do()
}

// OpenNative takes no lock, because bbolt takes its own.
func (s sharedFS) OpenNative(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return s.open(name, flag, perm, func(*os.File) error { return nil })
}

func (s sharedFS) OpenFile(name string, flag int, perm fs.FileMode) (File, error) {
	f, err := s.open(name, flag, perm, lockFileShared)
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

func (s sharedFS) open(name string, flag int, perm fs.FileMode, lock func(*os.File) error) (*os.File, error) {
	if flag == os.O_RDONLY {
		return s.osFS.OpenNative(name, flag, perm)
	}
	return openInRole(s.role, name, flag|syscall.O_NOFOLLOW, perm, lock)
}

func openInRole(role Role, name string, flag int, perm fs.FileMode, lock func(*os.File) error) (*os.File, error) {
	if err := role.Err(); err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	f, err := openFile(name, flag&^os.O_TRUNC, perm)
	if err != nil {
		return nil, err
	}
	if flag&os.O_RDWR != 0 {
		err = lock(f)
	}
	if err == nil {
		err = role.Err() // a lock that was granted after a takeover protects nothing
	}
	if err != nil {
		f.Close()
		return nil, &fs.PathError{Op: "lock", Path: name, Err: err}
	}
	if flag&os.O_TRUNC != 0 {
		if err := f.Truncate(0); err != nil {
			f.Close()
			return nil, err
		}
	}
	return f, nil
}

func (s sharedFS) Rename(from, to string) error {
	return changeIf(s.role.Confirm, "rename", from, func() error { return s.osFS.Rename(from, to) })
}

func (s sharedFS) Remove(name string) error {
	return changeIf(s.role.Confirm, "remove", name, func() error { return s.osFS.Remove(name) })
}

func (s sharedFS) RemoveAll(name string) error {
	return changeIf(s.role.Confirm, "remove", name, func() error { return s.osFS.RemoveAll(name) })
}

func (s sharedFS) MkdirAll(name string, perm fs.FileMode) error {
	return changeIf(s.role.Err, "mkdir", name, func() error { return s.osFS.MkdirAll(name, perm) })
}

// LockedFile returns the file of a lock from OS. Writes to it fail when a file server has given the lock away.
func LockedFile(lock io.Closer) (*os.File, error) {
	held, ok := lock.(heldLock)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return held.file, nil
}

// ConfirmLock returns nil if a file server still accepts a lock from OS. It rewrites and syncs a byte of the locked file, because a
// read can come from the client's cache. A full disk is the server's answer too.
func ConfirmLock(lock io.Closer) error {
	f, err := LockedFile(lock)
	if err != nil {
		return err
	}
	first := []byte{'\n'}
	if _, err = f.ReadAt(first, 0); err == nil || err == io.EOF {
		_, err = f.WriteAt(first, 0)
	}
	if err == nil {
		err = f.Sync()
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return nil
	}
	return err
}
