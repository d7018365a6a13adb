package store

import (
	"context"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// Check returns what the package's Check would find in a copy of the snapshot, without needing space for one.
// Only the damaged bodies of consumed messages are reported in addition.
func (s *Snapshot) Check() ([]Problem, error) {
	view := snapshotFS{FS: s.fs, Native: s.fs.(vfs.Native), sizes: map[string]int64{}}
	for _, f := range s.Files {
		view.sizes[filepath.Join(s.dir, f.Name)] = f.Size
	}
	c := &checker{ctx: s.valid, fs: view, dir: s.dir, live: s.state}
	err := c.run()
	if cause := context.Cause(s.valid); cause != nil {
		return nil, cause
	}
	if s.replica != nil && len(c.out) > 0 {
		s.replica.noteDamage(&corruption{c.out[0]})
	}
	return c.out, err
}

// snapshotFS hides the files and the parts of the log that are not in a snapshot.
type snapshotFS struct {
	vfs.FS
	vfs.Native
	sizes map[string]int64
}

func (v snapshotFS) List(dir string) ([]string, error) {
	names, err := v.FS.List(dir)
	return slices.DeleteFunc(names, func(name string) bool {
		_, included := v.sizes[filepath.Join(dir, name)]
		return !included
	}), err
}

func (v snapshotFS) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	size, included := v.sizes[name]
	if !included {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	f, err := v.FS.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return filePrefix{f, size}, nil
}

// filePrefix is the first size bytes of a file.
type filePrefix struct {
	vfs.File
	size int64
}

func (f filePrefix) Size() (int64, error) { return f.size, nil }

func (f filePrefix) ReadAt(p []byte, off int64) (int, error) {
	return io.NewSectionReader(f.File, 0, f.size).ReadAt(p, off)
}
