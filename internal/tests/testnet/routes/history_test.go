package routes

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// storyOf returns a message's events on some queue managers, in the order of their times.
func storyOf(id mq.ID, nodes ...*testnet.Node) string {
	var events []history.Event
	for _, n := range nodes {
		for _, e := range n.History(fmt.Sprintf("msgid=%X", id[:])).Events {
			e.Text = strings.Join(strings.Fields(n.Name+" "+e.Op+" "+e.Queue), " ")
			if e.Outcome == "backout" {
				e.Text += " backout"
			}
			if !strings.Contains(e.Queue, ".AGGR.") {
				events = append(events, e)
			}
		}
	}
	slices.SortStableFunc(events, func(a, b history.Event) int { return a.Time.Compare(b.Time) })
	var steps []string
	for _, e := range events {
		steps = append(steps, e.Text)
	}
	return strings.Join(steps, ", ")
}

func persistent(text string) *mq.Message {
	m := mq.NewText(text)
	m.Persistence = mq.Persistent
	return m
}

// checkStories sends messages whose first put and first get are backed out.
func checkStories(t *testing.T, from *testnet.Node, in string, to *testnet.Node, out string, want func(story string) bool) {
	const count = 20
	ctx, putter, getter := t.Context(), from.Connect(), to.Connect()
	var ids []mq.ID
	for i := range count {
		m := persistent(fmt.Sprintf("<Booking><Id>%d</Id></Booking>", i))
		m.MsgID = mq.ID{1, byte(i)}
		check(t, putter.Put1(ctx, in, m, mq.PutOptions{Syncpoint: true}))
		check(t, putter.Backout(ctx))
		check(t, putter.Put1(ctx, in, m, mq.PutOptions{Syncpoint: i%2 == 0}))
		check(t, putter.Commit(ctx))
		ids = append(ids, m.MsgID)
	}
	to.WaitDepth(out, count)
	q, err := getter.Open(ctx, out, mq.InputShared)
	check(t, err)
	for _, end := range []func() error{func() error { return getter.Backout(ctx) }, func() error { return getter.Commit(ctx) }} {
		for range count {
			_, err := q.Get(ctx, mq.GetOptions{Syncpoint: true, Wait: testnet.Timeout})
			check(t, err)
		}
		check(t, end())
	}
	nodes := slices.Compact([]*testnet.Node{from, to})
	for _, id := range ids { // a mover may still be about to commit
		for deadline := time.Now().Add(testnet.Timeout); !want(storyOf(id, nodes...)); time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("message %X: %s", id[:2], storyOf(id, nodes...))
			}
		}
	}
}

func exactly(want string) func(string) bool { return func(story string) bool { return story == want } }

func TestHistoryOfAChannel(t *testing.T) {
	a, b := testnet.Start(t, "A", embedded), testnet.Start(t, "B", embedded)
	testnet.Channel(a, b, "")
	a.MQSC("DEFINE QREMOTE(FAR) RNAME(IN) RQMNAME(B)")
	b.MQSC("DEFINE QLOCAL(IN)")
	checkStories(t, a, "FAR", b, "IN", exactly("A put B backout, A put B, A get B, B put IN, B get IN backout, B get IN"))
}

func TestHistoryOfAHierarchy(t *testing.T) {
	a, b := testnet.Start(t, "A", embedded), testnet.Start(t, "B", embedded)
	testnet.Channel(a, b, "")
	testnet.Channel(b, a, "")
	a.MQSC("DEFINE TOPIC(T) TOPICSTR('news')\nDEFINE QALIAS(NEWS) TARGTYPE(TOPIC) TARGET(T)")
	b.MQSC("ALTER QMGR PARENT(A)\nDEFINE QLOCAL(IN)\nDEFINE SUB(S) TOPICSTR('news') DEST(IN)")
	a.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "TOPICSTR(news)")
	checkStories(t, a, "NEWS", b, "IN", exactly("A publish backout, A put B backout, A publish, A put B, A get B, "+
		"B put SYSTEM.INTER.QMGR.PUBS, B get SYSTEM.INTER.QMGR.PUBS, B publish, B put IN, B get IN backout, B get IN"))
}

func TestHistoryOfIntraGroupQueuing(t *testing.T) {
	testtier.Long(t)
	a, b := startPair(t)
	a.MQSC("DEFINE QREMOTE(FAR) RNAME(IN) RQMNAME(B)")
	b.MQSC("DEFINE QLOCAL(IN)")
	checkStories(t, a.Node, "FAR", b.Node, "IN", func(story string) bool {
		story = strings.ReplaceAll(story, "SYSTEM.QSG.TRANSMIT.QUEUE", "X")
		story = strings.Replace(story, "A get X", "B get X", 1) // direct delivery
		return story == "A put X backout, A put X, B get X, B put IN, B get IN backout, B get IN"
	})
}

func TestHistoryOfAnAggregation(t *testing.T) {
	a := testnet.Start(t, "A", embedded)
	script, err := os.ReadFile("../tracing/testdata/aggregation.mqsc")
	check(t, err)
	a.MQSC("DEFINE QLOCAL(Q) DEFPSIST(YES)\n%s", script)
	for _, leg := range []string{"HOTEL", "TAXI"} {
		a.MQSC(`DEFINE FLOW(%[1]s)
DEFINE FNODE(IN) FLOW(%[1]s) NTYPE(MQINPUT) QNAME(%[1]s)
DEFINE FNODE(OUT) FLOW(%[1]s) NTYPE(MQREPLY)
DEFINE FWIRE(%[1]s) FROM(IN) TO(OUT)
START FLOW(%[1]s)`, leg)
	}
	checkStories(t, a, "IN", a, "Q", func(story string) bool {
		legs, begins := strings.CutPrefix(story, "A put IN backout, A put IN, A get IN, A put HOTEL, A put TAXI, ")
		legs, ends := strings.CutSuffix(legs, ", A get REPLY, A put Q, A get Q backout, A get Q")
		steps := slices.Sorted(strings.SplitSeq(legs, ", ")) // the legs run at the same time
		return begins && ends && slices.Equal(steps, []string{"A get HOTEL", "A get REPLY", "A get TAXI", "A put REPLY", "A put REPLY"})
	})
}

func TestHistoryAfterAKillIsCompleteOrHasAGap(t *testing.T) {
	testtier.Long(t)
	n := testnet.Start(t, "A", testnet.Options{Process: true})
	n.MQSC("DEFINE QLOCAL(Q)")
	c, began := n.Connect(), map[string]time.Time{}
	for i := range 200 {
		m, before := persistent("x"), time.Now()
		check(t, c.Put1(t.Context(), "Q", m, mq.PutOptions{}))
		if began[fmt.Sprintf("%X", m.MsgID[:])] = before; i == 99 {
			n.History("") // which writes them
		}
	}
	n.Kill()
	killed := time.Now()
	n.Start()
	answer := n.History("queue=Q")
	for _, e := range answer.Events {
		delete(began, e.MsgID)
	}
	gaps := answer.Coverage.Gaps
	if len(answer.Events) < 100 || len(gaps) != 1 || gaps[0].Reason != history.GapCrash || gaps[0].To.Before(killed) {
		t.Fatalf("%d events: %+v", len(answer.Events), gaps)
	}
	late := 0
	for _, at := range began {
		if at.Before(gaps[0].From) {
			late++
		}
	}
	if late > 1 { // the put that was in progress when the gap began
		t.Errorf("%d puts are missing before the gap", late)
	}
}
