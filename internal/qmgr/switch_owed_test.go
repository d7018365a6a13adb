package qmgr

import (
	"fmt"
	goruntime "runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

const owedPrefix = "sub-owed/" // the stored key, which must not change

// awaitOwed returns the subscriptions whose queues have no space for what they are owed.
func (r *rig) awaitOwed() string {
	r.t.Helper()
	wantRC(r.t, r.m.subs.AwaitOwed(bg, nil), 0)
	var waiting []string
	for _, d := range r.m.Definitions("*", ClassSub) {
		if s := r.m.Lookup(ClassSub, d.Name).sub.Load(); s != nil && s.Owner.(*subState).debt.Load() != nil {
			waiting = append(waiting, d.Name)
		}
	}
	return strings.Join(waiting, " ")
}

// retainEach retains the name of each topic as its persistent value.
func (r *rig) retainEach(topics string) {
	for topic := range strings.FieldsSeq(topics) {
		r.pub(topic, topic, mqi.MQPMO_RETAIN, persistent)
	}
}

// wantOwed reads a queue until nothing more is owed, and compares the messages in alphabetical order.
func (r *rig) wantOwed(queue, want string) {
	r.t.Helper()
	h := openFor(r.t, r.c, queue, mqi.MQOO_INPUT_SHARED)
	var got []string
	for waiting, rounds := "all", 0; waiting != "" && rounds < 100; rounds++ {
		waiting = r.awaitOwed()
		got = append(got, strings.Fields(r.all(r.c, h))...)
	}
	slices.Sort(got)
	if strings.Join(got, " ") != want {
		r.t.Errorf("%s got %q, want %q", queue, got, want)
	}
	wantRC(r.t, r.m.RangeState(store.TableMeta, []byte(owedPrefix), func(key, _ []byte) error {
		r.t.Errorf("%s is still stored", key)
		return nil
	}), 0)
}

// retainedReads counts the retained publications that are read from the store.
type retainedReads struct {
	store.Store
	reads atomic.Int64
}

func (c *retainedReads) GetMany(table store.Table, keys [][]byte, visit func(int, []byte) error) error {
	c.reads.Add(int64(len(keys)))
	return c.Store.GetMany(table, keys, visit)
}

func TestWorkInThePauseDoesNotGrowWithRetainedPublications(t *testing.T) {
	testtier.Long(t)
	type work struct{ reads, copies, records int }
	measure := func(retained int) (w work, allocations uint64) {
		counted := &retainedReads{}
		r := newRig(t, started, func(r *rig) {
			r.changes = append(r.changes, func(o *Options) { counted.Store, o.Store = o.Store, counted })
		})
		r.subscriber("S", "fx/0", "MAXDEPTH(999999)", "")
		for i := range retained {
			r.pub(fmt.Sprint("fx/", i), "v", retainInWork, persistent)
			if i%1000 == 999 || i == retained-1 {
				wantRC(t, r.c.Commit(bg), 0)
			}
		}
		change, pause := r.m.catalog.Begin(), r.m.NewPause()
		defer change.End()
		objects, err := change.Latch(bg, Key{Class: ClassSub, Name: "S"})
		wantRC(t, err, 0)
		d := objects[0].Def().Clone()
		d.Set("TOPICSTR", "fx/#")
		var before, after goruntime.MemStats
		change.OnCommit(func() { // the last moment of the pause
			goruntime.ReadMemStats(&after)
			w.reads, w.copies = int(counted.reads.Load()), r.depth("S")-1
		})
		wantRC(t, pause.Begin(bg), 0)
		goruntime.ReadMemStats(&before)
		_, err = r.m.subs.Switch(bg, change, pause, []*Replacement{{Object: objects[0], Def: d, Anew: true, Topic: "fx/#"}})
		wantRC(t, err, 0)
		w.records = change.Tx.Len()
		wantRC(t, change.Commit(bg), 0)
		if r.awaitOwed(); r.depth("S") != retained || counted.reads.Load() == 0 {
			t.Errorf("%d of %d values have arrived, after %d reads", r.depth("S"), retained, counted.reads.Load())
		}
		return w, after.Mallocs - before.Mallocs
	}
	few, fewAllocations := measure(100)
	many, manyAllocations := measure(100_000)
	t.Logf("%+v, with %d and %d allocations", many, fewAllocations, manyAllocations)
	const background = 1000 // allocations of other goroutines
	if few != many || many.reads+many.copies > 0 || manyAllocations > fewAllocations+background {
		t.Errorf("the pause has the work %+v for 100 retained publications, and %+v for 100,000", few, many)
	}
}

func TestOwedValuesWaitForSpaceAndSurviveAStop(t *testing.T) {
	for _, mode := range []store.StopMode{store.Preempt, store.Immediate} {
		r := newRig(t, started, onDisk)
		r.subscriber("S", "fx/a", "MAXDEPTH(2)", "")
		r.retainEach("fx/a fx/b fx/c fx/d")
		r.switchSub("S", "fx/+")
		if waiting := r.awaitOwed(); waiting != "S" || r.depth("S") != 1 {
			t.Fatalf("%q waits, and the queue has %d messages", waiting, r.depth("S"))
		}
		r.restart(mode)
		r.pub("fx/c", "new", mqi.MQPMO_RETAIN, persistent)
		r.wantOwed("S", "fx/a fx/b fx/d new")
	}
}

func TestRestartRepeatsNoOwedValue(t *testing.T) {
	for _, mode := range []store.StopMode{store.Preempt, store.Immediate} {
		r := newRig(t, started, onDisk)
		r.subscriber("S", "other", "MAXDEPTH(4)", "")
		const topics = "fx/a fx/b fx/c fx/d fx/e fx/f fx/g"
		r.retainEach(topics)
		r.switchSub("S", "fx/+")
		r.restart(mode)
		r.ok("ALTER QLOCAL(S) MAXDEPTH(8)")
		if waiting := r.awaitOwed(); waiting != "S" || r.depth("S") != 4 {
			t.Fatalf("%q waits, and the queue has %d messages", waiting, r.depth("S"))
		}
		r.restart(mode)
		r.wantOwed("S", topics)
	}
}

func TestSavedNonpersistentValueIsStillOwedAfterARestart(t *testing.T) {
	r := newRig(t, started, onDisk)
	r.ok("ALTER QLOCAL(" + RetainedQueue + ") NPMCLASS(HIGH)")
	r.subscriber("S", "fx/a", "MAXDEPTH(2)", "")
	r.pub("fx/b", "fx/b", mqi.MQPMO_RETAIN)
	r.retainEach("fx/a")
	r.switchSub("S", "fx/+")
	r.restart(store.Immediate)
	r.wantOwed("S", "fx/a fx/b")
}

func TestSecondSwitchTakesOverWhatTheFirstOwes(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		r := newRig(t, started, onDisk)
		r.subscriber("S", "fx/a", "MAXDEPTH(3)", "")
		r.retainEach("fx/a fx/b fx/c/1")
		r.switchSub("S", "fx/+")
		r.retainEach("fx/live")
		r.switchSub("S", "fx/#")
		if restarts {
			r.restart(store.Preempt)
		}
		r.wantOwed("S", "fx/a fx/b fx/c/1 fx/live")
	}
}

