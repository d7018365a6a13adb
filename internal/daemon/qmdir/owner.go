package qmdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/base/paths"
)

// BecomeOwner makes a process of root continue as the owner of a queue manager's directory or, if there is none yet, of the
// data directory. Otherwise it would leave files that the owner cannot use. It returns the new user's name, or "" for no change.
func BecomeOwner(dataDir, qm string) (string, error) {
	if paths.InMQMLayout(dataDir) {
		return becomeMQM(qm)
	}
	if os.Geteuid() != 0 {
		return "", nil
	}
	dir := paths.Dir(dataDir, qm)
	info, err := os.Lstat(dir)
	exists := err == nil && qm != ""
	if exists && info.Mode()&fs.ModeSymlink != 0 {
		if err := paths.CheckLink(dataDir, qm); err != nil {
			return "", err
		}
		info, err = linkTarget(dataDir, qm)
		if err != nil {
			return "", err
		}
	}
	if !exists {
		if info, err = os.Stat(dataDir); err != nil {
			return "", nil
		}
	}
	uid, gid := paths.Owner(info)
	owner := uid // only the directory's owner is given root's files
	var shared []int
	if user, ok := takenOverBy(dir); ok && exists {
		uid, shared = user, []int{gid}
	}
	if uid == 0 {
		return "", nil
	}
	if _, err := os.Stat(filepath.Join(dir, "qm.ini")); exists && err == nil && owner != 0 { // a mistyped name may be any directory
		returnTo(owner, dir, ".")
	}
	return become(uid, gid, shared, dataDir)
}

// become gives up root for good. gid applies if the user has no account, and shared are groups in addition to the user's own.
func become(uid, gid int, shared []int, dataDir string) (string, error) {
	name, groups := strconv.Itoa(uid), []int{}
	if account, err := user.LookupId(name); err == nil {
		name, groups = account.Username, groupsOf(account)
		gid, _ = strconv.Atoi(account.Gid)
		if err := errors.Join(os.Setenv("HOME", account.HomeDir), os.Setenv("USER", name), os.Setenv("LOGNAME", name)); err != nil {
			return "", err
		}
	}
	if err := errors.Join(syscall.Setgroups(append(groups, shared...)), syscall.Setgid(gid), syscall.Setuid(uid)); err != nil {
		return "", fmt.Errorf("cannot act as user %s, who owns the data in %s; run the command as that user: %w", name, dataDir, err)
	}
	return name, nil
}

// ReturnToOwner gives root's files in a queue manager's directory to its owner, as BecomeOwner does, but the process stays root.
func ReturnToOwner(dataDir, qm string) error {
	dir, err := Find(dataDir, qm)
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	if paths.InMQMLayout(dataDir) {
		uid, _, err := MQMAccount()
		returnTo(uid, dir, ".")
		return err
	}
	info, err := os.Lstat(dir)
	if err == nil && info.Mode()&fs.ModeSymlink != 0 {
		info, err = linkTarget(dataDir, qm)
	}
	if err == nil {
		owner, _ := paths.Owner(info)
		returnTo(owner, dir, ".")
	}
	return err
}

// linkTarget describes the directory that a queue manager's link leads to. The caller has chosen the data directory, so links on the
// way to that are trusted, as they are for a queue manager without a link.
func linkTarget(dataDir, qm string) (fs.FileInfo, error) {
	resolved, err := filepath.EvalSymlinks(dataDir)
	if err != nil {
		return nil, err
	}
	_, info, err := paths.FollowOwnLinks(paths.Dir(resolved, qm))
	return info, err
}

func groupsOf(account *user.User) (groups []int) {
	ids, _ := account.GroupIds()
	for _, id := range ids {
		if n, err := strconv.Atoi(id); err == nil {
			groups = append(groups, n)
		}
	}
	return groups
}

// returnToOwner gives root's files at or below name in a queue manager's directory to the owner of that directory, as far as
// it can. The owner controls the directory, so links are left alone.
func returnToOwner(dir, name string) {
	if info, err := os.Stat(dir); err == nil {
		uid, _ := paths.Owner(info)
		returnTo(uid, dir, name)
	}
}

// returnTo is returnToOwner, unless the directory has been exchanged for one of another owner.
func returnTo(owner int, dir, name string) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return
	}
	defer root.Close()
	info, err := root.Stat(".")
	if err != nil {
		return
	}
	uid, gid := paths.Owner(info)
	if uid == 0 || uid != owner {
		return
	}
	_ = fs.WalkDir(root.FS(), name, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() && !entry.Type().IsRegular() {
			return nil
		}
		if f, err := root.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0); err == nil {
			if info, err := f.Stat(); err == nil {
				if stat := info.Sys().(*syscall.Stat_t); stat.Uid == 0 && (info.IsDir() || stat.Nlink == 1) {
					_ = f.Chown(uid, gid) // fails on a read-only mount
				}
			}
			f.Close()
		}
		return nil
	})
}

// SetMode restricts the queue manager's directory, unless another user owns it.
//
// The volume of a container may next be used by another uid of the same group. So group access that it has been given stays, and
// directories are searchable by the group, which makes "chmod -R g+rw" enough to share them.
func SetMode(dir string, mode fs.FileMode, container bool) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	uid, _ := paths.Owner(info)
	if (uid == os.Geteuid() || os.Geteuid() == 0) && !(container && paths.SharedWithGroup(dir)) {
		if err := os.Chmod(dir, mode); err != nil {
			return err
		}
	}
	if !container {
		return nil
	}
	// The slash makes the walk follow a link to the directory.
	return filepath.WalkDir(dir+"/", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			if info, err := entry.Info(); err == nil && info.Mode()&0o010 == 0 {
				_ = os.Chmod(path, info.Mode()|0o010) // fails for a directory of another user
			}
		}
		return nil
	})
}

// Account is the user and group this process runs as; numbers where the system has no names for them.
func Account() (name, group string) {
	name, group = strconv.Itoa(os.Getuid()), strconv.Itoa(os.Getgid())
	if u, err := user.LookupId(name); err == nil {
		name = u.Username
	}
	if g, err := user.LookupGroupId(group); err == nil {
		group = g.Name
	}
	return name, group
}
