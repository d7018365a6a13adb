package keydb

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth/tlsconfig/keyfile"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// atFile calls use with a name for the file that passes no symbolic link. Root works from within the file's directory meanwhile,
// so that another user cannot redirect the path after it has been checked.
func atFile(name string, use func(name string) error) error {
	resolved, _, err := paths.FollowOwnLinks(name)
	if err != nil {
		return err
	}
	if os.Geteuid() != 0 {
		return use(resolved)
	}
	before, err := os.Open(".")
	if err != nil {
		return err
	}
	defer before.Close()
	dir, base := filepath.Split(resolved)
	if err := os.Chdir(dir); err != nil {
		return err
	}
	if entered, _ := syscall.Getwd(); entered != filepath.Clean(dir) {
		return errors.Join(fmt.Errorf("%s changed while it was being opened", dir), before.Chdir())
	}
	err = use(base)
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		failed.Path = resolved
	}
	return errors.Join(err, before.Chdir())
}

// readFile reads a regular file of limited size.
func readFile(name string) (data []byte, info fs.FileInfo, err error) {
	err = atFile(name, func(at string) error {
		f, err := os.OpenFile(at, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err = f.Stat()
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() {
			return fmt.Errorf("%s is not a regular file", name)
		}
		data, err = keyfile.ReadOpen(f)
		return err
	})
	return data, info, err
}

// writeFile replaces a file atomically. Root gives it to the owner of like or, if that is nil, of its directory.
func writeFile(name string, data []byte, mode fs.FileMode, like fs.FileInfo) error {
	return atFile(name, func(at string) error {
		old, err := os.Lstat(at)
		if err == nil && !old.Mode().IsRegular() {
			return fmt.Errorf("%s is not a regular file", name)
		}
		if like == nil {
			dir, err := os.Stat(filepath.Dir(at))
			if err != nil {
				return err
			}
			like = dir
		}
		err = vfs.Replace(at, mode, func(f *os.File) error {
			_, err := f.Write(data)
			if uid, gid := paths.Owner(like); err == nil && os.Geteuid() == 0 && uid != 0 {
				err = f.Chown(uid, gid)
			}
			if err != nil || old == nil {
				return err
			}
			return keepGroupAccess(f, old)
		})
		if errors.Is(err, vfs.ErrCannotSyncDir) {
			return nil
		}
		return err
	})
}

// keepGroupAccess lets a group go on reading a file that its owner has shared with that group alone, such as the queue manager's.
func keepGroupAccess(f *os.File, old fs.FileInfo) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	owner, _ := paths.Owner(info)
	oldOwner, group := paths.Owner(old)
	if owner != oldOwner || old.Mode()&0o047 != 0o040 {
		return nil
	}
	if err := f.Chown(-1, group); err != nil {
		return fmt.Errorf("%s would lose its group %d; run the command as root or as a member: %w", old.Name(), group, errors.Unwrap(err))
	}
	return f.Chmod(0o640)
}

// lockTimeout bounds the wait for other commands that change a database in the same directory.
const lockTimeout = time.Minute

// lockDirectory keeps other commands on this host from changing the databases beside name, until the result is closed.
func lockDirectory(name string) (dir *os.File, err error) {
	err = atFile(name, func(at string) error {
		dir, err = os.Open(filepath.Dir(at))
		return err
	})
	if err != nil {
		return nil, err
	}
	for start := time.Now(); time.Since(start) < lockTimeout; time.Sleep(10 * time.Millisecond) {
		err = syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return dir, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			break
		}
	}
	return nil, errors.Join(fmt.Errorf("the directory of %s cannot be locked: %w", name, err), dir.Close())
}
