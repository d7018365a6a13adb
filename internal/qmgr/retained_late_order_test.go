package qmgr

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// The second put makes the late copies of the first for DURING too, but its own change has not seen that subscription.
func TestLateCopiesStayInOrderForASubscriptionCreatedDuringAPut(t *testing.T) {
	clk := &hookClock{within: "occasion.recipients"}
	r := &psRig{objRig: newObjRig(t, func(o *Options) {
		clk.Clock = o.Clock
		o.Clock = clk
	})}
	r.c = r.connect("app")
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
