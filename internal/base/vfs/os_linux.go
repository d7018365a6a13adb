package vfs

import (
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Sync is fdatasync: data, and of the metadata only what is needed to read it back (the size).
func (f osFile) Sync() error {
	invariants.Blocking("a sync of a file")
	for {
		err := unix.Fdatasync(int(f.Fd()))
		if err == nil {
			return nil
		}
		if err != unix.EINTR {
			return &fs.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
		}
	}
}

func (f osFile) Allocate(off, size int64) error {
	for {
		err := unix.Fallocate(int(f.Fd()), 0, off, size)
		switch err {
		case nil:
			return nil
		case unix.EINTR:
		case unix.EOPNOTSUPP, unix.ENOSYS:
			return writeZeros(f, off, size)
		default:
			return &fs.PathError{Op: "fallocate", Path: f.Name(), Err: err}
		}
	}
}

func (f osFile) Deallocate(off, size int64) error {
	if err := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, off, size); err != nil {
		return &fs.PathError{Op: "fallocate", Path: f.Name(), Err: err}
	}
	return nil
}

// startWriteback does not wait, so a write error remains for Sync to report.
func (f osFile) startWriteback(off, size int64) {
	_ = unix.SyncFileRange(int(f.Fd()), off, size, unix.SYNC_FILE_RANGE_WRITE)
}

// Locks are of the open file (OFD), as flock's are, but can be asked about.
func ofdLock() *unix.Flock_t { return &unix.Flock_t{Type: unix.F_WRLCK} }

func lockFile(f *os.File) error {
	for {
		if err := unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, ofdLock()); err != unix.EINTR {
			return err
		}
	}
}

// lockFileShared succeeds if the file has an exclusive lock already, as bbolt's flock is on NFS.
func lockFileShared(f *os.File) error {
	err := unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK})
	if err == unix.EAGAIN || err == unix.EACCES {
		return nil
	}
	return err
}

// discardOldWriteError is for a file that has just been opened. If NFS refused the writes of an instance that had lost its locks, the
// kernel reports that to the next process on this host that syncs or closes the file. NFS has dropped those pages, so the error says
// nothing about the data. On a local disk it does, and it stays.
func discardOldWriteError(f *os.File) {
	var st unix.Statfs_t
	if raw, err := f.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			if unix.Fstatfs(int(fd), &st) == nil && st.Type == unix.NFS_SUPER_MAGIC {
				_ = unix.Fdatasync(int(fd))
			}
		})
	}
}

func unlockFile(f *os.File) error {
	return unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_UNLCK})
}

func fileLocked(f *os.File) (bool, error) {
	l := ofdLock()
	err := unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, l)
	return err == nil && l.Type != unix.F_UNLCK, err
}

// creationTime returns nanoseconds, or 0 if the time is unknown.
func creationTime(name string) uint64 {
	var st unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, name, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BTIME, &st); err != nil || st.Mask&unix.STATX_BTIME == 0 {
		return 0
	}
	return uint64(st.Btime.Sec)*1e9 + uint64(st.Btime.Nsec)
}

// IsLocal reports whether a directory is known to be on a file system that only this host's kernel serves.
func IsLocal(dir string) bool {
	const zfsMagic = 0x2fc12fc1
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return false
	}
	switch uint32(st.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC, unix.BCACHEFS_SUPER_MAGIC,
		unix.TMPFS_MAGIC, unix.OVERLAYFS_SUPER_MAGIC, zfsMagic:
		return true
	}
	return false
}
