package paths

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// Owner returns the user and group that own a file.
func Owner(info fs.FileInfo) (uid, gid int) {
	stat := info.Sys().(*syscall.Stat_t)
	return int(stat.Uid), int(stat.Gid)
}

// SharedWithGroup reports whether a directory is writable by a group of this process, as Kubernetes leaves a volume.
func SharedWithGroup(dir string) bool {
	info, err := os.Stat(dir)
	if err != nil || info.Mode()&0o020 == 0 {
		return false
	}
	_, gid := Owner(info)
	groups, _ := os.Getgroups()
	return gid == os.Getegid() || slices.Contains(groups, gid)
}

// RequirePrivate refuses a file with secrets in a queue manager's directory if other users can read it.
//
// Access for a group that can write the directory is accepted, because that group could replace the file anyway.
// So is access for the group mqm in IBM's layout: its members are administrators, and can take a backup.
// If only the file was left group-writable, by a recursive chmod, and this process owns it, it is made private again.
func RequirePrivate(dir string, f *os.File) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	mode := info.Mode().Perm()
	_, gid := Owner(info)
	switch {
	case mode&0o077 == 0:
		return nil
	case mode&0o007 != 0:
	case InMQMLayout(filepath.Dir(dir)) && isMQMGroup(gid):
		return nil
	case sameGroup(dir, info) && SharedWithGroup(dir), mode&0o020 != 0 && f.Chmod(mode&^0o077) == nil:
		return nil
	}
	return fmt.Errorf("%s is readable by other users: run chmod 600 on it", f.Name())
}

func sameGroup(dir string, file fs.FileInfo) bool {
	info, err := os.Stat(dir)
	if err != nil {
		return false
	}
	_, dirGroup := Owner(info)
	_, fileGroup := Owner(file)
	return dirGroup == fileGroup
}

// ownsSystemDir reports whether this process runs as the user that the packages create.
func ownsSystemDir() bool {
	info, err := os.Stat(SystemDir)
	if err != nil {
		return false
	}
	uid, _ := Owner(info)
	return uid == os.Geteuid()
}
