package store_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/store"
)

func TestLostFilesFailTheStore(t *testing.T) {
	for _, name := range []string{".", "log", "state.db", "log/0000000000000001.seg"} {
		for _, replace := range []bool{false, true} {
			dir, spare := filepath.Join(t.TempDir(), "QM"), t.TempDir()
			s := openWithoutAutoCheckpoint(t, store.Options{Dir: dir, SegmentSize: 64 << 10})
			commit := func() error {
				var tx store.Tx
				tx.Set(store.TableMeta, []byte("k"), []byte("v"))
				return s.Submit(&tx).Wait(t.Context())
			}
			watch := func(limit time.Duration) error {
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				return s.(store.Watcher).Watch(ctx, time.Millisecond)
			}
			path := filepath.Join(dir, name)
			err := errors.Join(commit(), watch(10*time.Millisecond), os.CopyFS(spare, os.DirFS(dir)), os.RemoveAll(path))
			if err == nil && replace {
				err = os.Rename(filepath.Join(spare, name), path)
			}
			if err != nil {
				t.Fatal(err)
			}
			if watch(time.Minute) == nil || !errors.Is(commit(), store.ErrFailed) {
				t.Errorf("%s, replaced %v: not noticed", name, replace)
			}
			_ = s.Close(store.Preempt, nil)
		}
	}
}
