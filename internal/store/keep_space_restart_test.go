package store

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/base/vfs/crashfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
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
					r.s.SetClass(1, High)
					r.s.reviewSpace()
					r.disk.SetRoom(0)
					if inPlace := r.stop(); row.firstInPlace && !inPlace {
						t.Error("the stop has copied the backlog, although the references fit")
					}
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
		r.s.SetClass(1, High)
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

// The space of the last puts has not been allocated yet.
func TestStopCopiesIfReferencesWouldDisplaceMessagesInMemory(t *testing.T) {
	r := newSpillRig(t, Options{MemoryLimit: 4 << 20, Clock: clock.NewFake(time.Unix(0, 0))})
	r.ok(r.s.requireFormat(formatKeptSpill))
	r.s.SetClass(1, High)
	m := r.queue(1, 1)
	m.fill(300, 20<<10)
	r.s.reviewSpace()
	m.fill(40_000, 30)
	r.disk.SetRoom(0)
	r.stop()
	r.open()
	m.checkAll()
}

func TestUnstashedRecordsCanUseTheirOwnSpace(t *testing.T) {
	r := newSpillRig(t, Options{MemoryLimit: 64 << 20})
	for range 100 {
		r.ok(r.s.Stash([]byte("head"), make([]byte, 80<<10)))
	}
	r.ok(r.s.Close(Immediate, keepAll))
	r.disk.SetRoom(2 << 20)
	r.open()
	spilled := 0
	r.s.Unstash(func(rec Rec, err error) {
		r.ok(err)
		_, err = r.s.Spill(rec.Body)
		r.ok(err)
		spilled++
	})
	if spilled != 100 {
		t.Errorf("%d of 100 records were restored", spilled)
	}
}

func TestConversionsCountTheSpaceOfRestoredMessages(t *testing.T) {
	stopped := func(room int64, change func(*Tx)) Options {
		r := newSpillRig(t, Options{MemoryLimit: 64 << 20})
		r.queue(1, 1).fill(400, 20<<10)
		r.ok(r.commit(change))
		r.ok(r.s.Close(Immediate, keepAll))
		r.disk.SetRoom(room)
		return r.opt
	}
	persistent := func(tx *Tx) { tx.Put(3, 1, Rec{Body: []byte("x"), Persistent: true}) }
	if err := Replicate(stopped(18<<20, persistent), Applied{}); !isFull(err) {
		t.Errorf("Replicate without the space to undo it: %v", err)
	}
	if err := Replicate(stopped(26<<20, persistent), Applied{}); err != nil {
		t.Errorf("Replicate: %v", err)
	}
	saved := func(tx *Tx) {
		tx.Set(tableSaved, be.AppendUint64(be.AppendUint32(nil, 1), 1000), append(le.AppendUint32(nil, 0), 'x'))
	}
	for room, fits := range map[int64]bool{4 << 20: false, 12 << 20: true} { // the old file stays until the new one is complete
		o := stopped(room, saved)
		if err := FinishUnreplicate(o); isFull(err) == fits || fits && err != nil {
			t.Errorf("FinishUnreplicate with %d bytes: %v", room, err)
		}
		o.FS.(*spillDisk).SetRoom(-1)
		h := &handLog{t: t, opt: o}
		h.ok(FinishUnreplicate(o))
		if n := h.openOrdinary().Stats().MemoryMessages; n != 401 {
			t.Errorf("with %d bytes, %d of 401 messages are left", room, n)
		}
	}
}

func TestConversionCanUseTheSpaceOfConsumedMessages(t *testing.T) {
	r := newSpillRig(t, Options{MemoryLimit: 1 << 20})
	r.ok(r.s.requireFormat(formatKeptSpill))
	m := r.queue(1, 1)
	m.fill(600, 60<<10)
	for range 270 {
		m.get(0)
	}
	r.stopInPlace()
	r.disk.SetRoom(32 << 20)
	r.ok(Replicate(r.opt, Applied{}))
}

// Another program fills the disk between two steps of replicate.
func TestFailedConversionKeepsTheSpaceOfRestoredMessages(t *testing.T) {
	for _, row := range []struct {
		name    string
		memory  int64
		inPlace bool
	}{{"all in memory", 64 << 20, false}, {"some in memory and some in place", 4 << 20, true}} {
		for _, batches := range []int{0, 1, 5} {
			t.Run(fmt.Sprint(row.name, ", after batch ", batches), func(t *testing.T) {
				r := newSpillRig(t, Options{MemoryLimit: row.memory})
				r.ok(r.s.requireFormat(formatKeptSpill))
				m := r.queue(1, 1)
				m.fill(400, 20<<10)
				if inPlace := r.stop(); inPlace != row.inPlace {
					t.Fatalf("stopped in place: %t", inPlace)
				}
				r.open()
				_, err := r.s.prepareStateFile()
				r.ok(err)
				r.s.reviewSpace()
				saved := 0
				err = r.s.saveMessages(everyQueue, func(tx *Tx) error {
					if saved == batches {
						r.disk.SetRoom(0)
					}
					saved++
					return r.s.Commit(t.Context(), tx)
				})
				if !isFull(err) {
					t.Fatalf("saving has ended with %v", err)
				}
				_ = r.s.clearSaved() // it may lack space too
				r.stop()
				r.disk.SetRoom(-1)
				r.open()
				m.checkAll()
			})
		}
	}
}

// newFaultRigAfterAStop has saved its messages durably, and is not running.
func newFaultRigAfterAStop(t *testing.T) *faultRig {
	r := newFaultRig(t)
	r.stopInPlace()
	r.cutPower(crashfs.None, 0)
	return r
}

func TestCrashAtEachStepOfAStartThatCannotAllocate(t *testing.T) {
	testtier.Long(t)
	crashAtEachStep(t, newFaultRigAfterAStop, func(r *faultRig) bool {
		isNewKept := func(name string) bool { return name == newKeptPath(r.opt.Dir) }
		r.disk.Set(&errfs.Rule{Kind: errfs.Allocate, N: 1, Sticky: true, Err: syscall.ENOSPC, Match: isNewKept})
		started := r.tryOpen() && !r.power.Dead()
		if started {
			r.power.CrashAt(1 << 30)
			if r.disk.Hits() == 0 {
				r.Error("the start has not tried to allocate")
			}
			r.disk.Set(nil)
		}
		return started
	})
}

func TestFailedCallAtEachStepOfAStartOnAFullDisk(t *testing.T) {
	testtier.Long(t)
	for _, call := range []errfs.Kind{errfs.SyncDir, errfs.Rename, errfs.Open, errfs.Truncate, errfs.Remove} {
		for n, hits := 1, 1; hits > 0; n++ {
			hits = 0
			t.Run(fmt.Sprint(call, " ", n), func(t *testing.T) {
				r := newFaultRigAfterAStop(t)
				r.disk.SetRoom(0)
				r.disk.Set(&errfs.Rule{Kind: call, N: n, Err: syscall.EIO})
				started := r.tryOpen()
				hits = r.disk.Hits()
				r.disk.Set(nil)
				r.disk.SetRoom(-1)
				if !started {
					r.open()
				}
				r.checkRestored(true)
			})
		}
	}
}
