package store

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/base/vfs/errfs"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

func keepAll(QID) bool { return true }

// smallDisk has 32 MiB. Its store is not made yet.
func smallDisk(t *testing.T) (*handLog, *errfs.FS) {
	disk := errfs.New(vfs.OS())
	disk.SetRoom(32 << 20)
	return &handLog{t: t, term: 1, format: formatStaged, opt: Options{Dir: t.TempDir(), FS: disk, MemoryLimit: 1 << 20, CheckpointEvery: time.Hour}}, disk
}

func (h *handLog) convert() error {
	return Replicate(h.opt, Applied{Index: 1, Term: 1, Members: []byte("members")})
}

func (h *handLog) openOrdinary() *logStore {
	s, err := startLog(h.opt)
	h.ok(err)
	h.t.Cleanup(func() { s.Close(Preempt, nil) })
	return s
}

// saveHigh leaves saved messages on queues 1 and 2 in turn.
func (h *handLog) saveHigh(n, size int) {
	s := h.openOrdinary()
	for i := range n {
		t := &Tx{}
		t.Put(QID(1+i%2), Seq(i+1), Rec{Head: []byte("h"), Body: make([]byte, size)})
		h.ok(s.Submit(t).Wait(h.t.Context()))
	}
	h.ok(s.Close(Immediate, keepAll))
}

func (h *handLog) activateWith(replicas *ReplicaSpace) Store {
	h.reopen()
	h.t.Cleanup(func() { h.Close() })
	h.term++
	h.add(nil)
	h.ok(h.applyAll())
	return h.Activate(Leader{Term: h.term, Space: func() *ReplicaSpace { return replicas }, Propose: func(data []byte) {
		h.add(data)
		h.ok(h.applyAll())
	}})
}

func TestUnreplicateKeepsBodiesShared(t *testing.T) {
	h, _ := smallDisk(t)
	h.ok(h.convert())
	tx, body := &Tx{}, numberedBody(1, 400_000)
	for q := range QID(200) {
		tx.Put(q+1, 1, Rec{Head: []byte("head"), Body: body, Persistent: true})
	}
	h.ok(h.activateWith(ampleReplicaSpace()).Submit(tx).Wait(t.Context()))
	h.ok(errors.Join(h.Close(), Unreplicate(h.opt)))
	if format, _ := readFormat(h.opt.FS, h.opt.Dir); format != formatPinned || len(readSeqs(t, h.openOrdinary())) != 200 {
		t.Errorf("format %d, or messages are missing", format)
	}
}

func TestRefusedConversionKeepsSavedMessages(t *testing.T) {
	h, _ := smallDisk(t)
	h.saveHigh(20, 1e6)
	err := h.convert()
	if n := h.openOrdinary().Stats().MemoryMessages; !errors.Is(err, ErrFull) || n != 20 {
		t.Errorf("%d messages after %v", n, err)
	}
}

func TestLongSavedMessagesSurviveRestartsOnAFullDisk(t *testing.T) {
	h, disk := smallDisk(t)
	h.saveHigh(3, 5<<20)
	for range 3 {
		disk.SetRoom(0)
		s := h.openOrdinary()
		if n := s.Stats().MemoryMessages; n != 3 {
			t.Fatalf("%d messages", n)
		}
		h.ok(s.Close(Immediate, keepAll))
	}
}

func TestSpaceOfShortSavedMessagesReturns(t *testing.T) {
	h, _ := smallDisk(t)
	h.saveHigh(4000, 2000)
	s := h.openOrdinary()
	before := s.disk.refresh().Disk().Free
	for q := range 2 {
		tx := &Tx{}
		for i := q; i < 3999; i += 2 {
			tx.Remove(QID(1+q), Seq(i+1), false)
		}
		h.ok(s.Submit(tx).Wait(t.Context()))
		s.vol.trimSpill()
	}
	if freed := s.disk.refresh().Disk().Free - before; freed < 7e6 {
		t.Errorf("%d bytes have returned", freed)
	}
}

