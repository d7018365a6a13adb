package temporary

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

const (
	dirPrefix = "qmgrd-tmp-"
	// markerName shows that a directory is a temporary server's. The server holds its lock, which the kernel releases if it is killed.
	markerName = ".temporary"
	// newMarkerName is the marker until it is locked.
	newMarkerName = ".temporary-new"
	// markerGrace is how long a new directory may be without a marker.
	markerGrace = time.Minute
)

// directory is a private data directory.
type directory struct {
	path string
	lock io.Closer
}

func newDirectory() (*directory, error) {
	parent, err := filepath.Abs(os.TempDir())
	if err != nil {
		return nil, err
	}
	removeAbandoned(parent, os.Geteuid())
	path, err := os.MkdirTemp(parent, dirPrefix)
	if err != nil {
		return nil, err
	}
	lock, err := vfs.OS().Lock(filepath.Join(path, newMarkerName))
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(path))
	}
	d := &directory{path, lock}
	if err := os.Rename(filepath.Join(path, newMarkerName), filepath.Join(path, markerName)); err != nil {
		return nil, errors.Join(err, d.remove())
	}
	return d, nil
}

func (d *directory) remove() error {
	defer d.lock.Close()
	return removeMarkerLast(d.path)
}

// removeMarkerLast deletes a directory so that the next server can finish the work if this process is killed.
func removeMarkerLast(path string) error {
	entries, err := os.ReadDir(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		if e.Name() == markerName {
			continue
		}
		if err := os.RemoveAll(filepath.Join(path, e.Name())); err != nil {
			return err
		}
	}
	return os.RemoveAll(path)
}

// removeAbandoned deletes what a user's killed servers have left. A failure does not concern the new server.
func removeAbandoned(parent string, uid int) {
	entries, _ := os.ReadDir(parent)
	for _, e := range entries {
		if path := filepath.Join(parent, e.Name()); strings.HasPrefix(e.Name(), dirPrefix) && isAbandoned(path, uid) {
			_ = removeMarkerLast(path)
		}
	}
}

func isAbandoned(path string, uid int) bool {
	info, err := os.Lstat(path)
	if err != nil || !info.IsDir() || int(info.Sys().(*syscall.Stat_t).Uid) != uid {
		return false
	}
	names, err := vfs.OS().List(path)
	if err != nil {
		return false
	}
	if !slices.Contains(names, markerName) {
		isEmpty := len(names) == 0 || slices.Equal(names, []string{newMarkerName})
		return isEmpty && time.Since(info.ModTime()) > markerGrace
	}
	if held, err := vfs.Locked(filepath.Join(path, markerName)); held || err != nil {
		return false
	}
	managers, err := paths.List(path)
	return err == nil && !slices.ContainsFunc(managers, func(name string) bool { // somebody may have started one with --data
		running, err := qmdir.Locked(paths.Dir(path, name))
		return running || err != nil
	})
}
