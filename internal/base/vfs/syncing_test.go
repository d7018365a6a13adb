package vfs

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

type syncRecorder struct {
	bytes.Buffer
	syncedAt []int
	err      error
}

func (r *syncRecorder) Sync() error {
	r.syncedAt = append(r.syncedAt, r.Len())
	return r.err
}

func TestSyncInSteps(t *testing.T) {
	f, data := &syncRecorder{}, bytes.Repeat([]byte("abcde"), bytesPerSync/2)
	w := SyncInSteps(f)
	for _, part := range [][]byte{data[:7], data[7:]} {
		if n, err := w.Write(part); n != len(part) || err != nil {
			t.Fatal(n, err)
		}
	}
	if !bytes.Equal(f.Bytes(), data) || !slices.Equal(f.syncedAt, []int{bytesPerSync, 2 * bytesPerSync}) {
		t.Errorf("%d bytes, synced at %v", f.Len(), f.syncedAt)
	}
	f.err = errors.New("sync failed")
	if _, err := w.Write(data); !errors.Is(err, f.err) {
		t.Error(err)
	}
}
