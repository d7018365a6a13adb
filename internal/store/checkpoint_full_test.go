package store_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store"
)

func TestCrashWhileRemovingLeaves(t *testing.T) {
	testtier.Long(t)
	defer store.SetSmallFiles()()
	for seed := range uint64(testtier.Rounds(2, 8)) {
		for commit, interrupted := 1, true; interrupted && !t.Failed(); commit++ {
			interrupted = false
			t.Run(fmt.Sprint(seed, "/", commit), func(t *testing.T) { interrupted = interruptRemovals(t, seed, commit) })
		}
	}
}

// interruptRemovals ends a checkpoint on a full disk at one of its commits. It reports whether the checkpoint had that many.
func interruptRemovals(t *testing.T, seed uint64, commit int) bool {
	const messages = 12
	random, disk := rand.New(rand.NewPCG(seed, 0)), errfs.New(vfs.OS())
	o := opts(disk, scratch(t))
	s := openWithoutAutoCheckpoint(t, o)
	sizes, gets := map[store.Seq]int{}, &store.Tx{}
	for seq := store.Seq(1); seq <= messages; seq++ {
		sizes[seq] = []int{0, 100, 5000, 17_000, 30_000}[random.IntN(5)]
		noError(t, putOne(s, seq, sizes[seq]))
		if random.IntN(4) > 0 {
			gets.Remove(1, seq, true)
			delete(sizes, seq)
		}
	}
	noError(t, s.Checkpoint(t.Context()))
	err := s.Commit(t.Context(), gets)
	noError(t, err)
	disk.SetRoom(0)
	disk.SetInside(true)
	disk.Set(&errfs.Rule{Kind: errfs.Durable, N: commit, Sticky: true, Err: syscall.EIO})
	_ = s.Checkpoint(t.Context())
	interrupted := disk.Hits() > 0
	noError(t, store.ReadStateFile(s, 1, messages))
	_ = s.Close(store.Preempt, nil)

	if problems, err := store.Check(o.Dir, nil); err != nil || len(problems) > 0 {
		t.Fatalf("check: %v, %v", problems, err)
	}
	o.FS = vfs.OS()
	s = openWithoutAutoCheckpoint(t, o)
	defer s.Close(store.Preempt, nil)
	noError(t, s.Checkpoint(t.Context()))
	for seq := store.Seq(1); seq <= messages; seq++ {
		got, err := s.Read(1, seq)
		size, stays := sizes[seq]
		if stays != (err == nil) || !bytes.Equal(got.Body, bytes.Repeat([]byte{byte(seq)}, size)) {
			t.Fatalf("message %d (stays: %v) has %d bytes: %v", seq, stays, len(got.Body), err)
		}
		if stays {
			noError(t, takeOne(s, seq))
		}
	}
	noError(t, s.Checkpoint(t.Context()))
	if n := store.BodyRecords(s, 1); n > 0 {
		t.Fatalf("the empty queue has %d records", n)
	}
	return interrupted
}

func TestRemovalEndsBesideADamagedChunkKey(t *testing.T) {
	for _, offset := range []byte{4, 8, 12} { // times 64 KiB
		o := store.Options{Dir: scratch(t), FS: vfs.OS()}
		s := openWithoutAutoCheckpoint(t, o)
		noError(t, putOne(s, 76, 1<<20), putOne(s, 77, 1<<20), putOne(s, 78, 1<<20), s.Close(store.Immediate, nil))
		path := filepath.Join(o.Dir, "state.db")
		info, statErr := os.Stat(path)
		file, err := os.ReadFile(path)
		noError(t, statErr, err)
		key := []byte{0, 0, 0, 0, 0, 0, 0, 77, 0, offset, 0, 0}
		damaged := false
		for i := range len(file) - 42 {
			if bytes.HasPrefix(file[i:], key) && file[i+40] == 77 && file[i+41] == 77 { // in a leaf, the body follows
				file[i+8], damaged = 1, true
			}
		}
		if !damaged {
			t.Fatalf("the file has no key %x", key)
		}
		noError(t, os.WriteFile(path, file, 0o600), os.Chtimes(path, info.ModTime(), info.ModTime()))
		s = openWithoutAutoCheckpoint(t, o)
		noError(t, takeOne(s, 77), s.Checkpoint(t.Context()), s.Close(store.Preempt, nil))
	}
}
