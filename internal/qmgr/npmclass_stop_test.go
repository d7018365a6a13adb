package qmgr

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

func TestSavedMessagesStayUntilTheStartUpScriptsAreComplete(t *testing.T) {
	r := newRig(t, started, onDisk)
	put := func(queue string) { r.put(r.c, openFor(t, r.c, queue, mqi.MQOO_OUTPUT), "hello", 0) }
	wantDepth := func(queue string, want int) {
		t.Helper()
		if got := r.m.Lookup(ClassQueue, queue).Queue.depth(); got != want {
			t.Fatalf("%s has %d messages, want %d", queue, got, want)
		}
	}
	r.ok("DEFINE QLOCAL(SAVED) NPMCLASS(HIGH)")
	r.ok("DEFINE QLOCAL(NORMAL)")
	put("SAVED")
	r.opt.Configured = func() bool { return false }
	r.restart(store.Immediate)

	// This run stops before its script sets NPMCLASS(HIGH) again.
	r.ok("DEFINE QLOCAL(SAVED) REPLACE")
	put("NORMAL")
	r.opt.Configured = func() bool { return true }
	r.restart(store.Immediate)
	wantDepth("SAVED", 1)
	wantDepth("NORMAL", 0)

	// This run has completed its scripts, so NPMCLASS(NORMAL) applies.
	r.restart(store.Immediate)
	wantDepth("SAVED", 0)
}

// watchedLoad calls loading before the messages are read.
type watchedLoad struct {
	store.Store
	loading func()
}

func (s watchedLoad) Live(fn func(store.Live) error) error {
	s.loading()
	return s.Store.Live(fn)
}

func TestSavedMessagesKeepTheirSpaceUntilTheStartUpScriptsAreComplete(t *testing.T) {
	const messages = 400
	r, configured := newSavedRig(t, false), false
	wantReserved := func(when string, want bool) {
		t.Helper()
		if got := r.st.Unsaved(); got != want {
			t.Errorf("%s: space is reserved: %t, want %t", when, got, want)
		}
	}
	r.ok("DEFINE QLOCAL(SAVED) NPMCLASS(HIGH)")
	h := openFor(t, r.c, "SAVED", mqi.MQOO_OUTPUT)
	for range messages {
		md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
		wantRC(t, r.c.Put(bg, h, &md, &pmo, make([]byte, 20<<10)), 0)
	}
	r.retain("a", "restoring this makes the store return the space that nothing needs")
	r.opt.Configured = func() bool { return configured }
	r.restart(store.Immediate)
	r.ok("DEFINE QLOCAL(SAVED) REPLACE")
	wantReserved("after the script has replaced the queue", true)

	// The queue is NORMAL at this start, and another program fills the disk before the script has set HIGH again.
	r.restart(store.Immediate)
	r.clear("a", "a")
	r.faults.SetRoom(0)
	wantRC(t, r.stop(store.Immediate), 0)
	r.faults.SetRoom(-1)
	st, err := store.Start(r.store)
	wantRC(t, err, 0)
	r.st, r.opt.Store = st, watchedLoad{st, func() { wantReserved("while the messages are loaded", true) }}
	r.open()
	if got := r.m.Lookup(ClassQueue, "SAVED").Queue.depth(); got != messages {
		t.Errorf("%d of %d messages have survived", got, messages)
	}

	configured = true
	ReviewStopSpace(r.m)
	wantReserved("after the scripts", false)
}

func TestFailedDeletionLeavesTheSpaceReserved(t *testing.T) {
	r := newRig(t, started, onDisk)
	r.ok("DEFINE QLOCAL(Q) NPMCLASS(HIGH)")
	r.put(r.c, openFor(t, r.c, "Q", mqi.MQOO_OUTPUT), "hello", 0)
	q := r.m.Lookup(ClassQueue, "Q").Queue
	q.setDead(true)
	ReviewStopSpace(r.m)
	q.setDead(false)
	if !r.st.Unsaved() {
		t.Error("no space is reserved")
	}
}

func TestStoreReservesSpaceForEachMessageThatAStopMaySave(t *testing.T) {
	for _, c := range []struct {
		name, queue, class string
		delayed, reserved  bool
	}{
		{name: "NORMAL", queue: "Q", class: "NORMAL"},
		{name: "HIGH", queue: "Q", class: "HIGH", reserved: true},
		{name: "delayed", queue: "Q", class: "HIGH", delayed: true, reserved: true},
		{name: "stored reply", queue: "SYSTEM.BROKER.AGGR.P.REPLY", class: "NORMAL", reserved: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRig(t, started, onDisk)
			r.ok("DEFINE QLOCAL(" + c.queue + ") NPMCLASS(" + c.class + ")")
			h := openFor(t, r.c, c.queue, mqi.MQOO_OUTPUT)
			if c.delayed {
				_, err := tryDelayed(r.c, h, 5000, "delayed", 0)
				wantRC(t, err, 0)
			} else {
				r.put(r.c, h, "hello", 0)
			}
			if reserved := r.st.Unsaved(); reserved != c.reserved {
				t.Errorf("space is reserved: %t, want %t", reserved, c.reserved)
			}
		})
	}
}
