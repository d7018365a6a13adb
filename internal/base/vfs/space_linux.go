package vfs

import (
	"cmp"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Flags of linux/fs.h.
const (
	noCopyOnWrite    = 0x00800000  // FS_NOCOW_FL: chattr +C
	compressionFlags = 0x4 | 0x400 // FS_COMPR_FL and FS_NOCOMP_FL: chattr +c and +m
)

// blockSize is the unit of the block counts. Bsize is only the preferred size of a transfer, and can be much larger.
func blockSize(st *unix.Statfs_t) uint64 { return uint64(cmp.Or(st.Frsize, st.Bsize)) }

func isOnBtrfs(path string) bool {
	var st unix.Statfs_t
	return unix.Statfs(path, &st) == nil && uint32(st.Type) == unix.BTRFS_SUPER_MAGIC
}

// AwaitFreed makes the space that files in dir have just given up count as free. btrfs would take up to 30 seconds. It can be slow
// there, and does nothing elsewhere.
func AwaitFreed(dir string) {
	if !isOnBtrfs(dir) {
		return
	}
	invariants.Blocking("a sync of a file system")
	if f, err := os.Open(dir); err == nil {
		_ = unix.Syncfs(int(f.Fd())) // each file's own sync still reports its write errors
		f.Close()
	}
}

// CopiesOnWrite reports whether btrfs needs new space to overwrite a file, or the files that are created in a directory.
func CopiesOnWrite(path string) bool {
	if !isOnBtrfs(path) {
		return false
	}
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	flags, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	return err == nil && flags&noCopyOnWrite == 0
}

// DisableCopyOnWrite makes btrfs overwrite in place the files that are created in dir from now on, or dir itself if it is
// an empty file. Elsewhere it does nothing.
func DisableCopyOnWrite(dir string) error {
	if !CopiesOnWrite(dir) {
		return nil
	}
	f, err := os.OpenFile(dir, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	flags, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	if err == nil && flags&compressionFlags != 0 { // btrfs refuses to replace these with noCopyOnWrite in one call
		flags &^= compressionFlags
		err = unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(flags))
	}
	if err == nil {
		err = unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(flags|noCopyOnWrite))
	}
	if err != nil {
		return &fs.PathError{Op: "chattr +C", Path: dir, Err: err}
	}
	return nil
}
