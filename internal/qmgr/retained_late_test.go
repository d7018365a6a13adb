package qmgr

import (
	"fmt"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/store"
)

const retainInWork = mqi.MQPMO_SYNCPOINT | mqi.MQPMO_RETAIN

// subscriber defines a subscription and a queue of the same name.
func (r *rig) subscriber(name, topic, queueAttributes, subAttributes string) {
	r.t.Helper()
	r.ok(fmt.Sprintf("DEFINE QLOCAL(%s) %s", name, queueAttributes))
	r.ok(fmt.Sprintf("DEFINE SUB(%s) TOPICSTR('%s') DEST(%[1]s) %[3]s", name, topic, subAttributes))
}

func (r *rig) wantMessages(queue, want string) {
	r.t.Helper()
	if got := r.all(r.c, openFor(r.t, r.c, queue, mqi.MQOO_INPUT_SHARED)); got != want {
		r.t.Errorf("%s has %q, want %q", queue, got, want)
	}
}

// inRecoveredBranch runs work in an XA branch, prepares that, and commits it after a restart.
func (r *rig) inRecoveredBranch(work func(*Conn)) {
	r.t.Helper()
	c := r.connectAs("app")
	wantXA(r.t, c.XAOpen(bg, ""), XAOK)
	wantXA(r.t, c.XAStart(bg, xid("1"), TMNoFlags), XAOK)
	work(c)
	wantXA(r.t, c.XAEnd(bg, xid("1"), TMSuccess), XAOK)
	wantXA(r.t, c.XAPrepare(bg, xid("1")), XAOK)
	r.restart(store.Preempt)
	c = r.connectAs("app")
	wantXA(r.t, c.XAOpen(bg, ""), XAOK)
	wantXA(r.t, c.XACommit(bg, xid("1"), TMNoFlags), XAOK)
}

func TestALateInterceptorGetsNoCopy(t *testing.T) {
	r := newRig(t, started)
	publisher := r.connectAs("publisher")
	r.subscriber("EARLY", "fx/#", "", "")
	wantRC(t, tryPub(publisher, "fx/1", "1", retainInWork, persistent), 0)
	r.subscriber("INTERCEPTOR", "fx/#", "", "SUBLEVEL(5)")
	r.subscriber("LATE", "fx/#", "", "")
	wantRC(t, r.m.addLateCopies(publisher.work), 0) // a step of the commit, after which another subscription can come
	r.subscriber("LATER", "fx/#", "", "")
	wantRC(t, publisher.Commit(bg), 0)
	for queue, want := range map[string]string{"EARLY": "1", "INTERCEPTOR": "", "LATE": "1", "LATER": "1"} {
		r.wantMessages(queue, want)
	}
}

func TestAnInterceptedPublicationHasNoLateCopies(t *testing.T) {
	r := newRig(t, started)
	publisher := r.connectAs("publisher")
	r.subscriber("INTERCEPTOR", "fx/#", "", "SUBLEVEL(5)")
	wantRC(t, tryPub(publisher, "fx/1", "1", retainInWork, persistent), 0)
	r.subscriber("LATE", "fx/#", "", "")
	wantRC(t, publisher.Commit(bg), 0)
	r.wantMessages("INTERCEPTOR", "1")
	r.wantMessages("LATE", "")
}

func TestARequiredLateCopyFailsTheWholeCommit(t *testing.T) {
	r := newRig(t, started)
	r.ok("DEFINE TOPIC(FX) TOPICSTR('fx') PMSGDLV(ALL) USEDLQ(NO)")
	r.subscriber("EARLY", "fx/#", "", "")
	publisher := r.connectAs("publisher")
	publish := func() {
		for _, n := range []string{"1", "2", "3", "4"} {
			wantRC(t, tryPub(publisher, "fx/"+n, n, retainInWork, persistent), 0)
		}
	}
	publish()
	r.subscriber("LATE", "fx/#", "MAXDEPTH(2)", "")
	wantRC(t, publisher.Commit(bg), mqi.MQRC_BACKED_OUT)
	if early, late, retained := r.depth("EARLY"), r.depth("LATE"), r.m.subs.tree.RetainedCount(); early+late+retained != 0 {
		t.Errorf("%d and %d copies, and %d retained publications are left", early, late, retained)
	}
	r.ok("ALTER QLOCAL(LATE) MAXDEPTH(4)")
	publish()
	wantRC(t, publisher.Commit(bg), 0)
	r.wantMessages("EARLY", "1 2 3 4")
	r.wantMessages("LATE", "1 2 3 4")
}

func TestARequiredLateCopyOfARecoveredBranch(t *testing.T) {
	for deadq, want := range map[string]string{"DLQ": "1 dead, 0 kept", "' '": "0 dead, 1 kept"} {
		r := newRig(t, started, onDisk)
		r.ok("DEFINE QLOCAL(DLQ)")
		r.ok("ALTER QMGR DEADQ(" + deadq + ")")
		r.ok("DEFINE TOPIC(FX) TOPICSTR('fx') PMSGDLV(ALL) USEDLQ(NO)")
		r.inRecoveredBranch(func(c *Conn) {
			wantRC(t, tryPub(c, "fx", "1", retainInWork, persistent), 0)
			r.subscriber("LATE", "fx", "MAXDEPTH(0)", "")
		})
		if got := fmt.Sprintf("%d dead, %d kept", r.depth("DLQ"), r.depth(LastResortQueue)); got != want {
			t.Errorf("DEADQ(%s): %s, want %s", deadq, got, want)
		}
	}
}

