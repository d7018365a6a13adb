package qmgr

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Until it is committed, a message is visible only to gets in the unit of work that put it. It counts in the depth meanwhile.
func TestWhoSeesAnUncommittedPut(t *testing.T) {
	inUnit := map[string]bool{"any": true, "waiting": true, "by MsgId": true, "logical order": true}
	ways := map[string]func(c *Conn, h Handle, md *mqi.MD) error{
		"any": func(c *Conn, h Handle, _ *mqi.MD) error { _, _, err := tryGet(c, h, mqi.MQGMO_SYNCPOINT); return err },
		"outside of the unit": func(c *Conn, h Handle, _ *mqi.MD) error {
			_, _, err := tryGet(c, h, mqi.MQGMO_NO_SYNCPOINT)
			return err
		},
		"waiting": func(c *Conn, h Handle, _ *mqi.MD) error {
			_, _, err := tryGet(c, h, mqi.MQGMO_SYNCPOINT|mqi.MQGMO_WAIT)
			return err
		},
		"by MsgId": func(c *Conn, h Handle, put *mqi.MD) error {
			_, _, err := tryGet(c, h, mqi.MQGMO_SYNCPOINT, func(md *mqi.MD, _ *mqi.GMO) { md.MsgID = put.MsgID })
			return err
		},
		"logical order": func(c *Conn, h Handle, _ *mqi.MD) error {
			_, _, err := tryGet(c, h, mqi.MQGMO_SYNCPOINT|mqi.MQGMO_LOGICAL_ORDER|mqi.MQGMO_COMPLETE_MSG)
			return err
		},
		"browse": func(c *Conn, h Handle, _ *mqi.MD) error {
			_, _, err := tryGet(c, h, mqi.MQGMO_BROWSE_FIRST)
			return err
		},
	}
	for name, get := range ways {
		for _, p := range []func(*mqi.MD){func(*mqi.MD) {}, persistent} {
			for _, branch := range []bool{false, true} {
				r := newRig(t)
				r.define("QLOCAL", "Q")
				w, other := r.connect(), r.connect()
				if branch {
					wantXA(t, w.XAOpen(bg, r.m.Name()), XAOK)
					wantXA(t, w.XAStart(bg, xid("1"), TMNoFlags), XAOK)
				}
				h, oh := r.openQ(w, "Q", inOut), r.openQ(other, "Q", inOut)
				put := r.put(w, h, "own", mqi.MQPMO_SYNCPOINT, p)
				r.put(other, oh, "foreign", mqi.MQPMO_SYNCPOINT, p)
				wantRC(t, other.Backout(bg), 0)
				if _, rc := reasonOf(get(other, oh, &put)); rc != mqi.MQRC_NO_MSG_AVAILABLE || r.depth("Q") != 1 {
					t.Errorf("branch %v: %s, another connection: %d, depth %d", branch, name, rc, r.depth("Q"))
				}
				want, left := mqi.RC(mqi.MQRC_NO_MSG_AVAILABLE), 1
				if inUnit[name] {
					want, left = 0, 0
				}
				if _, rc := reasonOf(get(w, h, &put)); rc != want {
					t.Errorf("branch %v: %s, the same connection: %d", branch, name, rc)
				}
				if branch {
					wantXA(t, w.XAEnd(bg, xid("1"), TMSuccess), XAOK)
					wantXA(t, w.XAPrepare(bg, xid("1")), XAOK)
					wantXA(t, w.XACommit(bg, xid("1"), TMNoFlags), XAOK)
				} else {
					wantRC(t, w.Commit(bg), 0)
				}
				if s, _, _ := tryGet(w, h, 0); r.depth("Q") != 0 || (s == "own") != (left == 1) {
					t.Errorf("branch %v: %s: %q after the commit", branch, name, s)
				}
			}
		}
	}
}

func TestOwnPutsStayHiddenFromComponents(t *testing.T) {
	r := newRig(t)
	r.define("QLOCAL", "Q")
	c, err := r.m.Connect(bg, auth.System("app"), ConnectOptions{Caller: CallerComponent})
	wantRC(t, err, 0)
	defer c.Break()
	h := r.openQ(c, "Q", inOut)
	r.put(c, h, "requeued", mqi.MQPMO_SYNCPOINT)
	_, _, err = tryGet(c, h, mqi.MQGMO_SYNCPOINT)
	wantRC(t, err, mqi.MQRC_NO_MSG_AVAILABLE)
}

