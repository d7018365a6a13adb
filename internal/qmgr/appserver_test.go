package qmgr

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

const firstUnmarked = mqi.MQGMO_BROWSE_FIRST | mqi.MQGMO_UNMARKED_BROWSE_MSG

func TestAGetEndsMarksEvenIfBackedOut(t *testing.T) {
	for _, mark := range []int32{mqi.MQGMO_MARK_BROWSE_CO_OP, mqi.MQGMO_MARK_BROWSE_HANDLE} {
		r, h := browseRig(t, "a", "b")
		browser := r.openQ(r.c, "Q", inOut|mqi.MQOO_CO_OP)
		r.wantNext(browser, firstUnmarked|mark, "a")
		r.wantNext(browser, firstUnmarked|mark, "b")
		r.get(r.c, h, syncGet)
		wantRC(t, r.c.Backout(bg), 0)
		r.wantNext(browser, firstUnmarked|mark, "a")
		r.wantNext(browser, firstUnmarked, "")
	}
}

func TestCooperativeMarksEndWithTheLastHandle(t *testing.T) {
	r, _ := browseRig(t, "a")
	open := func() Handle { return r.openQ(r.c, "Q", inOut|mqi.MQOO_CO_OP) }
	first, second := open(), open()
	r.wantNext(first, firstUnmarked|mqi.MQGMO_MARK_BROWSE_CO_OP, "a")
	wantRC(t, r.c.Close(bg, first, 0), 0)
	r.wantNext(second, firstUnmarked, "")
	wantRC(t, r.c.Close(bg, second, 0), 0)
	r.wantNext(open(), firstUnmarked, "a")
}

func TestAnExpiredMarkWakesABrowserOnce(t *testing.T) {
	for name, test := range map[string]struct {
		hide, browse int32
		wakeUps      int
	}{
		"got":               {syncGet, firstUnmarked, 0},
		"locked":            {mqi.MQGMO_BROWSE_FIRST | mqi.MQGMO_LOCK, firstUnmarked, 1},
		"before the cursor": {mqi.MQGMO_BROWSE_FIRST, mqi.MQGMO_BROWSE_NEXT | mqi.MQGMO_UNMARKED_BROWSE_MSG, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, h := browseRig(t, "a")
			c, q := r.connect(), r.m.Lookup(ClassQueue, "Q").Queue
			browser := r.openQ(c, "Q", inOut|mqi.MQOO_CO_OP)
			r.get(c, browser, firstUnmarked|mqi.MQGMO_MARK_BROWSE_CO_OP)
			r.get(r.c, h, test.hide)
			got := make(chan string)
			go func() {
				text, _, _ := tryGet(c, browser, test.browse|mqi.MQGMO_WAIT, func(_ *mqi.MD, g *mqi.GMO) { g.WaitInterval = -1 })
				got <- text
			}()
			waiting := func() (w *waiter) { // each wait has a new waiter
				synctest.Wait()
				q.under(func() { w = q.wait.browse.head })
				return w
			}
			wakeUps := 0
			for range 30 {
				before := waiting()
				r.clk.Advance(time.Second)
				if waiting() != before {
					wakeUps++
				}
			}
			r.put(r.c, h, "b", 0)
			if text := <-got; text != "b" || wakeUps != test.wakeUps {
				t.Errorf("%s: got %q after %d wake-ups, want b after %d", name, text, wakeUps, test.wakeUps)
			}
		})
	}
}

