package store

import (
	"bytes"
	"context"
	"io/fs"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
)

// countingFS counts the bytes written to all files but the state file.
type countingFS struct {
	vfs.FS
	vfs.Native
	written *atomic.Int64
}

type countingFile struct {
	vfs.File
	written *atomic.Int64
}

func (c countingFS) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := c.FS.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return countingFile{f, c.written}, nil
}

func (f countingFile) WriteAt(b []byte, off int64) (int, error) {
	f.written.Add(int64(len(b)))
	return f.File.WriteAt(b, off)
}

// stateWritten is how many bytes of pages the state file has written.
func stateWritten(s *logStore) int64 {
	stats := s.state.db.Load().Stats()
	return stats.TxStats.GetPageAlloc()
}

func TestQueuedBodyIsWrittenAtMost2Point3Times(t *testing.T) {
	testtier.Long(t)
	const total = 32 << 20
	for _, size := range []int{200 << 10, 2 << 20} {
		disk := countingFS{vfs.OS(), vfs.OS().(vfs.Native), new(atomic.Int64)}
		s, err := startLog(Options{Dir: t.TempDir(), FS: disk, CheckpointEvery: time.Hour, CopyBodies: true})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close(Preempt, nil)
		count, before := total/size, stateWritten(s)+disk.written.Load()
		for i := 1; i <= count; i++ {
			err := s.Commit(t.Context(), putOf(size, Seq(i)))
			if err == nil && (i == count/2 || i == count) {
				err = s.Checkpoint(t.Context())
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		times := float64(stateWritten(s)+disk.written.Load()-before) / float64(size*count)
		t.Logf("a body of %d bytes was written %.2f times", size, times)
		if times < 2 || times > 2.3 {
			t.Errorf("a body of %d bytes: want 2 to 2.3 times", size)
		}
	}
}

func TestCheckpointWritesALongBodyAboutOnce(t *testing.T) {
	const size, count = 1 << 20, 12
	s, err := startLog(Options{Dir: t.TempDir(), CheckpointEvery: time.Hour, CopyBodies: true})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close(Preempt, nil)
	checkpoint := func(tx *Tx, wantFormat int) {
		t.Helper()
		err := s.Commit(context.Background(), tx)
		if err == nil {
			err = s.Checkpoint(context.Background())
		}
		if format, _ := readFormat(vfs.OS(), s.opt.Dir); err != nil || format != wantFormat {
			t.Fatalf("format %d, want %d: %v", format, wantFormat, err)
		}
	}
	checkpoint(putOf(256<<10, 1), formatLog)
	before, want := stateWritten(s), []Seq{1}
	for len(want) <= count {
		next := Seq(len(want) + 1)
		want = append(want, next, next+1, next+2, next+3)
		checkpoint(putOf(size, want[len(want)-4:]...), formatChunks)
	}
	if ratio := float64(stateWritten(s)-before) / (size * count); ratio > 1.5 {
		t.Errorf("each body was written %.2f times", ratio)
	} else {
		t.Logf("each body was written %.2f times", ratio)
	}
	if got := readSeqs(t, s); !slices.Equal(got, want) {
		t.Fatalf("messages %v", got)
	}
}

// Earlier versions stored a body of up to 4 MiB in one record.
func TestUnchunkedLongBodiesStayReadable(t *testing.T) {
	testtier.Long(t)
	const size = 1<<20 + 1
	dir, current := t.TempDir(), chunkFrom
	defer func() { chunkFrom = current }()
	run := func(tx *Tx, wantFormat int, want ...Seq) {
		t.Helper()
		s, err := startLog(Options{Dir: dir, CheckpointEvery: time.Hour, CopyBodies: true})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close(Preempt, nil)
		if err = s.Commit(context.Background(), tx); err == nil {
			err = s.Checkpoint(context.Background())
		}
		if format, _ := readFormat(vfs.OS(), dir); err != nil || format != wantFormat {
			t.Fatalf("format %d, want %d: %v", format, wantFormat, err)
		}
		if got := readSeqs(t, s); !slices.Equal(got, want) {
			t.Fatalf("messages %v, want %v", got, want)
		}
		for _, seq := range want {
			if rec, err := s.state.read(1, seq, nil); err != nil || !bytes.Equal(rec.Body, numberedBody(seq, size)) {
				t.Fatalf("message %d has %d bytes in the state file: %v", seq, len(rec.Body), err)
			}
		}
		if err := s.Close(Immediate, nil); err != nil {
			t.Fatal(err)
		}
		if problems, err := Check(dir, vfs.OS()); err != nil || len(problems) > 0 {
			t.Fatal(problems, err)
		}
	}
	chunkFrom = 4<<20 + 1
	run(putOf(size, 1, 2, 3), formatLog, 1, 2, 3)
	chunkFrom = current
	run(removalOf(3), formatLog, 1, 2)
	run(putOf(size, 3, 4), formatChunks, 1, 2, 3, 4)
	run(removalOf(1), formatChunks, 2, 3, 4)
}
