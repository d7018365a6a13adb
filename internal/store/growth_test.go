package store_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// defaultSizes has the segment size of a real queue manager.
func defaultSizes(disk vfs.FS, dir string) store.Options {
	o := pinningOptions(disk, dir)
	o.SegmentSize = 0
	return o
}

func sizeOfFiles(t *testing.T, pattern ...string) (total int64) {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(pattern...))
	for _, name := range names {
		info, err := os.Stat(name)
		noError(t, err)
		total += info.Size()
	}
	return total
}

func TestLogAndReserveGrowWithUse(t *testing.T) {
	const MiB = 1 << 20
	o := defaultSizes(vfs.OS(), scratch(t))
	s := mustOpen(t, o)
	var sizes [][2]int64
	for seq := store.Seq(1); seq <= 70; seq++ {
		noError(t, putOne(s, seq, 1_000_000))
		sizes = append(sizes, [2]int64{sizeOfFiles(t, o.Dir, "log", "*1.seg") / MiB, sizeOfFiles(t, o.Dir, "log", "reserve") / MiB})
	}
	want := [][2]int64{{4, 1}, {8, 2}, {16, 4}, {32, 8}, {64, 16}}
	if got := slices.Compact(sizes); !slices.Equal(got, want) || s.Stats().LogSegments != 2 {
		t.Errorf("%d segments; the first and the reserve had %v MiB, want %v", s.Stats().LogSegments, got, want)
	}
	noError(t, s.Close(store.Quiesce, nil))
	if reserve := sizeOfFiles(t, o.Dir, "log", "reserve"); reserve != MiB {
		t.Errorf("the reserve has %d bytes after a stop", reserve)
	}
	noError(t, intact(o))
}

func TestSegmentGrowsWithoutAFreeDescriptor(t *testing.T) {
	disk := errfs.New(vfs.OS())
	s := mustOpen(t, defaultSizes(disk, scratch(t)))
	noError(t, putOne(s, 1, 100))
	disk.Set(&errfs.Rule{Kind: errfs.Open, N: 1, Sticky: true, Err: syscall.EMFILE})
	for seq := store.Seq(2); seq < 20; seq++ {
		noError(t, putOne(s, seq, 1_000_000))
	}
}

// Another program fills the disk while the store is stopped, so the log has no tail. No checkpoint is needed to get every message.
func TestTrimmedReserveCoversAllGets(t *testing.T) {
	testtier.Long(t)
	const count = 30_000 // their gets need more than the reserve of an empty store
	disk := errfs.New(vfs.OS())
	o := defaultSizes(disk, scratch(t))
	s := mustOpen(t, o)
	var tx store.Tx
	for seq := range store.Seq(count) {
		tx.Put(1, seq+1, store.Rec{Head: make([]byte, 250), Persistent: true})
	}
	noError(t, s.Commit(t.Context(), &tx), s.Close(store.Quiesce, nil))
	if reserve := sizeOfFiles(t, o.Dir, "log", "reserve"); reserve < count*96 {
		t.Errorf("the reserve has %d bytes", reserve)
	}
	disk.SetRoom(0)
	s = mustOpen(t, o)
	if err := putOne(s, count+1, 100); !errors.Is(err, store.ErrFull) {
		t.Fatalf("a put on the full disk: %v", err)
	}
	for seq := range store.Seq(count) {
		noError(t, takeOne(s, seq*7%count+1))
	}
	noError(t, s.Close(store.Quiesce, nil))
	noError(t, mustOpen(t, o).Live(func(store.Live) error { return errors.New("a message remains") }))
}
