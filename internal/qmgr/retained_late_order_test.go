package qmgr

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// The second put makes the late copies of the first for DURING too, but its own change has not seen that subscription.
func TestLateCopiesStayInOrderForASubscriptionCreatedDuringAPut(t *testing.T) {
	r, clk := newHookedRig(t, "occasion.recipients")
	publisher := r.connectAs("publisher")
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

// SLOW has its SUBID before the put, and enters the topic tree after it. FAST may pass it.
func TestAPutDuringTheCreationOfASubscriptionReachesItAfterARestart(t *testing.T) {
	for name, overtaken := range map[string]bool{"alone": false, "overtaken": true} {
		t.Run(name, func(t *testing.T) {
			r, clk := newHookedRig(t, "expiryOf", onDisk)
			r.inRecoveredBranch(func(c *Conn) {
				clk.hook.Store(new(func() {
					if overtaken {
						r.subscriber("FAST", "gate", "", "")
					}
					wantRC(t, tryPub(c, "gate", "1", retainInWork, persistent), 0)
				}))
				r.subscriber("SLOW", "gate", "", "EXPIRY(999999)")
				if clk.hook.Load() != nil {
					t.Fatal("nothing was put during the creation")
				}
			})
			r.wantMessages("SLOW", "1")
			if overtaken {
				r.wantMessages("FAST", "1")
			}
		})
	}
}

// A subscription that another has passed gets a new SUBID, which must be its only one.
func TestAnOvertakenSubscriptionHasOneIdentifier(t *testing.T) {
	r, clk := newHookedRig(t, "addManagedQueue")
	other := r.connectAs("other")
	clk.hook.Store(new(func() { r.managed(other, "gate", 0) }))
	sd := mqi.DefaultSD()
	sd.Options, sd.SubName, sd.ObjectString = mqi.MQSO_CREATE|mqi.MQSO_MANAGED|mqi.MQSO_DURABLE, "SLOW", "gate"
	queue, _, err := r.c.Subscribe(bg, &sd, 0)
	wantRC(t, err, 0)
	if clk.hook.Load() != nil {
		t.Fatal("no subscription was created meanwhile")
	}
	r.pub("gate", "1", 0, persistent)
	md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
	_, _, err = r.c.Get(bg, queue, &md, &gmo, 100)
	wantRC(t, err, 0)
	o := r.m.Lookup(ClassSub, "SLOW")
	want := o.Def().Get("SUBID")
	for name, id := range map[string]mqi.ID{"MQSD": sd.SubID, "SubCorrelId": sd.SubCorrelID, "tree": o.sub.Load().ID, "copy": md.CorrelID} {
		if HexID(id) != want {
			t.Errorf("%s has %s, and SUBID is %s", name, HexID(id), want)
		}
	}
	if got := r.m.subs.NameByID(want); got != "SLOW" {
		t.Errorf("the SUBID names %q", got)
	}
	if got := r.m.subs.OwnerOf(o.Def().Get("DEST")); got != o.sub.Load() {
		t.Errorf("the managed queue's owner is %v", got)
	}
}

// The branch's record must not count DURING among the subscriptions that have their copies.
func TestASubscriptionCreatedDuringAPutIsStillLateAfterARestart(t *testing.T) {
	r, clk := newHookedRig(t, "occasion.recipients", onDisk)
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
	r := newRig(t, started)
	device, err := r.m.subs.ConnectTopicClient(bg, admin, ConnectOptions{ApplName: "device"})
	wantRC(t, err, 0)
	r.pub("gate", "open", mqi.MQPMO_RETAIN, persistent)
	wantRC(t, device.Publish(bg, nil, &TopicMessage{Topic: "gate", Expiry: mqi.MQEI_UNLIMITED, Persistent: true, Retain: true}, true), 0)
	r.subscriber("LATE", "gate", "", "")
	wantRC(t, device.Commit(bg), 0)
	if retained, depth := r.m.subs.tree.RetainedCount(), r.depth("LATE"); retained != 0 || depth != 2 {
		t.Errorf("%d retained publications, and LATE has %d messages; want 0, and the old value followed by the empty one", retained, depth)
	}
}

func TestLateCopiesStayInOrderInAUnitThatSpansAReset(t *testing.T) {
	r := newRig(t, started)
	publisher := r.connectAs("publisher")
	wantRC(t, tryPub(publisher, "gate", "stale", retainInWork, persistent), 0)
	wantRC(t, Reset(r.m), 0)
	wantRC(t, tryPub(publisher, "gate", "1", retainInWork, persistent), 0)
	r.subscriber("LATE", "gate", "", "")
	wantRC(t, tryPub(publisher, "gate", "2", retainInWork, persistent), 0)
	wantRC(t, publisher.Commit(bg), 0)
	r.wantMessages("LATE", "1 2")
}
