package store

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

func TestSavingToTheTableSkipsOnlyADamagedMessage(t *testing.T) {
	opened, err := Start(Options{Dir: t.TempDir(), MemoryLimit: 1})
	if err != nil {
		t.Fatal(err)
	}
	s, tx := opened.(*logStore), &Tx{}
	defer s.Close(Preempt, nil)
	for i := range 9 {
		tx.Put(QID(1+i/3), Seq(1+i%3), Rec{Head: []byte("head"), Body: bytes.Repeat([]byte{1}, 100_000)})
	}
	if err := s.Commit(t.Context(), tx); err != nil {
		t.Fatal(err)
	}
	at, _ := s.vol.queues[2].file.get(2)
	if _, err := s.spill.f.WriteAt([]byte{0}, at.off+500); err != nil {
		t.Fatal(err)
	}
	saved := 0
	err = s.saveMessages(func(QID) bool { return true }, func(tx *Tx) error { saved += tx.Len(); return nil })
	if lost, ok := errors.AsType[*KeepError](err); !ok || !slices.Equal(lost.Queues, []QID{2}) || saved != 8 {
		t.Errorf("%d of 8 intact messages were saved: %v", saved, err)
	}
}

func TestBriefShortageDiscardsNoSavedMessage(t *testing.T) {
	h, disk := smallDisk(t)
	h.saveHigh(40, 100_000)
	h.ok(h.convert())
	s := h.activateWith(ampleReplicaSpace())
	isSpill := func(name string) bool { return strings.Contains(name, spillName) }
	disk.Set(&errfs.Rule{Kind: errfs.Write, N: 15, Err: syscall.ENOSPC, Match: isSpill})
	h.ok(h.RestoreSaved(t.Context()))
	if disk.Hits() != 1 {
		t.Fatalf("%d writes have failed", disk.Hits())
	}
	for i := range 40 {
		_, err := s.Read(QID(1+i%2), Seq(i+1))
		h.ok(err)
	}
}

// restoreAmongCheckpoints is restoreSaved with a checkpoint after each message. It fails the test if one is discarded.
func restoreAmongCheckpoints(t *testing.T, s *logStore, want int) {
	t.Helper()
	restored := 0
	err := s.Range(tableSaved, nil, nil, func(key, value []byte) error {
		q, seq, rec, _ := parseSaved(key, value)
		if err := s.restoreBatch(t.Context(), []savedMessage{{key, q, seq, rec}}, func(lost error) { t.Error(lost) }); err != nil {
			return err
		}
		_ = s.Checkpoint(t.Context()) // it may find no space
		restored++
		return nil
	})
	if err != nil || restored != want {
		t.Errorf("%d of %d messages were restored: %v", restored, want, err)
	}
}

// A checkpoint during the restore rewrites saved messages beside those that have left the table, which makes the state file grow.
// Each operation gets the least space with which it proceeds.
func TestSpaceToRestoreIncludesCheckpoints(t *testing.T) {
	for name, run := range map[string]func(h *handLog, disk *errfs.FS, count int){
		"takeover": func(h *handLog, disk *errfs.FS, count int) {
			disk.SetRoom(1e6)
			disk.SetRoom(1e6 + h.SpaceMissingToRestore(1<<30))
			restoreAmongCheckpoints(h.t, h.s, count)
		},
		"conversion": func(h *handLog, disk *errfs.FS, count int) {
			h.ok(errors.Join(h.Close(), writeFormat(h.opt.FS, h.opt.Dir, formatChunks)))
			s, err := openLog(h.opt)
			h.ok(err)
			for room := int64(1e6); room < 64e6; room += 200_000 {
				disk.SetRoom(room)
				if s.checkSpaceForKeptFile(0) == nil {
					break
				}
			}
			h.ok(errors.Join(s.moveSavedToKeptFile(), s.Close(Immediate, nil)))
			if n := h.openOrdinary().Stats().MemoryMessages; n != uint64(count) {
				h.t.Errorf("%d of %d messages were converted", n, count)
			}
		},
	} {
		for _, c := range []struct{ count, size int }{{6, 300_000}, {2, 1e6}, {4, 1e6}, {6, 1e6}} {
			t.Run(fmt.Sprintf("%s of %d with %d bytes", name, c.count, c.size), func(t *testing.T) {
				h, disk := smallDisk(t)
				disk.SetRoom(1 << 30)
				h.saveHigh(c.count, c.size)
				h.ok(h.convert())
				h.activateWith(ampleReplicaSpace())
				h.ReleaseStopSpace()
				h.checkpoint()
				run(h, disk, c.count)
			})
		}
	}
}

func TestInstanceYieldsToReplicaOnWhichSavedMessagesFitBetter(t *testing.T) {
	h, disk := smallDisk(t)
	h.saveHigh(5, 1e6)
	h.ok(h.convert())
	h.opt.MemoryLimit = 4 << 20
	replicas := &ReplicaSpace{}
	h.activateWith(replicas)
	h.checkpoint()
	h.GiveUpRetained()
	// The messages need about 1 MB, or 11 with checkpoints, or 15 without memory.
	const none, forMessages, forCheckpoints, withoutMemory = 200_000, 3e6, 12e6, 16e6
	for _, c := range []struct {
		here     int64
		replicas []int64
		want     bool
	}{
		{none, nil, false},
		{none, []int64{2 * none}, false},
		{none, []int64{forMessages, none}, true},
		{forMessages, nil, false},
		{forMessages, []int64{forCheckpoints, forCheckpoints}, false}, // their memory limits may be lower
		{forMessages, []int64{withoutMemory, none}, false},            // either may win the election
		{forMessages, []int64{withoutMemory, withoutMemory}, true},
		{forCheckpoints, []int64{withoutMemory, withoutMemory}, false},
	} {
		disk.SetRoom(c.here)
		replicas.Reports = nil
		for _, free := range c.replicas {
			replicas.Reports = append(replicas.Reports, SpaceReport{Measurement: space.Measurement{Free: free}})
		}
		if got := h.BetterSuccessor(); got != c.want {
			t.Errorf("%+v: the replica is better: %v", c, got)
		}
	}
}

