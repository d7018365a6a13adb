package store

import (
	"bytes"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

func openForTest(t *testing.T, o Options) *logStore {
	t.Helper()
	s, err := startLog(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close(Preempt, nil) })
	return s
}

func TestBacklogOfLongBodiesIsWrittenOnce(t *testing.T) {
	const size, count = 120_000, 100
	disk := countingFS{vfs.OS(), vfs.OS().(vfs.Native), new(atomic.Int64)}
	s := openForTest(t, Options{Dir: t.TempDir(), FS: disk, SegmentSize: 4 << 20, CheckpointBytes: 1 << 40, CheckpointEvery: time.Hour})
	for seq := range Seq(count) {
		if err := s.Commit(t.Context(), putOf(size, seq+1)); err != nil {
			t.Fatal(err)
		}
	}
	err := s.Checkpoint(t.Context())
	format, _ := readFormat(disk, s.opt.Dir)
	if times := float64(stateWritten(s)+disk.written.Load()) / (size * count); err != nil || times > 1.1 || format != formatPinned {
		t.Errorf("written %.2f times, in format %d: %v", times, format, err)
	}
	if st := s.Stats(); st.LogSegments != 1 {
		t.Errorf("%d segments count as log", st.LogSegments)
	}
}

// A read that began before its message was removed must not report damage.
func TestReadOfAFreedBodyIsRepeated(t *testing.T) {
	s := openForTest(t, Options{Dir: t.TempDir(), SegmentSize: minSegmentSize, CheckpointBytes: 1 << 40})
	commit := func(tx *Tx) {
		if err := errors.Join(s.Submit(tx).Wait(t.Context()), s.Checkpoint(t.Context())); err != nil {
			t.Fatal(err)
		}
	}
	commit(putOf(30_000, 1))
	commit(putOf(10, 2))
	attempts := 0
	err := s.state.viewBodies(func(tx *bolt.Tx) error {
		if attempts++; attempts > 1 {
			return nil
		}
		if err := s.state.update(func(tx *stateTx) error { return tx.remove(1, 1) }); err != nil {
			return err
		}
		s.releasePinned()
		_, err := s.state.body(tx, 1, seqKey(1), 30_000, nil, s.state.readPinnedPiece)
		return err
	})
	if err != nil || attempts != 2 {
		t.Errorf("%d attempts: %v", attempts, err)
	}
}

func FuzzBodyRef(f *testing.F) {
	bucket, key := queueBucket(bucketRef, 1), seqKey(1)
	f.Add(sealBodyRef(bucket, key, extents{{seg: 1, off: 72, n: 9}, {seg: 2, off: 72, n: 9, crc: 5}})[recordHeader:])
	f.Fuzz(func(t *testing.T, value []byte) {
		rec := sealRecord(bucket, key, value)
		if r, err := openBodyRef("", bucket, key, rec); err == nil && (r[len(r)-1].at() < 0 || !bytes.Equal(sealBodyRef(bucket, key, r), rec)) {
			t.Fatalf("%x gives %+v", value, r)
		}
	})
}
