package qmdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// usersName is the password file in a manager's folder.
const usersName = "users"

// UsersFile returns the path of the password file.
func UsersFile(dir string) string { return filepath.Join(dir, usersName) }

// ReadUsers reads the password file of a manager; without one there are no users. One that others can read is refused,
// because hashes are worth guessing at.
func ReadUsers(dir string) (*auth.Users, error) {
	name := UsersFile(dir)
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return auth.NewUsers(), nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if err := paths.RequirePrivate(dir, f); err != nil {
		return nil, err
	}
	b := make([]byte, st.Size())
	if n, err := f.ReadAt(b, 0); n < len(b) {
		return nil, err
	}
	u, err := auth.ParseUsers(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return u, nil
}

// writeUsers replaces the password file as a whole. It belongs to whom the folder belongs to.
func writeUsers(dir string, u *auth.Users) error {
	return vfs.Replace(UsersFile(dir), 0o600, func(f *os.File) error {
		_, err := f.Write(u.Format())
		if st, serr := os.Stat(dir); serr == nil {
			if sys, ok := st.Sys().(*syscall.Stat_t); ok && os.Geteuid() == 0 {
				err = errors.Join(err, f.Chown(int(sys.Uid), int(sys.Gid)))
			}
		}
		return err
	})
}

// EditUsers changes the password file of a manager, running or not. One change at a time.
func EditUsers(dataDir, qm string, edit func(*auth.Users) error) error {
	dir, err := Find(dataDir, qm)
	if err != nil {
		return err
	}
	if IsReplicated(dir) {
		return EditStoredUsers(activeUsers{dataDir, qm}, edit)
	}
	return EditUsersFile(dir, edit)
}

func EditUsersFile(dir string, edit func(*auth.Users) error) error {
	l, err := vfs.OS().Lock(filepath.Join(dir, usersName+".lock"))
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("another process is changing the users in %s; try again", dir)
	}
	if err != nil {
		return err
	}
	defer l.Close()
	u, err := ReadUsers(dir)
	if err != nil {
		return err
	}
	if err := edit(u); err != nil {
		return err
	}
	return writeUsers(dir, u)
}

// ListUsers shows the users of a manager.
func ListUsers(dataDir, qm string) ([]auth.User, error) {
	dir, err := Find(dataDir, qm)
	if err != nil {
		return nil, err
	}
	var u *auth.Users
	if IsReplicated(dir) {
		u, err = ReadStoredUsers(activeUsers{dataDir, qm})
	} else {
		u, err = ReadUsers(dir)
	}
	if err != nil {
		return nil, err
	}
	return u.List(), nil
}
