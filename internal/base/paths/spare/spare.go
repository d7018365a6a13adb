// Package spare keeps a little disk space and a few inodes in a queue manager's directory, so that a start can create its sockets and logs on a
// volume that another program has filled. XFS needs free blocks to create even an empty file, although it hardly uses them.
package spare

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

const (
	// FileName is the file that holds the space. It has no content.
	FileName = "spare"
	// inodesDir has empty files that hold the inodes.
	inodesDir = "spare-inodes"

	inodes = 12
	size   = 1 << 20
	step   = 16 << 10
)

// Fill takes as much of the space as the volume has.
func Fill(dir string) {
	holdInodes(dir)
	f, err := vfs.OS().OpenFile(filepath.Join(dir, FileName), os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return // the next start or stop tries again
	}
	defer f.Close()
	for held, err := f.Size(); err == nil && held < size; held += step {
		err = f.Allocate(held, step)
	}
}

// Use calls create. If the volume is full, it frees the space, calls create again, and takes back what is left.
func Use[T any](dir string, create func() (T, error)) (T, error) {
	result, err := create()
	if !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) {
		return result, err
	}
	if vfs.MayChange(dir) != nil || !release(dir) {
		return result, err
	}
	defer Fill(dir)
	return create()
}

// release frees the space and the inodes, and reports whether it found either. A full volume may have had room for only one of them.
func release(dir string) (found bool) {
	if f, err := os.OpenFile(filepath.Join(dir, FileName), os.O_RDWR|os.O_TRUNC|syscall.O_NOFOLLOW, 0); err == nil {
		f.Close()
		found = true
	}
	held := filepath.Join(dir, inodesDir)
	if _, err := os.Lstat(held); err == nil {
		_ = os.RemoveAll(held) // the next attempt reports what is still missing
		found = true
	}
	return found
}

// holdInodes creates as many of the empty files as the volume allows.
func holdInodes(dir string) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return
	}
	defer root.Close()
	_ = root.Mkdir(inodesDir, 0o700) // it usually exists
	for i := range inodes {
		f, err := root.OpenFile(filepath.Join(inodesDir, strconv.Itoa(i)), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err == nil {
			f.Close()
		}
	}
}

// Do is Use for a function without a result.
func Do(dir string, create func() error) error {
	_, err := Use(dir, func() (struct{}, error) { return struct{}{}, create() })
	return err
}

// Listen is paths.ListenUnix with the space of dir.
func Listen(dir, socket string) (*paths.Listener, error) {
	return Use(dir, func() (*paths.Listener, error) { return paths.ListenUnix(socket) })
}
