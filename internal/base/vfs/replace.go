package vfs

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// ErrCannotSyncDir means that Replace has replaced the file, but the directory is unreadable or does not support a sync.
var ErrCannotSyncDir = errors.New("the file was written, but its directory cannot be synced")

// Replace creates or replaces a file of the operating system. The new file takes the name only when it is complete and on disk,
// so a failure or a crash leaves the old file or the new one. A symbolic link is replaced, not followed.
//
// The file has the mode perm, less the umask, and belongs to this process's user, unless write changes that.
func Replace(name string, perm fs.FileMode, write func(*os.File) error) error {
	if info, err := os.Lstat(name); err == nil && info.IsDir() {
		return &fs.PathError{Op: "create", Path: name, Err: syscall.EISDIR}
	}
	dir := filepath.Dir(name)
	temporary := filepath.Join(dir, fmt.Sprintf(".%.32s-%.12s", filepath.Base(name), rand.Text()))
	f, err := os.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, perm)
	if err != nil {
		return &fs.PathError{Op: "create", Path: name, Err: errors.Unwrap(err)}
	}
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(temporary, name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(temporary))
	}
	err = OS().SyncDir(dir)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return fmt.Errorf("%w: %w", ErrCannotSyncDir, err)
	}
	return err
}

// ReplaceBytes is Replace for content that is in memory.
func ReplaceBytes(name string, perm fs.FileMode, data []byte) error {
	return Replace(name, perm, func(f *os.File) error {
		_, err := f.Write(data)
		return err
	})
}
