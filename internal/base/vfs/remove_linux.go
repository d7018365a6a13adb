package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// isOnlyUser reports whether a file has no name, and no other descriptor or mapping in any process. Linux grants a write lease only then.
func isOnlyUser(f *os.File) bool {
	var st unix.Stat_t
	if unix.Fstat(int(f.Fd()), &st) != nil || st.Nlink > 0 {
		return false
	}
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		return false
	}
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK)
	return err == nil
}