func TestInstanceWithoutSpaceLeavesSavedMessagesToAnother(t *testing.T) {
	h, disk := smallDisk(t)
	h.saveHigh(5, 1e6)
	h.ok(h.convert())
	h.activateWith(&ReplicaSpace{Reports: []SpaceReport{{Measurement: space.Measurement{Free: 1 << 30}}}})
	withSpace := h.BetterSuccessor()
	if disk.SetRoom(1e6); withSpace || !h.BetterSuccessor() {
		t.Errorf("with space: %v, without: %v", withSpace, h.BetterSuccessor())
	}
}

func TestFullReplicasDelayOneCommitAndCancelNoExport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := smallDisk(t)
		h.ok(h.convert())
		replicas := ampleReplicaSpace()
		st := h.activateWith(replicas)
		h.ok(h.Export(func(_ Applied, _ int64, export io.Reader) error {
			h.ok(st.Submit(putOf(1e6, 1, 2, 3, 4)).Wait(t.Context()))
			*replicas = ReplicaSpace{Reports: []SpaceReport{{Measurement: space.Measurement{Free: 8 << 20}, Index: 2}}}
			began := time.Now() // simulated
			for range 5 {
				if err := st.Commit(t.Context(), putOf(10, 5)); !errors.Is(err, ErrFull) || time.Since(began) > time.Second {
					t.Errorf("after %v: %v", time.Since(began), err)
				}
			}
			_, err := io.Copy(io.Discard, export)
			return err
		}))
	})
}

func TestPutThatCanNeverFitCancelsNoBackup(t *testing.T) {
	h, _ := smallDisk(t)
	s := h.openOrdinary()
	backup, err := s.Snapshot(t.Context())
	h.ok(errors.Join(err, s.Submit(putOf(10, 1)).Wait(t.Context())))
	if err := s.Commit(t.Context(), putOf(16<<20, 2)); !errors.Is(err, ErrFull) || backup.valid.Err() != nil {
		t.Errorf("put: %v; backup: %v", err, context.Cause(backup.valid))
	}
}

func TestConsumerMaySpillOnAFullDisk(t *testing.T) {
	h, _ := smallDisk(t)
	s := h.openOrdinary()
	for n := Seq(1); s.Submit(putOf(300_000, n)).Wait(t.Context()) == nil; n++ {
	}
	reply := putOf(300_000, 1000, 1001, 1002)
	for n := range Seq(3) {
		reply.Remove(1, n+1, true)
	}
	h.ok(reply.SpillBodies(s))
}

func TestAppendGetsTheSpaceThatAReplicaHoldsForAStop(t *testing.T) {
	h, disk := smallDisk(t)
	h.ok(h.convert())
	h.reopen()
	defer h.Close()
	h.FollowSpace(&SpaceReport{Measurement: space.Measurement{Stop: space.Promise{Needed: 5e6}, StopPages: 10e6}})
	h.s.allocateKept()
	disk.SetRoom(0)
	h.commit(putOf(3e6, 1))
}

func TestConversionThatDoesNotFitChangesNothing(t *testing.T) {
	t.Parallel()
	for _, mode := range []StopMode{Immediate, Preempt} {
		h, disk := smallDisk(t)
		s, tx, body := h.openOrdinary(), &Tx{}, numberedBody(1, 4_200_000) // it gets a big file, which the conversion must copy
		for q := range QID(10) {
			tx.Put(q+3, 1, Rec{Head: []byte("head"), Body: body, Persistent: true})
		}
		h.ok(errors.Join(s.Submit(tx).Wait(t.Context()), s.Close(mode, nil)))
		high := 0
		if mode == Immediate { // otherwise the publication is still in the log
			high = 10
			h.saveHigh(high, 100_000)
		}
		for range 3 {
			if err := h.convert(); !errors.Is(err, ErrFull) {
				t.Fatalf("the conversion returned %v", err)
			}
		}
		free, _ := disk.Free(h.opt.Dir)
		s = h.openOrdinary()
		if kept := int(s.Stats().MemoryMessages); free < 16<<20 || kept != high {
			t.Fatalf("%d bytes are free, and %d of %d saved messages remain", free, kept, high)
		}
		disk.SetRoom(-1)
		h.ok(errors.Join(s.Close(Immediate, keepAll), h.convert()))
		active := h.activateWith(ampleReplicaSpace())
		for q := range QID(10) {
			if got, err := active.Read(q+3, 1); err != nil || string(got.Body) != string(body) {
				t.Fatalf("the message on queue %d differs: %v", q+3, err)
			}
		}
	}
}

