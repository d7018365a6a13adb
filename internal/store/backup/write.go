package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/store"
)

// configuration lists what a backup holds besides the store.
var configuration = []string{"qm.ini", "users", "service.env", "ssl", "https", "credentials"}

// Source is the queue manager to back up.
type Source struct {
	Name, Dir string
	// Store is nil for a stopped queue manager, whose lock the caller must hold.
	Store store.Snapshotter
	// AcceptDamage skips the check of the store.
	AcceptDamage bool
	// Stopped is for the Manifest.
	Stopped bool
}

// Write writes an archive. If it fails, the output lacks its checksum and no Reader accepts it.
func Write(ctx context.Context, w io.Writer, from Source, now time.Time) error {
	files, err := configurationFiles(from.Dir, configuration)
	if err != nil {
		return err
	}
	var snapshot *store.Snapshot
	if from.Store != nil {
		snapshot, err = from.Store.Snapshot(ctx)
	} else {
		snapshot, err = store.SnapshotClosed(from.Dir)
	}
	if err != nil {
		return err
	}
	defer snapshot.Close()
	if !from.AcceptDamage {
		if err := requireIntact(snapshot); err != nil {
			return err
		}
		if err := snapshot.OmitUnused(); err != nil {
			return err
		}
	}
	version := formatVersion
	for _, f := range snapshot.Files {
		member := file{f.Name, f.Size, func() (io.ReadCloser, error) { return snapshot.Open(f) }}
		if f.Used != nil {
			member, version = sparseMember(member, f.Used), sparseVersion
		}
		files = append(files, member)
	}
	_, noGroup := os.Stat(filepath.Join(from.Dir, paths.GroupDir))
	return writeArchive(w, Manifest{Version: version, QueueManager: from.Name, Created: now.UTC().Truncate(time.Second),
		GroupMember: noGroup == nil, Stopped: from.Stopped}, files)
}

// requireIntact fails if a restore would refuse the snapshot.
func requireIntact(snapshot *store.Snapshot) error {
	problems, err := snapshot.Check()
	if err != nil || len(problems) == 0 {
		return err
	}
	return fmt.Errorf("the store is damaged: %s. Keep your earlier backups; --accept-loss backs the store up as it is", problems[0])
}

// configurationFiles reads the named files and directories that exist. It follows symbolic links, as mounted secrets need.
func configurationFiles(dir string, names []string) ([]file, error) {
	var files []file
	for len(names) > 0 {
		name, path := names[0], filepath.Join(dir, names[0])
		names = names[1:len(names):len(names)]
		switch info, err := os.Stat(path); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, err
		case info.IsDir():
			entries, err := os.ReadDir(path)
			if err != nil {
				return nil, err
			}
			for _, entry := range entries {
				names = append(names, filepath.Join(name, entry.Name()))
			}
		case info.Mode().IsRegular():
			data, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			files = append(files, memoryFile(name, data))
		}
	}
	return files, nil
}

func memoryFile(name string, data []byte) file {
	return file{name, int64(len(data)), func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data)), nil }}
}
