package store_test

import (
	"errors"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/storetest"
	"github.com/qmgrd/qmgrd/internal/tests/leaks"
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(killEnv); dir != "" {
		killChild(dir)
		return
	}
	leaks.VerifyTestMain(m)
}

func TestMem(t *testing.T) {
	t.Parallel()
	storetest.Run(t, storetest.Opener{Forgets: true, Open: func(testing.TB, string) store.Store { return store.OpenMem() }})
}

func openLog(t testing.TB, dir string) store.Store {
	t.Helper()
	s, err := store.Start(store.Options{Dir: dir})
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	return s
}

func TestLog(t *testing.T) {
	t.Parallel()
	storetest.Run(t, storetest.Opener{Open: openLog})
}

// Small segments: every unit meets the borders between them, parts and big files are common.
func TestLogSmall(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	storetest.Run(t, storetest.Opener{Open: func(t testing.TB, dir string) store.Store {
		t.Helper()
		s, err := store.Start(store.Options{Dir: dir, SegmentSize: 64 << 10, LogSegments: 4, CacheBytes: 32 << 10})
		if err != nil {
			t.Fatalf("open: %v", err)
		}
		return s
	}})
}

// The watchdog and metrics ask for Stats at any time. The race detector judges this test.
func TestStatsWhileASegmentGrows(t *testing.T) {
	dir := t.TempDir()
	for seq := range store.Seq(3) { // a clean stop shortens the last segment, and the next commit extends it
		s := openLog(t, dir)
		stop := make(chan struct{})
		var reader sync.WaitGroup
		reader.Go(func() {
			for s.Stats(); ; s.Stats() {
				select {
				case <-stop:
					return
				case <-time.After(100 * time.Microsecond):
				}
			}
		})
		before := s.Stats().LogBytes
		var tx store.Tx
		tx.Put(1, seq+1, store.Rec{Head: []byte("head"), Persistent: true})
		err := s.Commit(t.Context(), &tx)
		after := s.Stats().LogBytes
		err = errors.Join(err, s.Close(store.Quiesce, nil))
		close(stop)
		reader.Wait()
		if err != nil || after <= before {
			t.Fatalf("the log grew from %d to %d bytes: %v", before, after, err)
		}
	}
}
