package qmgr

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/store"
)

// switchSub defines a subscription again, for another topic string. kv are further keywords and values.
func (r *rig) switchSub(name, topic string, kv ...string) {
	r.t.Helper()
	change := r.m.catalog.Begin()
	defer change.End()
	objects, err := change.Latch(bg, Key{Class: ClassSub, Name: name})
	wantRC(r.t, err, 0)
	d := objects[0].Def().Clone()
	d.Set("TOPICSTR", topic)
	for i := 0; i < len(kv); i += 2 {
		d.Set(kv[i], kv[i+1])
	}
	_, err = r.m.subs.Switch(bg, change, r.m.NewPause(), []*Replacement{{Object: objects[0], Def: d, Anew: true, Topic: topic}})
	wantRC(r.t, err, 0)
	wantRC(r.t, change.Commit(bg), 0)
}

func TestSwitchBetweenAPutAndItsCommit(t *testing.T) {
	r := newRig(t, started)
	r.subscriber("S", "fx/old", "", "")
	c := r.connectAs("app")
	wantRC(t, tryPub(c, "fx/old", "1", retainInWork, persistent), 0)
	wantRC(t, tryPub(c, "fx/new", "2", retainInWork, persistent), 0)
	r.switchSub("S", "fx/#")
	wantRC(t, c.Commit(bg), 0)
	r.wantMessages("S", "1 2")
}

func TestManagedQueueOfASwitchedSubscriptionIsStored(t *testing.T) {
	r := newRig(t, started, onDisk)
	r.subscriber("S", "fx/old", "", "")
	r.switchSub("S", "fx/new", "DESTCLAS", "MANAGED")
	queue := r.m.Lookup(ClassSub, "S").Def().Get("DEST")
	r.restart(store.Preempt)
	wantRC(t, tryPub(r.c, "fx/new", "1", 0, persistent), 0)
	r.wantMessages("S", "")
	r.wantMessages(queue, "1")
}

func TestSwitchedSubscriptionIsStillLateAfterARestart(t *testing.T) {
	r := newRig(t, started, onDisk)
	r.subscriber("S", "fx/old", "", "")
	r.inRecoveredBranch(func(c *Conn) {
		wantRC(t, tryPub(c, "fx/new", "1", retainInWork, persistent), 0)
		r.switchSub("S", "fx/#")
	})
	r.wantMessages("S", "1")
}
