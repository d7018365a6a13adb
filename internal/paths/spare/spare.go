// Package spare keeps a little disk space in a queue manager's directory, so that a start can create its sockets and logs on a
// volume that another program has filled. XFS needs free blocks to create even an empty file, although it hardly uses them.
package spare

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/vfs"
)

const (
	// FileName is the file that holds the space. It has no content.
	FileName = "spare"

	size = 1 << 20
	step = 16 << 10
)

// Fill takes as much of the space as the volume has.
func Fill(dir string) {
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
	f, openErr := os.OpenFile(filepath.Join(dir, FileName), os.O_RDWR|os.O_TRUNC|syscall.O_NOFOLLOW, 0)
	if openErr != nil {
		return result, err
	}
	f.Close()
	defer Fill(dir)
	return create()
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
