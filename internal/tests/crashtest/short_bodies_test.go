package crashtest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/store"
)

func TestSpaceOfOneMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCountedWork(t, 1, 1<<30, 0, store.Options{})
		w.putMany("A", 1, 2048)
		time.Sleep(31 * time.Second)
		if used := w.used(); used > 12e6 {
			t.Errorf("%d bytes are in use", used)
		}
	})
}

func TestSpaceOfABacklog(t *testing.T) {
	testtier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		const count, size = 20_000, 2048
		w := newCountedWork(t, 1, 1<<30, 0, store.Options{})
		for range count / 100 {
			w.do(work{to: "A", sizes: slices.Repeat([]int{size}, 100)})
			time.Sleep(170 * time.Millisecond) // a checkpoint comes shortly before the end
		}
		w.stop()
		if t.Log(w.describe()); w.used() > count*size*3/2 {
			t.Errorf("%d bytes are in use", w.used())
		}
		w.resume()
		w.verifyBackup()
		w.empty("A")
	})
}

// Nearly every page of the pinned files keeps a body of A, so their space returns only if those bodies are copied.
func TestSpaceOfShortBodiesConsumedOutOfOrder(t *testing.T) {
	testtier.Long(t)
	const backlog = 10 << 20
	for _, c := range []struct{ instances, size, segmentMiB int }{{1, 600, 64}, {1, 2048, 64}, {3, 1000, 4}} {
		simulated(t, fmt.Sprint(c), func(t *testing.T) {
			w := newCountedWork(t, c.instances, 256<<20, 0, store.Options{SegmentSize: int64(c.segmentMiB) << 20})
			time.Sleep(31 * time.Second) // the instances agree to pin files
			for range backlog / (5 * c.size) {
				w.do(work{to: "A", sizes: []int{c.size}})
				w.do(work{to: "B", sizes: slices.Repeat([]int{c.size}, 4)})
			}
			time.Sleep(31 * time.Second)
			w.restart()
			if t.Log(w.describe()); fileSize(t, w.active.options.Dir, "state.db") > backlog {
				t.Fatal("the bodies are not pinned")
			}
			for _, v := range w.volumes {
				v.leaveFree(0)
			}
			w.empty("B")
			time.Sleep(5 * time.Minute)
			if t.Log(w.describe()); w.size-w.used() < backlog/2 {
				t.Errorf("only %d bytes have returned", w.size-w.used())
			}
			w.putMany("B", 100, c.size)
			w.restart()
			w.empty("A", "B")
		})
	}
}

func fileSize(t *testing.T, dir, name string) int64 {
	info, err := os.Stat(filepath.Join(dir, name))
	must(t, err)
	return info.Size()
}

// The replies are written to the reserve. If they pinned it, the gets would run out of log.
func TestSpaceForRepliesAfterOthersFillTheDisk(t *testing.T) {
	testtier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		w := newCountedWork(t, 1, 256<<20, 0, store.Options{})
		for range 50 {
			w.do(work{to: "A", sizes: slices.Repeat([]int{2048}, 100)})
		}
		w.restart()
		for len(w.queued["A"]) > 0 {
			if len(w.queued["A"])%100 == 0 {
				w.active.leaveFree(0)
			}
			w.do(work{from: "A", gets: 1, to: "REPLY", sizes: []int{1000}})
			w.do(work{from: "REPLY", gets: len(w.queued["REPLY"]) - 1})
		}
		w.verifyDepths()
	})
}

// A copy in the state file takes more space than the pinned body that the get frees.
func TestSpaceToMoveAPinnedBacklog(t *testing.T) {
	testtier.Long(t)
	for _, c := range []struct{ size, perUnit int }{{2048, 20}, {9000, 1}} {
		simulated(t, fmt.Sprint(c), func(t *testing.T) {
			w := newCountedWork(t, 1, 256<<20, 0, store.Options{})
			batch := slices.Repeat([]int{c.size}, 100)
			for range 200_000 / c.size {
				w.do(work{to: "A", sizes: batch})
			}
			w.restart()
			w.active.leaveFree(4 << 20)
			for len(w.queued["A"]) > 0 {
				w.do(work{from: "A", gets: c.perUnit, to: "B", sizes: batch[:c.perUnit]})
				time.Sleep(10 * time.Millisecond)
			}
			t.Log(w.describe())
			w.restart()
			w.empty("B")
		})
	}
}
