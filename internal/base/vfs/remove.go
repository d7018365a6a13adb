package vfs

import (
	"os"
	"syscall"
)

// bytesPerFree takes a disk about two milliseconds to discard.
const bytesPerFree = 2 << 20

// RemoveInSteps is Remove for a large file whose blocks are freed beside other work. A disk that discards them all at once delays every
// sync meanwhile. It takes longer than Remove, so the caller should hold no lock and have nobody waiting for the space.
//
// The name goes first, so a crash never leaves a part of the file. A file that has another link, or is open elsewhere, stays whole.
func RemoveInSteps(fsys FS, name string) error {
	switch fsys := fsys.(type) {
	case osFS: // but not those that embed it, which guard Remove
		return removeInSteps(name, (*os.File).Truncate)
	case interface{ RemoveInSteps(name string) error }:
		return fsys.RemoveInSteps(name)
	}
	return fsys.Remove(name)
}

func removeInSteps(name string, truncate func(*os.File, int64) error) error {
	info, err := os.Lstat(name)
	if err != nil || !info.Mode().IsRegular() || info.Size() <= bytesPerFree {
		return os.Remove(name)
	}
	f, err := os.OpenFile(name, os.O_WRONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return os.Remove(name)
	}
	defer f.Close() // this frees the rest
	if err := os.Remove(name); err != nil {
		return err
	}
	if !isOnlyUser(f) {
		return nil
	}
	for size := info.Size() - bytesPerFree; size > 0; size -= bytesPerFree {
		if err := truncate(f, size); err != nil {
			break
		}
	}
	return nil
}
