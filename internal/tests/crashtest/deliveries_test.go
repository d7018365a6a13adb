package crashtest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Small records free little space each, and their gets must still find log.
func TestSpaceOfTinyMessagesReturnsOnAFullDisk(t *testing.T) {
	testtier.Long(t)
	cases := []struct {
		to                     string
		instances, subscribers int
	}{{"A", 1, 0}, {topic, 1, 20}, {topic, 3, 20}}
	for _, c := range cases[:testtier.Rounds(2, 3)] { // a share of the default size is too small to be worth a compaction
		simulated(t, fmt.Sprint(c), func(t *testing.T) {
			w := newCountedWork(t, c.instances, 256<<20, c.subscribers, store.Options{SegmentSize: 1 << 20})
			time.Sleep(31 * time.Second) // the instances agree on the format
			w.restart()
			for range testtier.Rounds(20_000, 120_000) / c.instances / max(c.subscribers, 1) / 100 {
				w.do(work{to: c.to, sizes: slices.Repeat([]int{10}, 100)})
			}
			w.restart()
			backlog := fileSize(t, w.active.options.Dir, "state.db")
			for _, v := range w.volumes {
				v.leaveFree(0)
			}
			if c.subscribers > 0 {
				w.mqsc("CLEAR QLOCAL(S7)")
				w.queued["S7"] = nil
			}
			w.empty(w.queues()...)
			time.Sleep(5 * time.Minute)
			// The state file keeps its free pages once the disk has more free space than that.
			if t.Log(w.describe()); w.size-w.used() < backlog/2 {
				t.Errorf("only %d of %d bytes have returned", w.size-w.used(), backlog)
			}
			w.restart()
		})
	}
}
