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
			dropUnwrittenPages(fd)
			_ = unix.Close(fd)
		}
		return nil
	})
}

// dropUnwrittenPages keeps the cache of the ranges that have data on the disk, so that a start need not read them again.
// If it cannot tell which those are, it drops everything.
func dropUnwrittenPages(fd int) {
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
			if e.flags&extentUnwritten == 0 {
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
}

func dropPages(fd int, from, to uint64) {
	if from < to {
		from, to = from/largestFolio*largestFolio, (to+largestFolio-1)/largestFolio*largestFolio
		_ = unix.Fadvise(fd, int64(from), int64(to-from), unix.FADV_DONTNEED)
	}
}