func TestOwnPutsOfAnotherBranchAreHidden(t *testing.T) {
	r := newRig(t, onDisk)
	r.define("QLOCAL", "Q")
	h := r.openQ(r.c, "Q", inOut)
	wantXA(t, r.c.XAOpen(bg, ""), XAOK)
	wantXA(t, r.c.XAStart(bg, xid("1"), TMNoFlags), XAOK)
	for _, text := range []string{"a", "b", "c"} {
		r.put(r.c, h, text, mqi.MQPMO_SYNCPOINT, persistent)
	}
	r.wantGet(h, mqi.MQGMO_SYNCPOINT, "a")
	wantXA(t, r.c.XAEnd(bg, xid("1"), TMSuspend), XAOK)
	r.wantGet(h, mqi.MQGMO_SYNCPOINT, "")
	wantXA(t, r.c.XAStart(bg, xid("1"), TMResume), XAOK)
	r.wantGet(h, mqi.MQGMO_SYNCPOINT, "b")
	wantXA(t, r.c.XAEnd(bg, xid("1"), TMSuccess), XAOK)
	wantXA(t, r.c.XAPrepare(bg, xid("1")), XAOK)
	r.restart(store.Preempt)
	wantXA(t, r.c.XAOpen(bg, ""), XAOK)
	wantXA(t, r.c.XACommit(bg, xid("1"), TMNoFlags), XAOK)
	h = r.openQ(r.c, "Q", inOut)
	r.wantGet(h, 0, "c")
	r.wantGet(h, 0, "")
}

// wantGet gets a message; "" stands for none.
func (r *rig) wantGet(h Handle, options int32, want string) {
	r.t.Helper()
	got, _, err := tryGet(r.c, h, options)
	if _, rc := reasonOf(err); got != want || rc != 0 && rc != mqi.MQRC_NO_MSG_AVAILABLE {
		r.t.Fatalf("got %.40q, %v; want %.40q", got, err, want)
	}
}