func TestJMSCannotUseSyncpointOutsideABranch(t *testing.T) {
	r := newXARig(t)
	c, x := r.xaConnect(), XID{Format: 1, Global: "g"}
	c.opt.JMS = true
	a, b := r.openQ(c, "A", inOut), r.openQ(c, "B", inOut)
	refused := func() {
		t.Helper()
		_, err := tryPut(c, b, "outside", syncPut)
		wantRC(t, err, mqi.MQRC_SYNCPOINT_NOT_AVAILABLE)
		_, _ = tryPut(c, b, "asynchronous", syncPut|mqi.MQPMO_ASYNC_RESPONSE, persistent) // it must not begin a unit of work either
		wantRC(t, tryPub(c, "news", "outside", syncPut|mqi.MQPMO_SYNC_RESPONSE), mqi.MQRC_SYNCPOINT_NOT_AVAILABLE)
		for _, option := range []int32{syncGet, mqi.MQGMO_SYNCPOINT_IF_PERSISTENT} {
			_, _, err = tryGet(c, a, option)
			wantRC(t, err, mqi.MQRC_SYNCPOINT_NOT_AVAILABLE)
		}
		r.put(c, b, "nonpersistent", 0)
		r.get(c, b, mqi.MQGMO_SYNCPOINT_IF_PERSISTENT)
	}
	refused()
	wantXA(t, c.XAStart(bg, x, TMNoFlags), XAOK)
	r.put(c, b, "inside", syncPut)
	wantXA(t, c.XAEnd(bg, x, TMSuspend), XAOK)
	refused()
	wantXA(t, c.XAStart(bg, x, TMResume), XAOK)
	wantXA(t, c.XAEnd(bg, x, TMFail), XAOK)
	wantXA(t, c.XARollback(bg, x), XAOK)
	refused()
	wantXA(t, c.XAClose(bg), XAOK)
	r.put(c, b, "local", syncPut)
	wantRC(t, c.Commit(bg), 0)
	r.wantQueues("in", "local")
}

func TestDisconnectDoesNotCommitTheRestOfARolledBackTransaction(t *testing.T) {
	for steps, want := range map[string]string{
		"fail rollback put":                   "",
		"fail rollback put close refused put": "local",
		"fail put":                            "",
		"end put rollback close":              "",
		"fail rollback put MQCMIT":            "local",
		"fail rollback MQBACK put":            "local",
		"fail rollback close put":             "local",
		"end commit put":                      "local",
		"suspend put fail rollback":           "local",
		"fail rollback start end commit put":  "local",
	} {
		t.Run(steps, func(t *testing.T) {
			r := newXARig(t)
			c, coordinator, x := r.xaConnect(), r.xaConnect(), xid("1")
			b := r.openQ(c, "B", inOut)
			calls := map[string]func(){
				"start":    func() { wantXA(t, c.XAStart(bg, x, TMNoFlags), XAOK) },
				"end":      func() { wantXA(t, c.XAEnd(bg, x, TMSuccess), XAOK) },
				"fail":     func() { wantXA(t, c.XAEnd(bg, x, TMFail), XAOK) },
				"suspend":  func() { wantXA(t, c.XAEnd(bg, x, TMSuspend), XAOK) },
				"close":    func() { wantXA(t, c.XAClose(bg), XAOK) },
				"rollback": func() { wantXA(t, coordinator.XARollback(bg, x), XAOK) },
				"commit":   func() { wantXA(t, coordinator.XACommit(bg, x, TMOnePhase), XAOK) },
				"put":      func() { r.put(c, b, "local", syncPut) },
				"MQCMIT":   func() { wantRC(t, c.Commit(bg), 0) },
				"refused":  func() { wantRC(t, c.Commit(bg), mqi.MQRC_BACKED_OUT) },
				"MQBACK":   func() { wantRC(t, c.Backout(bg), 0) },
			}
			for step := range strings.FieldsSeq("start " + steps) {
				calls[step]()
			}
			if _, rc := mqi.Reason(c.Disconnect(bg)); (rc == mqi.MQRC_BACKED_OUT) != (want == "") {
				t.Errorf("MQDISC returned %d", rc)
			}
			r.wantQueues("in", want)
		})
	}
}

func subscribeByID(c *Conn, id mqi.ID) (queue, hsub Handle, err error) {
	return c.Subscribe(bg, subSD("", 0, func(sd *mqi.SD) {
		sd.Options, sd.ByID, sd.SubID = mqi.MQSO_RESUME|mqi.MQSO_MANAGED, true, id
	}), 0)
}

