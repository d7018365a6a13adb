package backup_test

import (
	"io"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/qmgrd/qmgrd/internal/backup"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/testnet"
)

func TestCommitsAndBackupsResumeAfterTheLogFills(t *testing.T) {
	const segments = 3
	dir := t.TempDir()
	st, err := store.OpenLog(store.Options{Dir: dir, SegmentSize: 64 << 10, LogSegments: segments})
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
			_, err = st.Commit(t.Context(), &tx)
		}
		return err
	})
	testnet.Eventually(t, "a full log", func() bool { return st.Stats().LogSegments >= segments })
	if n := st.Stats().Checkpoints; n != 0 {
		t.Errorf("%d checkpoints ran during the snapshot", n)
	}
	slow.Close()
	if err := group.Wait(); err != nil {
		t.Error(err)
	}
}