func TestGetOfOwnPuts(t *testing.T) {
	testtier.Long(t)
	const put, get = mqi.MQPMO_SYNCPOINT, mqi.MQGMO_SYNCPOINT
	for name, test := range map[string]func(r *rig, h Handle){
		"if persistent": func(r *rig, h Handle) {
			r.put(r.c, h, "nonpersistent", put)
			r.put(r.c, h, "persistent", put, persistent)
			r.wantGet(h, mqi.MQGMO_SYNCPOINT_IF_PERSISTENT, "persistent")
			r.wantGet(h, mqi.MQGMO_SYNCPOINT_IF_PERSISTENT, "")
			r.wantGet(h, get, "nonpersistent")
		},
		"a backout is not skipped": func(r *rig, h Handle) {
			r.put(r.c, h, "own", put, persistent)
			r.wantGet(h, get|mqi.MQGMO_MARK_SKIP_BACKOUT, "own")
			wantRC(r.t, r.c.Backout(bg), 0)
		},
		"expired": func(r *rig, h Handle) {
			r.put(r.c, h, "own", put, persistent, func(md *mqi.MD) { md.Expiry = 1 })
			r.clk.Advance(time.Second)
			r.wantGet(h, get, "")
			wantRC(r.t, r.c.Backout(bg), 0)
		},
		"a short buffer leaves it": func(r *rig, h Handle) {
			r.put(r.c, h, "long", put)
			md := mqi.DefaultMD()
			_, _, err := r.c.Get(bg, h, &md, &mqi.GMO{Version: 1, Options: get}, 2)
			wantRC(r.t, err, mqi.MQRC_TRUNCATED_MSG_FAILED)
			r.wantGet(h, get, "long")
		},
		"selector": func(r *rig, h Handle) {
			od := mqi.DefaultOD()
			od.Version, od.ObjectName, od.SelectionString = 4, "Q", "Root.MQMD.Priority = 3"
			selective, err := r.c.Open(bg, &od, inOut)
			wantRC(r.t, err, 0)
			for _, priority := range []int32{4, 3, 2} {
				r.put(r.c, h, fmt.Sprint(priority), put, func(md *mqi.MD) { md.Priority = priority })
			}
			r.wantGet(selective, 0, "")
			r.wantGet(selective, get, "3")
			r.wantGet(selective, get, "")
			r.wantGet(h, get, "4")
			r.wantGet(h, get, "2")
		},
		"committed and own segments": func(r *rig, h Handle) {
			segment := func(offset, flags int32) func(*mqi.MD) {
				return func(md *mqi.MD) { md.Version, md.GroupID, md.Offset, md.MsgFlags = 2, mqi.ID{1}, offset, flags }
			}
			r.put(r.c, h, "first ", 0, persistent, segment(0, mqi.MQMF_SEGMENT))
			r.put(r.c, h, "last", put, persistent, segment(6, mqi.MQMF_LAST_SEGMENT))
			r.wantGet(h, get|mqi.MQGMO_COMPLETE_MSG, "first last")
			wantRC(r.t, r.c.Backout(bg), 0)
			r.wantGet(h, 0, "first ")
		},
		"spilled": func(r *rig, h Handle) {
			body := func(i int) string { return strings.Repeat(fmt.Sprintf("%02d", i), 1<<19) }
			for i := range 40 {
				r.put(r.c, h, body(i), put, persistent)
			}
			for i := range 39 {
				r.wantGet(h, get, body(i))
			}
			wantRC(r.t, r.c.Commit(bg), 0)
			r.wantGet(h, 0, body(39))
		},
		"reports": func(r *rig, h Handle) {
			r.define("QLOCAL", "REPORTS")
			r.put(r.c, h, "own", put, func(md *mqi.MD) { md.Report, md.ReplyToQ = mqi.MQRO_COA|mqi.MQRO_COD, "REPORTS" })
			r.wantGet(h, get, "own")
			if wantRC(r.t, r.c.Commit(bg), 0); r.depth("REPORTS") != 2 {
				r.t.Fatalf("%d reports", r.depth("REPORTS"))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, onDisk)
			r.define("QLOCAL", "Q", "NPMCLASS", "HIGH")
			test(r, r.openQ(r.c, "Q", inOut))
			wantRC(t, r.c.Commit(bg), 0)
			q := r.m.Lookup(ClassQueue, "Q").Queue
			if checkQueue(t, q); q.Use().Uncommitted || q.depth() != 0 {
				t.Fatalf("depth %d, uncommitted %v", q.depth(), q.Use().Uncommitted)
			}
			if r.restart(store.Immediate); r.depth("Q") != 0 {
				t.Fatalf("depth %d after a restart", r.depth("Q"))
			}
		})
	}
}

// Other calls can end the unit of work between the two steps of a get that blocks.
func TestUnitEndsBeforeGetOfOwnPutFinishes(t *testing.T) {
	for name, test := range map[string]struct {
		end  func(r *rig, c *Conn)
		want string
		rc   mqi.RC
	}{
		"nothing": {func(*rig, *Conn) {}, "own", 0},
		"commit":  {func(r *rig, c *Conn) { wantRC(r.t, c.Commit(bg), 0) }, "own", 0},
		"backout": {func(r *rig, c *Conn) { wantRC(r.t, c.Backout(bg), 0) }, "other", 0},
		"break":   {func(_ *rig, c *Conn) { c.Break() }, "", mqi.MQRC_CONNECTION_BROKEN},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, onDisk)
			q := r.define("QLOCAL", "Q").Queue
			c := r.connect()
			h, other := r.openQ(c, "Q", inOut), r.openQ(r.c, "Q", inOut)
			r.put(c, h, "own", mqi.MQPMO_SYNCPOINT, persistent)
			w, md := c.NewWaiting(make(bell, 1)), mqi.DefaultMD()
			if _, _, s, err := w.Get(h, &md, &mqi.GMO{Version: 1, Options: mqi.MQGMO_SYNCPOINT}, 100); s != GetBlocks {
				t.Fatal(s, err)
			}
			test.end(r, c)
			r.put(r.c, other, "other", 0, persistent)
			data, _, s, err := w.Finish()
			if wantRC(t, err, test.rc); s != GetOver || string(data) != test.want {
				t.Fatalf("got %q, state %v", data, s)
			}
			wantRC(t, c.Commit(bg), test.rc)
			if test.want != "other" {
				r.wantGet(other, 0, "other")
			}
			if checkQueue(t, q); q.Use().Uncommitted || q.depth() != 0 {
				t.Fatalf("depth %d, uncommitted %v", q.depth(), q.Use().Uncommitted)
			}
		})
	}
}