func TestOwedValueDoesNotFollowAnUncommittedNewerOne(t *testing.T) {
	for want, end := range map[string]func(*Conn) error{
		"new":  func(c *Conn) error { return c.Commit(bg) },
		"fx/b": func(c *Conn) error { return c.Backout(bg) },
	} {
		r := newRig(t, started)
		r.subscriber("S", "other", "PUT(DISABLED)", "")
		r.retainEach("fx/b fx/c")
		r.switchSub("S", "fx/+")
		c := r.connectAs("app")
		r.ok("ALTER QLOCAL(S) PUT(ENABLED)")
		wantRC(t, tryPub(c, "fx/b", "new", retainInWork, persistent), 0)
		r.awaitOwed()
		r.wantMessages("S", "fx/c") // the open unit of work holds up only its own topic
		wantRC(t, end(c), 0)
		r.wantOwed("S", want)
	}
}

// The predecessor has the uncommitted copy of the new value, but its selector has excluded the old one.
func TestCommitAfterASwitchFollowsTheOwedValue(t *testing.T) {
	r := newRig(t, started)
	r.subscriber("S", "fx/+", "", "SELECTOR('JMSPriority = 7')")
	r.pub("fx/a", "old", mqi.MQPMO_RETAIN, func(md *mqi.MD) { md.Priority = 0 })
	r.ok("ALTER QLOCAL(S) MSGDLVSQ(FIFO)")
	c := r.connectAs("app")
	wantRC(t, tryPub(c, "fx/a", "new", retainInWork, func(md *mqi.MD) { md.Priority = 7 }), 0)
	r.switchSub("S", "fx/+", "SELECTOR", "")
	wantRC(t, c.Commit(bg), 0)
	r.wantMessages("S", "new old new")
}

func TestOwedValueThatCanNeverFitIsLogged(t *testing.T) {
	r := newRig(t, started)
	r.subscriber("S", "other", "MAXMSGL(1000)", "")
	r.retainEach("fx/a")
	r.pub("fx/long", strings.Repeat("x", 2000), mqi.MQPMO_RETAIN)
	r.switchSub("S", "fx/+")
	r.wantOwed("S", "fx/a")
	if !strings.Contains(r.log.String(), "does not accept a retained publication") {
		t.Error(r.log.String())
	}
}
