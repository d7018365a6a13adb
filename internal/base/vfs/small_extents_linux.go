package vfs

import (
	"sync"

	"golang.org/x/sys/unix"
)

// smallExtent is also how much space such a file may have beyond its data.
const smallExtent = 128 << 10

// WithSmallExtents is for a file whose space must return as it is truncated or deallocated. btrfs frees an extent only when all of it
// is unused, and would make extents of up to 256 MiB. On other file systems, the result is f.
func WithSmallExtents(f File) File {
	inner := f
	if wrapper, ok := f.(interface{ Unwrap() File }); ok {
		inner = wrapper.Unwrap()
	}
	native, ok := inner.(interface{ preallocate(off, size int64) error })
	if !ok || !isOnBtrfs(f.Name()) {
		return f
	}
	return &smallExtentsFile{File: f, preallocate: native.preallocate}
}

// preallocate changes neither the size nor the data of the file.
func (f osFile) preallocate(off, size int64) error {
	return unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, off, size)
}

// smallExtentsFile allocates each extent with a call of its own before it is written, because btrfs does not merge those.
type smallExtentsFile struct {
	File
	preallocate func(off, size int64) error
	allocated   sync.Map // the numbers of those extents; it only saves system calls
}

func (f *smallExtentsFile) WriteAt(p []byte, off int64) (int, error) {
	for n := off / smallExtent; n*smallExtent < off+int64(len(p)); n++ {
		_, allocated := f.allocated.LoadOrStore(n, nil)
		if !allocated {
			_ = f.preallocate(n*smallExtent, smallExtent) // the write may need less, and reports a full disk itself
		}
	}
	return f.File.WriteAt(p, off)
}

func (f *smallExtentsFile) Allocate(off, size int64) error {
	for end := off + size; off < end; off += smallExtent {
		if err := f.File.Allocate(off, min(end-off, smallExtent)); err != nil {
			return err
		}
	}
	return nil
}

func (f *smallExtentsFile) Truncate(size int64) error {
	if old, err := f.Size(); err == nil {
		f.forget(size, old)
	}
	return f.File.Truncate(size)
}

func (f *smallExtentsFile) Deallocate(off, size int64) error {
	f.forget(off, off+size)
	return Deallocate(f.File, off, size)
}

func (f *smallExtentsFile) forget(from, to int64) {
	for n := from / smallExtent; n*smallExtent < to; n++ {
		f.allocated.Delete(n)
	}
}