func TestALateCopyPrecedesANewerPublication(t *testing.T) {
	work := func(r *rig, c *Conn, options int32) {
		wantRC(t, tryPub(c, "gate/1", "open", retainInWork, persistent), 0)
		wantRC(t, tryPub(c, "gate/2", "other", retainInWork, persistent), 0)
		r.subscriber("BETWEEN", "gate/#", "", "")
		wantRC(t, tryPub(c, "gate/1", "shut", options, persistent), 0)
		r.subscriber("AFTER", "gate/#", "", "")
	}
	for options, after := range map[int32]string{retainInWork: "open other shut", mqi.MQPMO_SYNCPOINT: "open other"} {
		r := newRig(t, started)
		publisher := r.connectAs("publisher")
		work(r, publisher, options)
		wantRC(t, publisher.Commit(bg), 0)
		r.wantMessages("BETWEEN", "open other shut")
		r.wantMessages("AFTER", after)

		r = newRig(t, started, onDisk)
		r.inRecoveredBranch(func(c *Conn) { work(r, c, options) })
		r.wantMessages("BETWEEN", "open other shut")
		r.wantMessages("AFTER", after)
	}
}

func TestAPutFailsForARequiredLateCopy(t *testing.T) {
	r := newRig(t, started)
	r.ok("DEFINE TOPIC(FX) TOPICSTR('fx') PMSGDLV(ALL) USEDLQ(NO)")
	publisher := r.connectAs("publisher")
	wantRC(t, tryPub(publisher, "fx", "1", retainInWork, persistent), 0)
	wantRC(t, tryPub(publisher, "fx", "2", retainInWork, persistent), 0)
	r.subscriber("LARGE", "fx", "", "")
	r.subscriber("SMALL", "fx", "MAXDEPTH(1)", "")
	wantRC(t, tryPub(publisher, "fx", "3", retainInWork, persistent), mqi.MQRC_PUBLICATION_FAILURE)
	r.ok("ALTER QLOCAL(SMALL) MAXDEPTH(3)")
	wantRC(t, tryPub(publisher, "fx", "3", retainInWork, persistent), 0)
	wantRC(t, publisher.Commit(bg), 0)
	r.wantMessages("LARGE", "1 2 3")
	r.wantMessages("SMALL", "1 2 3")
}

// With other queue managers, the later put stays retained, whichever commits last.
func TestAReplacedPublicationHasNoLateCopies(t *testing.T) {
	r := newRig(t, started)
	r.m.opt.Distributor = &forwarder{on: true}
	r.ok("DEFINE QLOCAL(" + PublicationQueue + ") REPLACE")
	publisher := r.connectAs("publisher")
	wantRC(t, tryPub(publisher, "k", "old", retainInWork, persistent), 0)
	r.pub("k", "new", mqi.MQPMO_RETAIN, persistent)
	r.subscriber("LATE", "k", "", "")
	wantRC(t, publisher.Commit(bg), 0)
	r.subscriber("LATER", "k", "", "")
	r.wantMessages("LATE", "new")
	r.wantMessages("LATER", "new")
}

// The record of prepared work cannot say which late copies are among its puts, so none may be.
func TestALateCopyIsNotRepeatedAfterTheRestartOfAGroupMember(t *testing.T) {
	dir := t.TempDir()
	r := newUnitRig(t, inGroup, inDirectory(dir))
	t.Cleanup(func() { _ = r.st.Close(store.Preempt, nil) })
	r.dir = dir
	r.get("SHARED")
	r.publish("once", mqi.MQPMO_RETAIN)
	r.subscriber("LATE", "t", "", "")
	r.group.refusal = &backend.Pending{Wait: func() error { return backend.ErrUnknown }}
	wantRC(t, r.app.Commit(bg), mqi.MQRC_CALL_INTERRUPTED)
	r.restart(store.Preempt)
	wantRC(t, r.m.ResolveShared([]string{r.m.xa.waiting()[0].xid.Global}), 0)
	r.wantMessages("LATE", "once")
}

func TestAPublicationFromBeforeAResetHasNoLateCopies(t *testing.T) {
	r := newRig(t, started)
	publisher := r.connectAs("publisher")
	wantRC(t, tryPub(publisher, "fx", "stale", retainInWork, persistent), 0)
	wantRC(t, Reset(r.m), 0)
	r.subscriber("LATE", "fx", "", "")
	wantRC(t, publisher.Commit(bg), 0)
	r.wantMessages("LATE", "")
}

func TestAPanicInALateCopyLeavesNothingHidden(t *testing.T) {
	r := newUnitRig(t)
	r.put(r.c, "IN", "request", 0)
	r.get("IN")
	r.put(r.app, "OUT", "reply", syncPut)
	r.publish("news", mqi.MQPMO_RETAIN)
	r.subscriber("LATE", "t", "", "")
	publicationOf(r.app.work.retained[0]).head = nil
	func() {
		defer func() {
			if recover() == nil {
				t.Error("the commit did not panic")
			}
		}()
		_ = r.app.Commit(bg)
	}()
	if got := r.state(); got != "IN=request" {
		t.Errorf("got %q", got)
	}
}
