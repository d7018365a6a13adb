package qmgr

import (
	"bytes"
	"os"
	"path/filepath"
	goruntime "runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Rules of the path of a put that need a rare combination, which no table of routes has.

func TestSegmentableCopyThatIsTooLongIsRefused(t *testing.T) {
	r := newRig(t, started)
	r.ok("DEFINE QLOCAL(Q) MAXMSGL(1000)")
	r.ok("DEFINE TOPIC(T) TOPICSTR('t') NPMSGDLV(ALL) USEDLQ(NO)")
	r.ok("DEFINE SUB(S) TOPICSTR('t') DEST(Q) PSPROP(NONE)")
	segmentable := func(md *mqi.MD) { md.Version, md.MsgFlags = 2, mqi.MQMF_SEGMENTATION_ALLOWED }
	r.pub("t", "fits", 0, segmentable)
	wantRC(t, tryPub(r.c, "t", strings.Repeat("x", 2000), 0, segmentable), mqi.MQRC_PUBLICATION_FAILURE)
	r.wantMessages("Q", "fits")
}

func TestPersistentCopyOnATemporaryQueueIsNotLogged(t *testing.T) {
	r := newRig(t, started)
	h := r.temporary("TEMP.Q")
	_, _, err := r.c.Subscribe(bg, subSD("t", mqi.MQSO_CREATE), h)
	wantRC(t, err, 0)
	r.fault.fail = func(tx *store.Tx) error {
		if tx.Persistent() {
			t.Error("the copy goes to the log, although its queue does not survive a restart")
		}
		return nil
	}
	r.pub("t", "copy", 0, persistent)
	if text, md := r.get(r.c, h, mqi.MQGMO_NO_PROPERTIES); text != "copy" || md.Persistence != mqi.MQPER_PERSISTENT {
		t.Errorf("got %q with persistence %d", text, md.Persistence)
	}
	r.fault.fail = nil
}

// keepingGroup keeps the bodies of its messages without a copy, as a member's cache does.
type keepingGroup struct {
	*fakeGroup
	bodies [][]byte
}

func (g *keepingGroup) Commit(u backend.Unit) error {
	for _, p := range u.Puts {
		body, err := p.Body[0].Read()
		if err != nil {
			return err
		}
		g.bodies = append(g.bodies, body)
	}
	return g.fakeGroup.Commit(u)
}

func TestSharedStreamQueueDoesNotKeepALentBody(t *testing.T) {
	group := &keepingGroup{fakeGroup: newFakeGroup()}
	r := newRig(t, started, with(func(o *Options) { o.Sharing = group }))
	r.define("QLOCAL", "SHARED", "QSGDISP", "SHARED").Queue.AttachShared()
	r.define("QLOCAL", "Q", "STREAMQ", "SHARED", "STRMQOS", "MUSTDUP")
	md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
	persistent(&md)
	want := bytes.Repeat([]byte("x"), store.MaxKept+1) // the store copies such a body itself, so the put does not
	lent := bytes.Clone(want)
	wantRC(t, r.c.PutBy(bg, r, r.openQ(r.c, "Q", mqi.MQOO_OUTPUT), &md, &pmo, lent, true), 0)
	clear(lent)
	if len(group.bodies) != 1 || !bytes.Equal(group.bodies[0], want) {
		t.Errorf("the group has %d bodies, or one that has changed with the caller's buffer", len(group.bodies))
	}
}

func TestBackoutFreesSpilledBodies(t *testing.T) {
	const size, rounds = 1 << 20, 8
	r := newRig(t, onDisk)
	r.define("QLOCAL", "Q")
	h := r.openQ(r.c, "Q", inOut)
	var spilled []store.Tx // or the garbage collector would free them
	for range rounds {
		r.put(r.c, h, strings.Repeat("x", size), mqi.MQPMO_SYNCPOINT, persistent)
		wantRC(t, r.c.work.tx.SpillBodies(r.st), 0)
		spilled = append(spilled, r.c.work.tx)
		wantRC(t, r.c.Backout(bg), 0)
	}
	file, err := os.Stat(filepath.Join(r.dir, "spill"))
	wantRC(t, err, 0)
	if file.Size() >= rounds/2*size {
		t.Errorf("the spill file has %d bytes after %d backouts of %d", file.Size(), rounds, size)
	}
	goruntime.KeepAlive(spilled)
}

func TestSessionSubscribesAfterTheCopiesOfAUnitAreVisible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, started)
		session, inbox, h := r.session()
		subscribe := func(name string) {
			_, err := session.SubscribeInbox(bg, InboxSub{Name: name, Filter: "t", Inbox: inbox, Durable: true, Retained: true})
			if err != nil {
				t.Error(err)
			}
		}
		subscribe("EARLIER")
		r.ok("DEFINE QLOCAL(SLOW)")
		r.ok("DEFINE SUB(SLOW) TOPICSTR('t') DEST(SLOW)")
		reveal := make(chan struct{})
		r.m.Lookup(ClassQueue, "SLOW").Queue.Observe(&CommitObserver{Added: func(*mqi.MD, []byte) { <-reveal }})
		r.pub("t", "first", mqi.MQPMO_RETAIN|mqi.MQPMO_SYNCPOINT)
		r.pub("t", "last", mqi.MQPMO_RETAIN|mqi.MQPMO_SYNCPOINT)

		go func() {
			if err := r.c.Commit(bg); err != nil {
				t.Error(err)
			}
		}()
		synctest.Wait() // the value has been retained, and its copies are not visible yet
		var subscribed atomic.Bool
		go func() {
			subscribe("LATER")
			subscribed.Store(true)
		}()
		synctest.Wait()
		if subscribed.Load() {
			t.Error("the last value was sent before the first")
		}
		close(reveal)
		synctest.Wait()
		if got := r.all(session.Conn, h); !subscribed.Load() || !strings.Contains(got, "first") {
			t.Errorf("the session got %q", got)
		}
	})
}