// An instance with more free space may have less that is unpromised, and a replica may have another memory limit.
func TestSpaceForCheckpointsDoesNotMakeInstancesYieldToEachOther(t *testing.T) {
	type instance struct {
		*handLog
		disk     *errfs.FS
		replicas *ReplicaSpace
	}
	newInstance := func(memoryLimit int64, sinceCheckpoint int) instance {
		h, disk := smallDisk(t)
		disk.SetRoom(1 << 30)
		h.saveHigh(40, 200_000)
		h.ok(h.convert())
		h.opt.MemoryLimit = memoryLimit
		replicas, tx := ampleReplicaSpace(), &Tx{}
		s := h.activateWith(replicas)
		h.checkpoint()
		h.GiveUpRetained()
		for i := range sinceCheckpoint {
			tx.Put(9, Seq(i+1), Rec{Head: []byte("h"), Body: make([]byte, 700), Persistent: true})
		}
		h.ok(s.Submit(tx).Wait(t.Context()))
		return instance{h, disk, replicas}
	}
	report := func(in instance, room int64) []SpaceReport {
		in.disk.SetRoom(room)
		return []SpaceReport{{Measurement: in.s.disk.refresh().WithoutRetained().Disk(), Index: in.Applied().Index}}
	}
	a, yieldsToLessFreeSpace := newInstance(1<<20, 3000), false
	for _, b := range []instance{newInstance(1<<20, 1), newInstance(4<<20, 6000)} {
		for ofA := int64(4e6); ofA < 16e6; ofA += 1e6 {
			for ofB := int64(4e6); ofB < 16e6; ofB += 1e6 {
				b.replicas.Reports, a.replicas.Reports = report(a, ofA), report(b, ofB)
				aYields, bYields := a.BetterSuccessor(), b.BetterSuccessor()
				if aYields && bYields {
					t.Errorf("with %d and %d bytes free, each yields to the other", ofA, ofB)
				}
				yieldsToLessFreeSpace = yieldsToLessFreeSpace || aYields && ofA > ofB
			}
		}
	}
	if !yieldsToLessFreeSpace {
		t.Error("the space that is promised to the checkpoint has never decided")
	}
}

// Another program takes the space after the estimate, or a quota hides the shortage.
func TestShortageDuringTheRestoreLeavesAllMessagesToAReplica(t *testing.T) {
	for _, replicaFree := range []int64{1 << 30, 1 << 20} {
		h, disk := smallDisk(t)
		h.saveHigh(40, 100_000)
		h.ok(h.convert())
		h.activateWith(&ReplicaSpace{Unheard: true, Reports: []SpaceReport{{Measurement: space.Measurement{Free: replicaFree}}}})
		isSpill := func(name string) bool { return strings.Contains(name, spillName) }
		disk.Set(&errfs.Rule{Kind: errfs.Write, N: 25, Sticky: true, Err: syscall.ENOSPC, Match: isSpill})
		err := h.RestoreSaved(t.Context())
		left := 0
		h.ok(h.EachSaved(func(Live) error { left++; return nil }))
		if roomy := replicaFree == 1<<30; roomy && (err == nil || left != 40) || !roomy && (err != nil || left > 0) {
			t.Errorf("with %d bytes free on the replica, %d of 40 messages stay saved: %v", replicaFree, left, err)
		}
	}
}

func TestFullInstanceYieldsAlthoughSavedMessagesFitInMemory(t *testing.T) {
	h, disk := smallDisk(t)
	h.saveHigh(5, 10_000)
	h.ok(h.convert())
	replicas := &ReplicaSpace{}
	h.activateWith(replicas)
	for _, c := range []struct {
		here, there int64
		want        bool
	}{{0, 32 << 20, true}, {0, 50_000, false}, {8 << 20, 32 << 20, false}} {
		disk.SetRoom(c.here)
		replicas.Reports = []SpaceReport{{Measurement: space.Measurement{Free: c.there}}}
		if got := h.BetterSuccessor(); got != c.want {
			t.Errorf("%+v: the replica is better: %v", c, got)
		}
	}
}

func TestFullInstanceWaitsForCurrentReports(t *testing.T) {
	h, disk := smallDisk(t)
	h.saveHigh(5, 1e6)
	h.ok(h.convert())
	replicas := &ReplicaSpace{}
	h.activateWith(replicas)
	h.active.Load().leader.AwaitReports = func() {
		replicas.Reports = []SpaceReport{{Measurement: space.Measurement{Free: 1 << 30}}}
	}
	disk.SetRoom(256 << 20)
	if h.BetterSuccessor() || replicas.Reports != nil {
		t.Error("an instance with ample space has waited or yielded")
	}
	disk.SetRoom(0)
	if !h.BetterSuccessor() {
		t.Error("the instance has decided without the replica's report")
	}
}
