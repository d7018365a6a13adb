package store

import (
	"fmt"
	"testing"
)

// Another program takes all free space after a start, and perhaps also before it. The next stop must still save the same messages.
func TestRestoredMessagesKeepTheirSpace(t *testing.T) {
	for _, row := range []struct {
		name           string
		memory         int64
		messages, size int
		firstInPlace   bool
	}{
		{"some in memory and some in place", 4 << 20, 300, 20 << 10, true},
		{"all in memory", 32 << 20, 200, 20 << 10, false},
		{"more references than the reserve could hold", 100 << 10, 40_000, 30, false},
	} {
		for _, fullAtStart := range []bool{false, true} {
			t.Run(fmt.Sprint(row.name, ", full at the start: ", fullAtStart), func(t *testing.T) {
				r := newSpillRig(t, Options{MemoryLimit: row.memory})
				r.ok(r.s.requireFormat(formatKeptSpill))
				m := r.queue(1, 1)
				m.fill(row.messages, row.size)
				if row.firstInPlace {
					r.stopInPlace()
				} else {
					r.ok(r.s.Close(Immediate, keepAll))
				}
				for range 2 {
					if fullAtStart {
						r.disk.SetRoom(0)
					}
					r.open()
					r.s.reviewSpace() // a slow start has not yet said which queues are kept
					r.disk.SetRoom(0)
					r.s.WillKeep(1, true)
					r.s.reviewSpace()
					r.disk.SetRoom(0)
					r.stop()
				}
				r.open()
				m.checkAll()
			})
		}
	}
}

func TestSpaceOfRestoredMessagesReturnsOnceTheyAreConsumed(t *testing.T) {
	for _, fullAtStart := range []bool{false, true} {
		r := newSpillRig(t, Options{})
		m := r.queue(1, 1)
		m.fill(100, 20<<10)
		r.stop()
		if fullAtStart {
			r.disk.SetRoom(0)
		}
		r.open()
		r.s.WillKeep(1, true)
		for len(m.seqs) > 0 {
			m.get(0)
		}
		r.s.reviewSpace()
		info, err := r.disk.Stat(newKeptPath(r.opt.Dir))
		if err == nil && info.Size() > 0 {
			t.Errorf("full at the start: %v: kept.new still has %d bytes", fullAtStart, info.Size())
		}
	}
}
