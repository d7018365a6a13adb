package qmgr

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// startingRig retains "old" on t/price, and has a provided queue Q that r.c has open.
type startingRig struct {
	*rig
	store *slowStore
	q     Handle
}

func newStartingRig(t *testing.T) *startingRig {
	o, st := slowRig(t)
	r := &startingRig{rig: o, store: st}
	r.ok("DEFINE QLOCAL(Q)")
	r.q = openFor(t, r.c, "Q", mqi.MQOO_INPUT_SHARED)
	r.pub("t/price", "old", mqi.MQPMO_RETAIN, persistent)
	return r
}

// stalled runs a call until it waits for the disk, or for another call that does. finish lets the disk go on, and awaits the call.
func (r *startingRig) stalled(call func()) (finish func()) {
	hold, done := make(chan struct{}), make(chan struct{})
	r.store.set(hold, nil)
	go func() {
		defer close(done)
		call()
	}()
	synctest.Wait()
	r.store.set(nil, nil)
	return func() {
		close(hold)
		<-done
	}
}

func (r *startingRig) subscribe(want mqi.RC) func() {
	c := r.connectAs("subscriber")
	q := openFor(r.t, c, "Q", mqi.MQOO_OUTPUT)
	return func() {
		_, _, err := c.Subscribe(bg, subSD("t/#", mqi.MQSO_CREATE|mqi.MQSO_DURABLE, named("S")), q)
		if _, rc := reasonOf(err); rc != want {
			r.t.Errorf("MQSUB: %v", err)
		}
	}
}

// The publisher puts while MQSUB is in the tree, but has not read the retained publications.
func TestLiveCopyFollowsTheRetainedOne(t *testing.T) {
	const retain, syncpoint = mqi.MQPMO_RETAIN, mqi.MQPMO_SYNCPOINT
	for name, c := range map[string]struct {
		options int32
		end     func(*Conn) error
		want    string
	}{
		"committed later":  {retain | syncpoint, func(c *Conn) error { return c.Commit(bg) }, "old other new"},
		"backed out later": {retain | syncpoint, func(c *Conn) error { return c.Backout(bg) }, "old other"},
		"not retained":     {0, nil, "old new other"},
		"replaced":         {retain, nil, "new other"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newStartingRig(t)
				other, publisher := r.connectAs("other"), r.connectAs("publisher")
				published := r.stalled(func() { _ = tryPub(other, "t/other", "other", retain, persistent) })
				subscribed := r.stalled(r.subscribe(0))
				wantRC(t, tryPub(publisher, "t/price", "new", c.options), 0)
				published()
				subscribed()
				got := r.all(r.c, r.q)
				if c.end != nil {
					wantRC(t, c.end(publisher), 0)
					got = strings.TrimSpace(got + " " + r.all(r.c, r.q))
				}
				if got != c.want || r.field("DISPLAY QLOCAL(Q) CURDEPTH", "CURDEPTH") != "0" {
					t.Errorf("got %q, want %q and an empty queue", got, c.want)
				}
			})
		})
	}
}

func TestUncommittedCopyIsQueuedBehindTheRetainedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStartingRig(t)
		other, publisher := r.connectAs("other"), r.connectAs("publisher")
		published := r.stalled(func() { _ = tryPub(other, "elsewhere", "other", mqi.MQPMO_RETAIN, persistent) })
		subscribed := r.stalled(r.subscribe(0))
		for _, text := range []string{"new", "newer"} {
			wantRC(t, tryPub(publisher, "t/price", text, mqi.MQPMO_RETAIN|mqi.MQPMO_SYNCPOINT), 0)
		}
		published()
		subscribed()
		wantRC(t, publisher.Commit(bg), 0)
		if got := r.all(r.c, r.q); got != "old new newer" {
			t.Errorf("got %q", got)
		}
	})
}

func TestLiveCopyIsHiddenUntilTheSubscriptionIsStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStartingRig(t)
		subscribed := r.stalled(r.subscribe(0))
		r.pub("t/price", "new", mqi.MQPMO_RETAIN)
		if got := r.all(r.c, r.q); got != "" {
			t.Errorf("%q has overtaken the retained copy", got)
		}
		subscribed()
		if got := r.all(r.c, r.q); got != "old new" {
			t.Errorf("got %q", got)
		}
	})
}

func TestRefusedSubscriptionLeavesNoEarlyOrHiddenCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStartingRig(t)
		r.ok("ALTER QMGR DEADQ(' ')")
		r.ok("ALTER QLOCAL(Q) MAXDEPTH(2)")
		other := r.connectAs("other")
		published := r.stalled(func() { _ = tryPub(other, "t/other", "other", mqi.MQPMO_RETAIN, persistent) })
		subscribed := r.stalled(r.subscribe(mqi.MQRC_RETAINED_NOT_DELIVERED))
		r.pub("t/price", "live", 0)
		published()
		subscribed()
		if got := r.all(r.c, r.q); got != "live" || r.field("DISPLAY QLOCAL(Q) CURDEPTH", "CURDEPTH") != "0" {
			t.Errorf("got %q, want the live copy and an empty queue", got)
		}
	})
}
