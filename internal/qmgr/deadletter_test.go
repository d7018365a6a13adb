package qmgr

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
)

// disposals says what becomes of an undeliverable message. A row is a stake and a persistence, and a column a state of the queues.
const disposals = `
message                   deadq  none   full   neither
CanWait/persistent        deadq  waits  waits  waits
CanWait/nonpersistent     deadq  waits  waits  waits
Expendable/persistent     deadq  lost   lost   lost
Expendable/nonpersistent  deadq  lost   lost   lost
CannotWait/persistent     deadq  last   last   lost
CannotWait/nonpersistent  deadq  last   last   lost
ForSession/persistent     deadq  last   last   lost
ForSession/nonpersistent  deadq  last   last   lost
BlocksQueue/persistent    deadq  last   last   waits
BlocksQueue/nonpersistent deadq  last   last   lost
`

var stakes = map[string]mover.Stake{"CanWait": mover.CanWait, "Expendable": mover.Expendable, "CannotWait": mover.CannotWait,
	"ForSession": mover.ForSession, "BlocksQueue": mover.BlocksQueue}

// dispose disposes of one message, and says where it is then.
func (r *rig) dispose(stake mover.Stake, persistent bool, length int) string {
	r.t.Helper()
	msg := mover.Undelivered{MD: mqi.DefaultMD(), Data: make([]byte, length), To: mover.Destination{Queue: "Q"}, Reason: mqi.MQRC_Q_FULL,
		Policy: mover.Policy{Stake: stake, Drop: &discard.Event{Reason: discard.SystemQueue, Object: "Q"}}}
	msg.MD.Priority, msg.MD.Persistence = 0, mqi.MQPER_NOT_PERSISTENT
	if persistent {
		msg.MD.Persistence = mqi.MQPER_PERSISTENT
	}
	dead, last, lost := r.depth("DLQ"), r.depth(LastResortQueue), r.m.Discards().Count(discard.SystemQueue)
	outcome, err := r.c.Dispose(msg)
	wantRC(r.t, r.c.Commit(bg), 0)
	state := fmt.Sprint(r.depth("DLQ")-dead, r.depth(LastResortQueue)-last, r.m.Discards().Count(discard.SystemQueue)-lost)
	switch {
	case state == "0 0 0" && err != nil:
		return "waits"
	case state == "1 0 0" && err == nil && outcome.Queue == "DLQ":
		return "deadq"
	case state == "0 1 0" && err == nil && outcome.Queue == LastResortQueue:
		return "last"
	case state == "0 0 1" && err == nil && outcome.Dropped != nil:
		return "lost"
	}
	return fmt.Sprint(state, outcome, err)
}

func TestDispose(t *testing.T) {
	states := map[string][]string{
		"deadq":   {"ALTER QMGR DEADQ(DLQ)"},
		"none":    nil,
		"full":    {"ALTER QMGR DEADQ(DLQ)", "ALTER QLOCAL(DLQ) MAXDEPTH(0)"},
		"neither": {"ALTER QLOCAL(" + LastResortQueue + ") PUT(DISABLED)"},
	}
	tableCells(t, disposals, 2*len(stakes), len(states), func(t *testing.T, row, state, want string) {
		r := newRig(t, started)
		r.ok("DEFINE QLOCAL(DLQ)")
		for _, command := range states[state] {
			r.ok(command)
		}
		stake, persistence, _ := strings.Cut(row, "/")
		if got := r.dispose(stakes[stake], persistence == "persistent", 10); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

// smallDisk reports a fixed space for puts.
type smallDisk struct {
	store.Store
	free uint64
}

func (s *smallDisk) Stats() store.Stats { return store.Stats{SpaceForPuts: s.free, SpaceWarning: 1} }

func TestEachKindOfMessageKeepsItsShareOfTheLastResort(t *testing.T) {
	const capacity, length = 32 << 20, 64 << 10
	disk := &smallDisk{free: capacity}
	r := newRig(t, started, with(func(o *Options) { disk.Store, o.Store = o.Store, disk }))
	r.ok("DEFINE QLOCAL(DLQ)")
	flood := func(stake mover.Stake, persistent bool) (kept int) {
		for kept < 200 && r.dispose(stake, persistent, length) == "last" {
			kept++
			disk.free -= length
		}
		return kept
	}
	// The bound is a quarter of the disk: 128 messages, less their headers.
	if kept := flood(mover.CannotWait, false); kept != 31 {
		t.Errorf("%d nonpersistent messages are kept, want a quarter of the bound", kept)
	}
	if kept := flood(mover.ForSession, true); kept != 63 {
		t.Errorf("%d messages of sessions are kept, want half of the bound", kept)
	}
	if kept := flood(mover.CannotWait, true); kept != 16 {
		t.Errorf("%d other persistent messages are kept, want an eighth of the bound", kept)
	}
	disk.free = 0
	if got := r.dispose(mover.BlocksQueue, true, length); got != "last" {
		t.Errorf("a message that blocks a system queue: %s", got)
	}
	r.ok("ALTER QMGR DEADQ(" + LastResortQueue + ")")
	if got := r.dispose(mover.ForSession, true, length); got != "last" {
		t.Errorf("the bound applies although the queue is the DEADQ: %s", got)
	}
}

func TestTheLastResortTakesLittleOfASmallMemory(t *testing.T) {
	const budget = 48 << 20
	d := &undelivered{head: &msghead.Head{}}
	if share := lastResortShare(d, budget, lastResortBytes); share.bytes > budget/8 || share.messages > 1<<14 {
		t.Errorf("nonpersistent messages may take %+v", share)
	}
	d.head.MD.Persistence, d.Stake = mqi.MQPER_PERSISTENT, mover.BlocksQueue
	if share := lastResortShare(d, budget, lastResortBytes); share.messages > 1<<16 {
		t.Errorf("persistent messages may take %+v", share)
	}
}

func TestTheLastResortTakesAMessageOfAnyLength(t *testing.T) {
	r := newRig(t, started)
	r.ok("DEFINE QLOCAL(DLQ)")
	if got := r.dispose(mover.CannotWait, false, 4<<20); got != "last" { // the default MAXMSGL, before the dead-letter header
		t.Error(got)
	}
}

func TestAnUndeliverableReportIsKeptUnlessItOnlyInforms(t *testing.T) {
	for persistence, want := range map[int32]int{mqi.MQPER_PERSISTENT: 1, mqi.MQPER_NOT_PERSISTENT: 0} {
		r := newRig(t, started)
		r.ok("DEFINE QLOCAL(Q)")
		r.ok("DEFINE QLOCAL(RECEIPTS) MAXDEPTH(0)")
		_, err := tryPut(r.c, openFor(t, r.c, "Q", mqi.MQOO_OUTPUT), "x", 0, func(md *mqi.MD) {
			md.Persistence, md.Report, md.ReplyToQ = persistence, mqi.MQRO_COA, "RECEIPTS"
		})
		wantRC(t, err, 0)
		if kept, lost := r.depth(LastResortQueue), int(r.m.Discards().Count(discard.Generated)); kept != want || lost != 1-want {
			t.Errorf("persistence %d: %d kept and %d discarded", persistence, kept, lost)
		}
	}
}
