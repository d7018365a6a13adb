package operations_test

import (
	"io"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

func TestCommitsAndBackupsGoOnBesideASlowBackup(t *testing.T) {
	const segments = 3
	dir := t.TempDir()
	st, err := store.Start(store.Options{Dir: dir, SegmentSize: 64 << 10, LogSegments: segments})
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close(store.Preempt, nil)
	source := backup.Source{Name: "QM1", Dir: dir, Store: st.(store.Snapshotter)}
	slow, err := source.Store.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var group errgroup.Group
	group.Go(func() error { return backup.Write(t.Context(), io.Discard, source, time.Now()) })
	group.Go(func() (err error) {
		for seq := store.Seq(1); seq <= 40 && err == nil; seq++ {
			var tx store.Tx
			tx.Put(1, seq, store.Rec{Head: []byte("h"), Body: make([]byte, 10_000), Persistent: true})
			err = st.Commit(t.Context(), &tx)
		}
		return err
	})
	if err := group.Wait(); err != nil {
		t.Error(err)
	}
	if stats := st.Stats(); stats.Checkpoints != 0 || stats.LogSegments <= segments {
		t.Errorf("%d checkpoints ran during the snapshot, and the log has %d segments", stats.Checkpoints, stats.LogSegments)
	}
	if problems, err := slow.Check(); err != nil || len(problems) > 0 {
		t.Errorf("the slow backup: %v, %v", problems, err)
	}
}
