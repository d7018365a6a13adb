package vfs

import (
	"io/fs"
	"math"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The FIEMAP interface of linux/fiemap.h, which package unix lacks.
const (
	ioctlFiemap     = 0xC020660B
	fiemapSync      = 0x1
	extentDelayed   = 0x4
	extentUnwritten = 0x800
)

type fiemap struct {
	start, length          uint64
	flags, mapped, room, _ uint32
	extents                [128]struct {
		offset, _, length uint64
		_                 [2]uint64
		flags             uint32
		_                 [3]uint32
	}
}

type byteRange struct{ offset, length int64 }

// largestFolio is the largest unit of the page cache on common systems. The kernel drops only whole ones.
const largestFolio = 2 << 20

func (osFS) forgetFailedWrites(path string) {
	resolved, err := filepath.EvalSymlinks(path) // the log may be on another volume
	if err != nil || !IsLocal(resolved) {        // a file server's client drops such pages itself
		return
	}
	_ = filepath.WalkDir(resolved, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() { // whoever uses the file reports the error
			return nil
		}
		if fd, err := unix.Open(name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC|unix.O_NONBLOCK, 0); err == nil {
			delayed := dropUnwrittenPages(fd)
			_ = unix.Close(fd)
			if len(delayed) > 0 {
				zeroUnreadable(name, delayed)
			}
		}
		return nil
	})
}

// dropUnwrittenPages keeps the cache of the ranges that have data on the disk, so that a start need not read them again.
// If it cannot tell which those are, it drops everything. It returns the ranges that have no place on the disk even after a sync.
func dropUnwrittenPages(fd int) (delayed []byteRange) {
	var written uint64 // the end of the last such range
	for next := uint64(0); ; {
		m := fiemap{start: next, length: math.MaxInt64, flags: fiemapSync}
		m.room = uint32(len(m.extents))
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), ioctlFiemap, uintptr(unsafe.Pointer(&m)))
		if errno != 0 || m.mapped == 0 {
			break
		}
		for _, e := range m.extents[:m.mapped] {
			next = e.offset + e.length
			if e.flags&extentDelayed != 0 {
				delayed = append(delayed, byteRange{int64(e.offset), int64(e.length)})
			} else if e.flags&extentUnwritten == 0 {
				dropPages(fd, written, e.offset)
				written = next
			}
		}
		if next <= m.start { // the same question would get the same answer
			break
		}
	}
	var st unix.Stat_t
	if unix.Fstat(fd, &st) == nil {
		dropPages(fd, written, uint64(st.Size))
	}
	return delayed
}

// zeroUnreadable makes failed first writes read as zeros, as they would after a remount. On Linux 7.3, ext4 reports them as
// delayed extents, and fails every read once their pages are gone. After an error here, the file's reader reports that failure.
func zeroUnreadable(name string, delayed []byteRange) {
	fd, err := unix.Open(name, unix.O_RDWR|unix.O_NOFOLLOW|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return
	}
	defer unix.Close(fd)
	var system unix.Statfs_t
	if unix.Fstatfs(fd, &system) != nil || system.Type != unix.EXT4_SUPER_MAGIC { // with copy-on-write, a delayed extent can hide older data
		return
	}
	for _, r := range delayed {
		if _, err := unix.Pread(fd, make([]byte, 1), r.offset); err == unix.EIO {
			_ = unix.Fallocate(fd, unix.FALLOC_FL_ZERO_RANGE|unix.FALLOC_FL_KEEP_SIZE, r.offset, r.length)
		}
	}
}

func dropPages(fd int, from, to uint64) {
	if from < to {
		from, to = from/largestFolio*largestFolio, (to+largestFolio-1)/largestFolio*largestFolio
		_ = unix.Fadvise(fd, int64(from), int64(to-from), unix.FADV_DONTNEED)
	}
}