func TestOpeningASubscriptionByID(t *testing.T) {
	r := newAuthRig(t)
	r.ok("DEFINE TOPIC(NEWS) TOPICSTR('news')")
	r.grant("TOPIC", "NEWS", "PUB,SUB")
	sd := subSD("news", mqi.MQSO_CREATE|mqi.MQSO_MANAGED|mqi.MQSO_ANY_USERID)
	sd.DestOpenOptions = mqi.MQOO_CO_OP | mqi.MQOO_OUTPUT
	browser, held, err := r.c.Subscribe(bg, sd, 0)
	wantRC(t, err, 0)
	_, err = tryPut(r.c, browser, "forged", 0)
	wantRC(t, err, mqi.MQRC_NOT_OPEN_FOR_OUTPUT)
	openByName := func(c *Conn, options int32) error {
		od := mqi.DefaultOD()
		od.ObjectName = sd.DestQ
		h, err := c.Open(bg, &od, options)
		if err != nil {
			return err
		}
		return c.Close(bg, h, 0)
	}

	other, err := r.m.Connect(bg, auth.Identity{User: "other", Groups: joe.Groups}, ConnectOptions{})
	wantRC(t, err, 0)
	_, _, err = subscribeByID(other, sd.SubID)
	wantRC(t, err, mqi.MQRC_IDENTITY_MISMATCH)
	wantRC(t, openByName(other, mqi.MQOO_BROWSE), mqi.MQRC_NOT_AUTHORIZED)

	session := r.joes()
	queue, joined, err := subscribeByID(session, sd.SubID)
	wantRC(t, err, 0)
	wantRC(t, openByName(session, mqi.MQOO_INPUT_SHARED|mqi.MQOO_INQUIRE), 0)
	wantRC(t, openByName(session, mqi.MQOO_OUTPUT), mqi.MQRC_NOT_AUTHORIZED)
	wantRC(t, session.Close(bg, joined, mqi.MQCO_REMOVE_SUB), 0)
	wantRC(t, tryPub(r.c, "news", "still subscribed", 0), 0)
	_, _, err = tryGet(r.c, browser, firstUnmarked|mqi.MQGMO_MARK_BROWSE_CO_OP)
	wantRC(t, err, 0)
	_, _, err = tryGet(session, queue, 0)
	wantRC(t, err, 0)

	_, joined, err = subscribeByID(session, sd.SubID)
	wantRC(t, err, 0)
	wantRC(t, r.c.Close(bg, held, 0), 0) // ends the subscription
	_, _, err = subscribeByID(session, sd.SubID)
	wantRC(t, err, mqi.MQRC_NO_SUBSCRIPTION)
	r.ok("DISPLAY CONN(*) TYPE(HANDLE) ALL")
	wantRC(t, session.Close(bg, joined, 0), 0)
}

func TestOpeningAnIdleSubscriptionByIDNeedsResumeAuthority(t *testing.T) {
	r := newAuthRig(t)
	r.ok("DEFINE TOPIC(NEWS) TOPICSTR('news')")
	r.grant("TOPIC", "NEWS", "SUB")
	sd := subSD("news", mqi.MQSO_CREATE|mqi.MQSO_MANAGED|mqi.MQSO_DURABLE, named("S"))
	_, held, err := r.c.Subscribe(bg, sd, 0)
	wantRC(t, err, 0)
	wantRC(t, r.c.Close(bg, held, 0), 0)
	_, _, err = subscribeByID(r.c, sd.SubID)
	wantRC(t, err, mqi.MQRC_NOT_AUTHORIZED)
	r.grant("TOPIC", "NEWS", "RESUME")
	_, joined, err := subscribeByID(r.c, sd.SubID)
	wantRC(t, err, 0)
	wantRC(t, r.c.Close(bg, joined, mqi.MQCO_REMOVE_SUB), mqi.MQRC_SUBSCRIPTION_IN_USE)
}
