package qmgr

import (
	"testing"
	"testing/synctest"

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
	r.awaitOwed()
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

// A commit makes the copies of its retained publications for newer subscriptions, so it must not meet those of a switch that may fail.
func TestEveryCommitOfARetainedPublicationWaitsForThePause(t *testing.T) {
	inBranch := func(t *testing.T, c *Conn, put func()) {
		wantXA(t, c.XAOpen(bg, ""), XAOK)
		wantXA(t, c.XAStart(bg, xid("1"), TMNoFlags), XAOK)
		put()
		wantXA(t, c.XAEnd(bg, xid("1"), TMSuccess), XAOK)
	}
	for name, prepare := range map[string]func(t *testing.T, c *Conn, put func()) (commit func() bool){
		"MQCMIT": func(_ *testing.T, c *Conn, put func()) func() bool {
			put()
			return func() bool { return c.Commit(bg) == nil }
		},
		"MQDISC": func(_ *testing.T, c *Conn, put func()) func() bool {
			put()
			return func() bool { return c.Disconnect(bg) == nil }
		},
		"up to a mark": func(_ *testing.T, c *Conn, put func()) func() bool {
			put()
			return func() bool { return c.CommitTo(bg, c.Mark()) == nil }
		},
		"detached": func(t *testing.T, c *Conn, put func()) func() bool {
			put()
			unit, err := c.Detach()
			wantRC(t, err, 0)
			return func() bool { return c.CommitDetached(unit) == nil }
		},
		"XA in one phase": func(t *testing.T, c *Conn, put func()) func() bool {
			inBranch(t, c, put)
			return func() bool { return c.XACommit(bg, xid("1"), TMOnePhase) == XAOK }
		},
		"XA in two phases": func(t *testing.T, c *Conn, put func()) func() bool {
			inBranch(t, c, put)
			wantXA(t, c.XAPrepare(bg, xid("1")), XAOK)
			return func() bool { return c.XACommit(bg, xid("1"), TMNoFlags) == XAOK }
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, started)
				r.subscriber("S", "fx/#", "", "")
				c := r.connectAs("app")
				commit := prepare(t, c, func() { wantRC(t, tryPub(c, "fx/1", "1", retainInWork, persistent), 0) })
				pause := r.m.NewPause()
				wantRC(t, pause.Begin(bg), 0)
				committed := make(chan bool, 1)
				go func() { committed <- commit() }()
				synctest.Wait()
				if len(committed) > 0 {
					t.Error("the commit has ended during the pause")
				}
				pause.End()
				if !<-committed {
					t.Error("the commit has failed")
				}
				r.wantMessages("S", "1")
			})
		})
	}
}
