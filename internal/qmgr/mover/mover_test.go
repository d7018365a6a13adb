package mover_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/tests/faptest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// connect returns a connection to a queue manager that has the queue Q and no DEADQ.
func connect(t *testing.T) (*faptest.Manager, *qmgr.Conn) {
	m := faptest.New(t, "Q")
	c, err := m.QMgr.Connect(t.Context(), auth.System("root"), qmgr.ConnectOptions{})
	check(t, err)
	t.Cleanup(c.Break)
	return m, c
}

func TestPutAndGetKeepContextGroupAndProperties(t *testing.T) {
	_, c := connect(t)
	md := mqi.DefaultMD()
	md.Version, md.Priority, md.Persistence, md.CodedCharSetID = 2, 3, mqi.MQPER_PERSISTENT, 819
	md.MsgID[0], md.GroupID[0], md.MsgSeqNumber, md.MsgFlags = 1, 2, 3, mqi.MQMF_MSG_IN_GROUP
	md.ReplyToQ, md.ReplyToQMgr = "REPLIES", "ELSEWHERE"
	md.UserIdentifier, md.PutApplName, md.PutDate, md.PutTime = "clerk", "till", "20200101", "01020304"
	data, err := mqi.JoinProps(&md, []byte("body"), []mqi.Property{{Name: "shop.id", Value: mqi.PropString("7"), PD: mqi.DefaultPD()}})
	check(t, err)
	queue := mover.Destination{Queue: "Q"}
	check(t, mover.Put1(t.Context(), c, queue, md, data, mover.PutOptions{}))
	h, err := c.Open(t.Context(), queue.Descriptor(), mqi.MQOO_INPUT_SHARED)
	check(t, err)
	if _, err := mover.Get(t.Context(), c, h, mover.Request{}); !mover.IsEmpty(err) {
		t.Fatalf("a get before the commit: %v", err)
	}
	check(t, c.Commit(t.Context()))
	got, err := mover.Get(t.Context(), c, h, mover.Request{})
	check(t, err)
	if got.MD != md || !bytes.Equal(got.Data, data) {
		t.Errorf("got  %+v %q\nwant %+v %q", got.MD, got.Data, md, data)
	}
}

func TestAMessageThatIsNotAtFaultWaits(t *testing.T) {
	m, conn := connect(t)
	u := mover.Undelivered{MD: mqi.DefaultMD(), To: mover.Destination{Queue: "Q"}, Reason: mqi.MQRC_CF_NOT_AVAILABLE,
		Policy: mover.Policy{Stake: mover.CannotWait, Drop: &discard.Event{Reason: discard.SystemQueue, Object: "Q"}}}
	u.MD.Priority, u.MD.Persistence = 0, mqi.MQPER_NOT_PERSISTENT
	o, err := mover.DeadLetter(conn, u)
	check(t, conn.Commit(t.Context()))
	if depth := m.Depth(qmgr.LastResortQueue); mover.Reason(err) != u.Reason || o != (mover.Outcome{}) || depth != 0 {
		t.Errorf("%+v, %v; %d messages on the last resort", o, err, depth)
	}
}

// A full disk and a lack of file descriptors are retried alike.
func TestStoreRefusalsAreNotTheMessagesFault(t *testing.T) {
	for _, rc := range []mqi.RC{mqi.MQRC_Q_SPACE_NOT_AVAILABLE, mqi.MQRC_STORAGE_MEDIUM_FULL, mqi.MQRC_RESOURCE_PROBLEM} {
		if mover.Classify(rc) == mover.Refused {
			t.Errorf("%s is not retried", rc.Name())
		}
	}
}

func TestDrainingQueueUsesNoRetriesAndABlockedOneUsesThemOnce(t *testing.T) {
	var b mover.Blockages
	now, full := time.Unix(2e9, 0), mover.FailedPut{To: mover.Destination{Queue: "Q"}, Reason: mqi.MQRC_Q_FULL}
	want := func(what string, exhausted bool, verdict mover.Verdict) {
		t.Helper()
		now = now.Add(3 * time.Second)
		if got := b.Judge(full, exhausted, now); got != verdict {
			t.Errorf("%s: verdict %d, want %d", what, got, verdict)
		}
	}
	want("first failure", false, mover.Retry)
	full.Removed++
	want("draining", true, mover.Wait)
	want("between two batches", true, mover.Wait)
	want("no longer draining", false, mover.Retry)
	want("at the threshold", true, mover.GiveUp)
	want("the next message", false, mover.GiveUp)
	b.Accepted(full.To)
	want("after a repair", false, mover.Retry)
	want("at the threshold again", true, mover.GiveUp)
	now = now.Add(time.Hour)
	want("much later", false, mover.Retry)
}

func TestMoverWithoutRetrySettingsWaitsForAQueueThatCanDrain(t *testing.T) {
	var b mover.Blockages
	now, full := time.Unix(2e9, 0), mover.FailedPut{Reason: mqi.MQRC_Q_FULL}
	want := func(what string, after time.Duration, waits bool) {
		t.Helper()
		now = now.Add(after)
		if b.Waits(full, now) != waits {
			t.Errorf("%s: want %v", what, waits)
		}
	}
	want("a queue of size zero", 0, false)
	full.CanDrain = true
	for range 5 {
		full.Removed++
		want("others take the room that becomes free", 9*time.Second, true)
	}
	want("not draining", 9*time.Second, true)
	want("stuck", time.Second, false)
	want("the next message", 0, false)
	want("full again much later", time.Hour, true)
	b.Accepted(full.To)
	want("full again after a put", 30*time.Second, true)
}
