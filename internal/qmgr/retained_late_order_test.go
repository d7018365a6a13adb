package qmgr

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

// The second put makes the late copies of the first for DURING too, but its own change has not seen that subscription.
func TestLateCopiesStayInOrderForASubscriptionCreatedDuringAPut(t *testing.T) {
	r, clk := newHookedRig(t, "occasion.recipients")
	publisher := r.connect("publisher")
	wantRC(t, tryPub(publisher, "gate", "1", retainInWork, persistent), 0)
	r.subscriber("BETWEEN", "gate", "", "")
	clk.hook.Store(new(func() { r.subscriber("DURING", "gate", "", "") }))
	wantRC(t, tryPub(publisher, "gate", "2", retainInWork, persistent), 0)
	if clk.hook.Load() != nil {
		t.Fatal("no subscription was created during the put")
	}
	wantRC(t, tryPub(publisher, "gate", "3", retainInWork, persistent), 0)
	wantRC(t, publisher.Commit(bg), 0)
	r.wantMessages("BETWEEN", "1 2 3")
	r.wantMessages("DURING", "1 2 3")
}

// The branch's record must not count DURING among the subscriptions that have their copies.
func TestASubscriptionCreatedDuringAPutIsStillLateAfterARestart(t *testing.T) {
	dir := t.TempDir()
	opened := false
	var r *psRig
	t.Cleanup(func() { _ = r.st.Close(store.Preempt, nil) }) // after the rig's own
	r, clk := newHookedRig(t, "occasion.recipients", func(o *Options) {
		if !opened { // the restart opens its own
			o.Store, opened = openTestStore(t, dir), true
		}
	})
	r.dir = dir
	r.inRecoveredBranch(func(c *Conn) {
		wantRC(t, tryPub(c, "gate/a", "1", retainInWork, persistent), 0)
		r.subscriber("BETWEEN", "gate/#", "", "")
		clk.hook.Store(new(func() { r.subscriber("DURING", "gate/#", "", "") }))
		wantRC(t, tryPub(c, "gate/b", "2", retainInWork, persistent), 0)
		if clk.hook.Load() != nil {
			t.Fatal("no subscription was created during the put")
		}
	})
	r.wantMessages("BETWEEN", "1 2")
	r.wantMessages("DURING", "1 2")
}

// An MQTT client's empty retained message is put, and then committed alone.
func TestALateSubscriberDoesNotEndWithAClearedValue(t *testing.T) {
	r := newPSRig(t)
	device, err := r.m.subs.ConnectTopicClient(bg, admin, ConnectOptions{ApplName: "device"})
	wantRC(t, err, 0)
	r.pub("gate", "open", mqi.MQPMO_RETAIN, persistent)
	wantRC(t, device.Publish(bg, nil, &TopicMessage{Topic: "gate", Expiry: mqi.MQEI_UNLIMITED, Persistent: true, Retain: true}, true), 0)
	r.subscriber("LATE", "gate", "", "")
	wantRC(t, device.Commit(bg), 0)
	if retained, depth := r.m.subs.tree.RetainedCount(), r.curDepth("LATE"); retained != 0 || depth != 2 {
		t.Errorf("%d retained publications, and LATE has %d messages; want 0, and the old value followed by the empty one", retained, depth)
	}
}

func TestLateCopiesStayInOrderInAUnitThatSpansAReset(t *testing.T) {
	r := newPSRig(t)
	publisher := r.connect("publisher")
	wantRC(t, tryPub(publisher, "gate", "stale", retainInWork, persistent), 0)
	wantRC(t, Reset(r.m), 0)
	wantRC(t, tryPub(publisher, "gate", "1", retainInWork, persistent), 0)
	r.subscriber("LATE", "gate", "", "")
	wantRC(t, tryPub(publisher, "gate", "2", retainInWork, persistent), 0)
	wantRC(t, publisher.Commit(bg), 0)
	r.wantMessages("LATE", "1 2")
}
