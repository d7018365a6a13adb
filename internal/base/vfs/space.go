package vfs

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

// Space describes a file system, in bytes. Free is what an unprivileged writer can still use.
type Space struct{ Total, Used, Free uint64 }

// SpaceOf measures the file system that holds dir.
func SpaceOf(dir string) (Space, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return Space{}, &fs.PathError{Op: "statfs", Path: dir, Err: err}
	}
	block := blockSize(&st)
	return Space{Total: st.Blocks * block, Used: (st.Blocks - st.Bfree) * block, Free: uint64(st.Bavail) * block}, nil
}
