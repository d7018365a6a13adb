package crashtest

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

// Random work fills a disk, goes on while it is full, and drains it. Nothing may be lost, consumers and commands may not be refused,
// and the space must return. QMGRD_SEED repeats one history.
func TestSpaceUnderRandomWork(t *testing.T) {
	testtier.Long(t)
	first, last := 1, budget{test: 4, crash: 200, release: 1000}.of(t)
	if seed := envInt(t, "QMGRD_SEED", 0); seed != 0 {
		first, last = seed, seed
	}
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { newSpaceHistory(t, seed).run() })
		})
	}
}

type spaceHistory struct {
	*countedWork
	rnd          *rand.Rand
	longest      int
	destinations []string
	slowBackup   *store.Snapshot // held open while the work goes on
}

func pick[T any](rnd *rand.Rand, from ...T) T { return from[rnd.IntN(len(from))] }

func newSpaceHistory(t *testing.T, seed int) *spaceHistory {
	rnd, instances := random(uint64(seed), 2), 1
	if seed%3 == 0 {
		instances = 3
	}
	size := pick[int64](rnd, 64, 64, 64, 80, 128)
	if seed%10 == 0 {
		size = 128 << (seed / 10 % 4)
	}
	h := &spaceHistory{rnd: rnd, longest: min(pick(rnd, 250, 1000, 4000, 8000, 20_000, 60_000)*int(size), 4_000_000)}
	for range 1 + rnd.IntN(5) {
		h.destinations = append(h.destinations, pick(rnd, "A", "B", topic, "HIGH", "NORMAL"))
	}
	o := store.Options{SegmentSize: pick[int64](rnd, 0, 0, 1<<20, 4<<20), MemoryLimit: pick[int64](rnd, 0, 4<<20)}
	t.Logf("%d × %d MiB, segments of %d, memory %d, up to %d bytes to %v", instances, size, o.SegmentSize, o.MemoryLimit, h.longest, h.destinations)
	h.countedWork = newCountedWork(t, instances, size<<20, 2+rnd.IntN(5), o)
	return h
}

func (h *spaceHistory) run() {
	for range 4 {
		h.produce(h.size / 8)
		h.disturb()
	}
	for range 4 {
		h.produce(8 * h.size)
		h.followStepDown()
		h.mqsc("ALTER QLOCAL(A) DESCR('%d')", h.serial)
		h.disturb()
		h.consume(h.size / 16)
	}
	if !strings.Contains(h.notes(), "disk space is low") {
		h.t.Error("the disk has filled without a warning")
	}
	h.produce(8 * h.size)
	h.restart()
	h.consume(h.size / 4)
	h.disturb()
	h.consume(100 * h.size)
	h.endSlowBackup()

	time.Sleep(70 * time.Second) // two checkpoints
	h.followStepDown()
	if used := h.used(); used > h.size/4+16<<20 {
		h.t.Fatalf("%d MiB stay in use", used>>20)
	}
	h.putMany("A", 2, h.longest)
	h.verifyDepths()
	h.stop()
	for _, v := range h.volumes {
		v.closeNode()
		must(h.t, checkClean(v.fs, v.options.Dir))
	}
}

// produce puts so many bytes, or until it has been refused several times.
func (h *spaceHistory) produce(bytes int64) {
	for refusals := 0; bytes > 0 && refusals < 6; {
		u := work{to: pick(h.rnd, h.destinations...), xa: h.rnd.IntN(8) == 0}
		for range 1 + h.rnd.IntN(1+(400_000>>(2*refusals))/h.longest) {
			u.sizes = append(u.sizes, 1+h.rnd.IntN(pick(h.rnd, 500, h.longest, h.longest)>>refusals))
			bytes -= int64(u.sizes[len(u.sizes)-1])
		}
		if !h.try(u) {
			refusals++
			time.Sleep(pick(h.rnd, 0, 0, 1500*time.Millisecond))
		}
	}
}

// consume gets so many bytes, or everything. Each message has a shorter reply, which is consumed too.
func (h *spaceHistory) consume(bytes int64) {
	for queues := h.queues(); bytes > 0 && len(queues) > 0; {
		i := h.rnd.IntN(len(queues))
		u := work{from: queues[i], to: "REPLY", xa: h.rnd.IntN(8) == 0}
		if u.gets = min(len(h.queued[u.from]), 1+h.rnd.IntN(1+400_000/h.longest)); u.gets == 0 {
			queues = append(queues[:i], queues[i+1:]...)
			continue
		}
		for _, body := range h.queued[u.from][:u.gets] {
			u.sizes = append(u.sizes, h.rnd.IntN(1+len(body)>>pick(h.rnd, 0, 4, 8, 8)))
			bytes -= int64(len(body))
		}
		h.do(u)
		h.do(work{from: "REPLY", gets: len(h.queued["REPLY"])})
	}
}

func (h *spaceHistory) disturb() {
	h.followStepDown()
	h.endSlowBackup()
	switch h.rnd.IntN(7) {
	case 0:
		h.restart()
	case 1:
		h.kill(h.rnd.IntN(3))
		h.queued["HIGH"] = nil
		h.resume()
	case 2:
		h.verifyBackup()
	case 3:
		h.note("slow backup")
		var err error
		h.slowBackup, err = h.st.(store.Snapshotter).Snapshot(bg)
		must(h.t, err)
	case 4:
		time.Sleep(31 * time.Second)
	case 5:
		h.empty(pick(h.rnd, h.queues()...))
	}
}

// endSlowBackup requires that the backup is still intact, unless the store has cancelled it.
func (h *spaceHistory) endSlowBackup() {
	if h.slowBackup == nil {
		return
	}
	problems, _ := h.slowBackup.Check()
	h.slowBackup.Close()
	if h.slowBackup = nil; len(problems) > 0 {
		h.t.Fatal(problems)
	}
}

// verifyBackup restores a backup onto a disk of the same size, counts its messages, and returns its size.
func (w *countedWork) verifyBackup() int64 {
	w.t.Helper()
	w.note("backup")
	disk := w.t.TempDir()
	mountSmall(w.t, disk, w.size)
	dir := filepath.Join(disk, "QM1")
	defer os.RemoveAll(dir)
	in, out := io.Pipe()
	defer in.Close()
	source := backup.Source{Name: "QM1", Dir: w.active.options.Dir, Store: w.st.(store.Snapshotter)}
	go func() { out.CloseWithError(backup.Write(bg, out, source, time.Now())) }()
	archive, err := backup.NewReader(in)
	must(w.t, err)
	for _, sub := range store.SnapshotDirs {
		must(w.t, os.MkdirAll(filepath.Join(dir, sub), 0o700))
	}
	must(w.t, archive.Extract(dir))
	o := store.Options{Dir: dir, SegmentSize: w.active.options.SegmentSize}
	must(w.t, errors.Join(checkClean(nil, dir), store.Unreplicate(o)))
	restored, err := store.Start(o)
	must(w.t, err)
	missing := -len(w.queued["HIGH"]) - len(w.queued["NORMAL"])
	for _, messages := range w.queued {
		missing += len(messages)
	}
	must(w.t, errors.Join(restored.Live(func(store.Live) error { missing--; return nil }), restored.Close(store.Immediate, nil)))
	if missing != 0 || archive.Bytes > w.size {
		w.t.Fatalf("the backup has %d bytes, and lacks %d messages", archive.Bytes, missing)
	}
	return archive.Bytes
}
