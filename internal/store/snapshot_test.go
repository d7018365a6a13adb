package store_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

func copySnapshot(t *testing.T, snapshot *store.Snapshot) (dir string) {
	t.Helper()
	defer snapshot.Close()
	dir = t.TempDir()
	for _, sub := range append([]string{"meta"}, store.SnapshotDirs...) {
		if err := os.Mkdir(filepath.Join(dir, sub), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, f := range snapshot.Files {
		in, err := snapshot.Open(f)
		if err != nil {
			t.Fatal(err)
		}
		data, err := io.ReadAll(in)
		if err := errors.Join(err, in.Close(), os.WriteFile(filepath.Join(dir, f.Name), data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// Snapshots are taken with chunks and a big file, just before the state file is compacted, and after that.
func TestSnapshotOfChunksHoldsOffCompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer store.SetSmallFiles()()
		s := openWithoutAutoCheckpoint(t, opts(vfs.OS(), scratch(t)))
		defer s.Close(store.Preempt, nil)
		backlog(t, s)
		for round := range 3 {
			snapshot, err := s.(store.Snapshotter).Snapshot(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			reclaimed := make(chan error, 1)
			go func() { reclaimed <- store.Reclaim(s) }()
			if synctest.Wait(); len(reclaimed) > 0 {
				t.Fatalf("compaction ran during a snapshot: %v", <-reclaimed)
			}
			dir := copySnapshot(t, snapshot)
			if problems, err := store.Check(dir, nil); err != nil || len(problems) > 0 {
				t.Fatalf("round %d: %v, %v", round, problems, err)
			}
			restored := openWithoutAutoCheckpoint(t, opts(vfs.OS(), dir))
			if err := errors.Join(remainder(restored), restored.Close(store.Preempt, nil), <-reclaimed, s.Checkpoint(t.Context())); err != nil {
				t.Fatalf("round %d: %v", round, err)
			}
		}
	})
}
