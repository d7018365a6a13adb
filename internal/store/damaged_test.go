package store_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

func noError(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// damage changes one byte of value in the log or in a big file.
func damage(t *testing.T, dir string, value []byte) {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(dir, "*", "0*"))
	for _, name := range names {
		data, err := os.ReadFile(name)
		noError(t, err)
		if at := bytes.Index(data, value); at >= 0 {
			f, err := os.OpenFile(name, os.O_WRONLY, 0)
			noError(t, err)
			_, err = f.WriteAt([]byte{'!'}, int64(at+len(value)/2))
			noError(t, err, f.Close())
			return
		}
	}
	t.Fatal("the value is in no file")
}

func TestDamagedBodyDoesNotStopCheckpoints(t *testing.T) {
	for name, size := range map[string]int{"in a segment": 500, "in a big file": 1 << 20, "chunked": 6e6} {
		t.Run(name, func(t *testing.T) {
			o := store.Options{Dir: t.TempDir(), SegmentSize: 1 << 20}
			s := openWithoutAutoCheckpoint(t, o)
			bodies := [][]byte{[]byte("before"), bytes.Repeat([]byte("x"), size), []byte("after")}
			var tx store.Tx
			for i, body := range bodies {
				tx.Put(1, store.Seq(i+1), store.Rec{Head: []byte("h"), Body: body, Persistent: true})
			}
			noError(t, s.Submit(&tx).Wait(t.Context()), s.Close(store.Preempt, nil))
			s = openWithoutAutoCheckpoint(t, o)
			damage(t, o.Dir, bodies[1])
			for _, want := range []error{store.ErrCorrupt, store.ErrNotFound} {
				noError(t, s.Checkpoint(t.Context()), s.Close(store.Immediate, nil))
				s = openWithoutAutoCheckpoint(t, o)
				for i, body := range bodies {
					r, err := s.Read(1, store.Seq(i+1))
					if i == 1 && !errors.Is(err, want) || i != 1 && !bytes.Equal(r.Body, body) {
						t.Errorf("AcceptLoss %v, message %d: %v", o.AcceptLoss, i+1, err)
					}
				}
				o.AcceptLoss = true
			}
			noError(t, s.Close(store.Immediate, nil))
		})
	}
}

func TestDamagedLargeTableEntryIsFoundAtStart(t *testing.T) {
	o := store.Options{Dir: t.TempDir(), SegmentSize: 1 << 20}
	s := openWithoutAutoCheckpoint(t, o)
	value := bytes.Repeat([]byte("x"), 1<<20)
	var tx store.Tx
	tx.Set(store.TableRetained, []byte("t"), value)
	noError(t, s.Submit(&tx).Wait(t.Context()), s.Close(store.Preempt, nil))
	damage(t, o.Dir, value)
	if _, err := store.Start(o); !errors.Is(err, store.ErrCorrupt) {
		t.Fatal(err)
	}
	o.AcceptLoss = true
	s = openWithoutAutoCheckpoint(t, o)
	noError(t, s.Checkpoint(t.Context()), s.Close(store.Immediate, nil))
}

func TestCompactionSurvivesALackOfDescriptors(t *testing.T) {
	defer store.SetSmallFiles()()
	for _, kind := range []errfs.Kind{errfs.Open, errfs.SyncDir} {
		for n, hits := 1, 1; hits > 0; n = nextPoint(n) {
			disk := errfs.New(vfs.OS())
			s := openWithoutAutoCheckpoint(t, opts(disk, scratch(t)))
			backlog(t, s)
			noError(t, s.Checkpoint(t.Context()))
			disk.Set(&errfs.Rule{Kind: kind, N: n, Sticky: true, Err: syscall.EMFILE})
			if err := store.Reclaim(s); errors.Is(err, store.ErrFailed) {
				t.Fatalf("%s %d: %v", kind, n, err)
			}
			if hits = disk.Hits(); hits == 0 && n == 1 {
				t.Fatalf("no %s call failed", kind)
			}
			disk.Set(nil)
			noError(t, remainder(s), s.Checkpoint(t.Context()), putOne(s, 100, 10), s.Checkpoint(t.Context()), s.Close(store.Immediate, nil))
		}
	}
}

func TestSkippedCompactionIsReportedOnce(t *testing.T) {
	defer store.SetSmallFiles()()
	disk := errfs.New(vfs.OS())
	o, notices := opts(disk, t.TempDir()), ""
	o.Notice = func(n store.Notice) { notices += n.Text }
	s := openWithoutAutoCheckpoint(t, o)
	defer s.Close(store.Preempt, nil)
	backlog(t, s)
	noError(t, s.Checkpoint(t.Context()))
	disk.Set(&errfs.Rule{Kind: errfs.Durable, N: 1, Sticky: true, Err: syscall.ENOSPC})
	noError(t, store.Reclaim(s), store.Reclaim(s))
	if strings.Count(notices, "cannot be reclaimed") != 1 {
		t.Error(notices)
	}
}

func TestSalvageReportsEveryDamagedBigFile(t *testing.T) {
	o := store.Options{Dir: t.TempDir(), SegmentSize: 1 << 20}
	s := openWithoutAutoCheckpoint(t, o)
	for seq := store.Seq(1); seq <= 4; seq++ {
		noError(t, putOne(s, seq, 1<<20))
	}
	noError(t, s.Close(store.Preempt, nil))
	names, _ := filepath.Glob(filepath.Join(o.Dir, "big", "*"))
	noError(t, os.Remove(names[0]), os.Truncate(names[1], 10), os.WriteFile(names[2], make([]byte, 1<<20), 0o600))
	report := ""
	noError(t, store.Salvage(store.Options{Dir: o.Dir, Notice: func(n store.Notice) { report += n.Text + "\n" }}))
	for i, want := range []int{1, 1, 1, 0} {
		if strings.Count(report, names[i]) != want || strings.Contains(report, "store: store:") {
			t.Errorf("want %d plain entries for %s:\n%s", want, names[i], report)
		}
	}
}
