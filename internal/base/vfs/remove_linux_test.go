package vfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

const largeSize = 3*bytesPerFree + 1

func largeFile(t *testing.T) string {
	name := filepath.Join(t.TempDir(), "large")
	if err := errors.Join(os.WriteFile(name, nil, 0o600), os.Truncate(name, largeSize)); err != nil {
		t.Fatal(err)
	}
	return name
}

// sizesOnRemoval removes a file, and returns the sizes to which it was truncated.
func sizesOnRemoval(t *testing.T, name string) (sizes []int64) {
	gone := func() {
		if _, err := os.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the name is still there: %v", err)
		}
	}
	defer gone()
	err := removeInSteps(name, func(f *os.File, size int64) error {
		gone()
		sizes = append(sizes, size)
		return f.Truncate(size)
	})
	if err != nil {
		t.Error(err)
	}
	return sizes
}

func TestRemoveInSteps(t *testing.T) {
	name := largeFile(t)
	if sizes := sizesOnRemoval(t, name); !slices.Equal(sizes, []int64{2*bytesPerFree + 1, bytesPerFree + 1, 1}) {
		t.Errorf("truncated to %v", sizes)
	}
	if err := RemoveInSteps(OS(), name); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
}

// A backup or an administrator may still need the data.
func TestRemoveInStepsSparesOtherUsers(t *testing.T) {
	for user, use := range map[string]func(t *testing.T, name string) (string, error){
		"hard link":     func(_ *testing.T, name string) (string, error) { return name, os.Link(name, name+"2") },
		"symbolic link": func(_ *testing.T, name string) (string, error) { return name + "2", os.Symlink(name, name+"2") },
		"reader": func(t *testing.T, name string) (string, error) {
			f, err := os.Open(name)
			t.Cleanup(func() { f.Close() })
			return name, err
		},
		"mapping": func(t *testing.T, name string) (string, error) {
			f, err := os.Open(name)
			if err != nil {
				return "", err
			}
			defer f.Close()
			data, err := unix.Mmap(int(f.Fd()), 0, largeSize, unix.PROT_READ, unix.MAP_SHARED)
			t.Cleanup(func() { _ = unix.Munmap(data) })
			return name, err
		},
	} {
		t.Run(user, func(t *testing.T) {
			name, err := use(t, largeFile(t))
			if err != nil {
				t.Fatal(err)
			}
			if sizes := sizesOnRemoval(t, name); sizes != nil {
				t.Errorf("truncated to %v", sizes)
			}
		})
	}
}

type lostRole struct{}

func (lostRole) Err() error     { return fs.ErrPermission }
func (lostRole) Confirm() error { return fs.ErrPermission }

func TestRemoveInStepsNeedsTheRole(t *testing.T) {
	name := largeFile(t)
	if err := RemoveInSteps(Shared(lostRole{}), name); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("without the role: %v", err)
	}
	if info, err := os.Stat(name); err != nil || info.Size() != largeSize {
		t.Errorf("the file: %v, %v", info, err)
	}
}