func TestStopAfterAFailureReportsUnsavedMessages(t *testing.T) {
	for _, replicated := range []bool{false, true} {
		for _, consumed := range []bool{false, true} {
			h, _ := smallDisk(t)
			var s Store
			var fail func(error) error
			if replicated {
				h.ok(h.convert())
				s = h.activateWith(ampleReplicaSpace())
				fail = h.s.fail
			} else {
				ordinary := h.openOrdinary()
				s, fail = ordinary, ordinary.fail
			}
			put, get := &Tx{}, &Tx{}
			put.Put(1, 1, Rec{Head: []byte("h")})
			h.ok(s.Submit(put).Wait(t.Context()))
			if consumed {
				get.Remove(1, 1, false)
				h.ok(s.Submit(get).Wait(t.Context()))
			}
			_ = fail(errors.New("no more commits are possible"))
			err := s.Close(Immediate, keepAll)
			if _, lost := errors.AsType[*KeepError](err); lost == consumed || !errors.Is(err, ErrFailed) {
				t.Errorf("replicated %v, consumed %v: %v", replicated, consumed, err)
			}
		}
	}
}

func TestConversionWithoutSharedBodiesNeedsLittleSpace(t *testing.T) {
	t.Parallel()
	h, _ := smallDisk(t)
	s := h.openOrdinary()
	for seq := range Seq(240) {
		tx := &Tx{}
		tx.Put(1, seq+1, Rec{Head: []byte("h"), Body: make([]byte, 100_000), Persistent: true})
		h.ok(s.Submit(tx).Wait(t.Context()))
	}
	h.ok(errors.Join(s.Close(Immediate, nil), h.convert()))
}

// A leader with a full disk keeps its role while its report says so.
func TestMessagesAreUnsavedFromTheirRestoreUntilTheyAreSaved(t *testing.T) {
	h, _ := smallDisk(t)
	h.saveHigh(2, 100)
	h.ok(h.convert())
	s := h.activateWith(ampleReplicaSpace())
	expect := func(when string, want bool) {
		if report, _ := h.Space(); report.Unsaved != want {
			t.Errorf("%s, Unsaved is %v", when, report.Unsaved)
		}
	}
	expect("before the restore", false)
	h.ok(h.RestoreSaved(t.Context()))
	h.s.SetClass(1, Normal)
	expect("while the queues are loaded", true)
	h.s.SetClass(2, Normal)
	expect("with NPMCLASS(NORMAL)", false)
	h.s.SetClass(2, High)
	h.s.vol.dropAllBut([]QID{2})
	expect("during the stop", true)
	h.ok(s.Close(Immediate, keepAll))
	expect("after the stop", false)
}

func TestUnreplicateKeepsSavedMessagesOrIsRefused(t *testing.T) {
	t.Parallel()
	h, disk := smallDisk(t)
	h.saveHigh(60, 100_000)
	h.ok(h.convert())
	disk.SetInside(true)
	refusals := 0
	for ; ; refusals++ {
		disk.SetRoom(int64(refusals+1) << 19)
		if err := Unreplicate(h.opt); !errors.Is(err, ErrFull) || refusals == 32 {
			h.ok(err)
			break
		}
	}
	if kept := h.openOrdinary().Stats().MemoryMessages; kept != 60 || refusals == 0 {
		t.Errorf("%d messages remain after %d refusals", kept, refusals)
	}
}
