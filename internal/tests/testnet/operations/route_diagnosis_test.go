package operations_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func explained(n *testnet.Node, query string) string { return fmt.Sprint(n.Explain(query).Steps) }

func TestEmptySystemQueuesThatAreDisabledAreReported(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := start(t, "A")
		for _, queue := range []string{"SYSTEM.INTER.QMGR.PUBS", "SYSTEM.INTER.QMGR.CONTROL", "SYSTEM.INTER.QMGR.FANREQ"} {
			for _, call := range []string{"PUT", "GET"} {
				f := disable(n, queue, call)
				n.WaitTop(queue+" Unavailable", call+"_INHIBITED")
				wantTexts(t, string(n.Request(http.MethodGet, "/qmgrd/status")), queue)
				f.repair()
				wantTexts(t, string(n.Request(http.MethodGet, "/qmgrd/status")), "!"+queue)
			}
		}
	})
}

func TestSlowSubscriberThatHoldsUpOthersIsNamed(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		top, _, low := threeLevels(t)
		low.MQSC("DEFINE QLOCAL(SLOW) MAXDEPTH(10)\nDEFINE SUB(SLOW) TOPICSTR('news') DEST(SLOW)")
		top.Put("NEWS", make([]string, 100)...)
		for range 7 {
			low.Get("SLOW")
			time.Sleep(time.Second)
		}
		low.WaitTop("SYSTEM.INTER.QMGR.PUBS Held up", "holds up all others on its topics", "full: queue SLOW of subscription 'SLOW' to 'news'}")
	})
}

func TestChildrenAndFlowsAreLoggedAndOpenAggregationsDrawn(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := start(t, "A")
		startChild(t, "B", n)
		n.MQSC(`DEFINE QLOCAL(IN)
DEFINE QLOCAL(OUT)
DEFINE QLOCAL(REPLY)
DEFINE FLOW(FANOUT)
DEFINE FNODE(IN) FLOW(FANOUT) NTYPE(MQINPUT) QNAME(IN)
DEFINE FNODE(CONTROL) FLOW(FANOUT) NTYPE(AGGRCTL) AGGRNAME(T) TIMEOUT(600)
DEFINE FNODE(ASK) FLOW(FANOUT) NTYPE(MQOUTPUT) QNAME(OUT) REQUEST(YES) REPLYQ(REPLY)
DEFINE FNODE(SENT) FLOW(FANOUT) NTYPE(AGGRREQ) FOLDER(F)
DEFINE FWIRE(FANOUT) FROM(IN) TO(CONTROL)
DEFINE FWIRE(FANOUT) FROM(CONTROL) TO(ASK)
DEFINE FWIRE(FANOUT) FROM(ASK) TO(SENT)
DEFINE FLOW(FANIN)
DEFINE FNODE(IN) FLOW(FANIN) NTYPE(MQINPUT) QNAME(REPLY)
DEFINE FNODE(COLLECT) FLOW(FANIN) NTYPE(AGGREPLY) AGGRNAME(T)
DEFINE FNODE(END) FLOW(FANIN) NTYPE(TRACE)
DEFINE FWIRE(FANIN) FROM(IN) TO(COLLECT)
DEFINE FWIRE(FANIN) FROM(COLLECT) TO(END)
START FLOW(FANIN)
START FLOW(FANOUT)`)
		n.Put("IN", "1", "2")
		time.Sleep(time.Second)
		wantTexts(t, string(n.Request(http.MethodGet, "/qmgrd/flow.svg?name=FANIN")), ">Open: 2<", ">Replies awaited: 2<")
		n.MQSC("STOP FLOW(FANOUT)")
		time.Sleep(time.Second)
		for _, entry := range []string{"child B has joined", "flow FANOUT started", "flow FANOUT stopped"} {
			if count := strings.Count(n.Log(), entry); count != 1 {
				t.Errorf("%q is logged %d times", entry, count)
			}
		}
	})
}

func TestUnconfirmedBatchCountsAsWaiting(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := start(t, "A"), start(t, "B")
		testnet.Channel(a, b, "BATCHINT(500)")
		b.MQSC("ALTER CHANNEL(A.B) CHLTYPE(RCVR) MRTMR(60000)\nDEFINE QLOCAL(ORDERS) MAXDEPTH(0)")
		a.MQSC("DEFINE QREMOTE(ORDERS) RNAME(ORDERS) RQMNAME(B) DEFPSIST(YES)")
		a.Put("ORDERS", "1", "2")
		time.Sleep(70 * time.Second)
		a.WaitTop("queue B Old messages depth 0", "2 more are in an unconfirmed batch; channel A.B")
		a.Put("ORDERS", "3")
		a.WaitTop("queue B Old messages depth 1")
		a.WaitNetwork("A.B RUNNING, 3 waiting")
	})
}

func TestTraceReportsReturnAlongTheHierarchy(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		top, _, low := threeLevels(t)
		side := startChild(t, "SIDE", top)
		side.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "news")
		follow := func() string { return string(side.Request(http.MethodPost, "/qmgrd/route?topic=news")) }
		wantTexts(t, follow(), `"qmgr":"LOW","queue":"IN"`, "!error")
		wantTexts(t, side.Network().Text(0), "4 ok\n", "!Recently")
		low.MQSC("ALTER QLOCAL(SYSTEM.INTER.QMGR.PUBS) GET(DISABLED)")
		wantTexts(t, follow(), `"error":"publications wait on SYSTEM.INTER.QMGR.PUBS`, `!"IN"`)
	})
}

func TestTraceNamesAStoppedChannel(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		top, mid, _ := threeLevels(t)
		mid.MQSC("STOP CHANNEL(MID.LOW)")
		mid.WaitFor("DISPLAY CHSTATUS(MID.LOW)", "STOPPED")
		wantTexts(t, string(top.Request(http.MethodPost, "/qmgrd/route?topic=news&wait=2")), `"stalled":["channel MID.LOW is STOPPED"]`)
	})
}

func TestLateTraceReportsAskForNoDefinition(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		top, mid, _ := threeLevels(t)
		mid.MQSC("STOP CHANNEL(MID.TOP)")
		mid.WaitFor("DISPLAY CHSTATUS(MID.TOP)", "STOPPED")
		top.Request(http.MethodPost, "/qmgrd/route?topic=news&wait=2")
		mid.MQSC("START CHANNEL(MID.TOP)")
		time.Sleep(time.Second)
		wantTexts(t, top.Network().Text(0), "!AMQ.DSPMQRTE", "!define the object")
		wantTexts(t, top.Log(), "!Define a route back")
	})
}

func TestSenderReportsWhatItsPartnerCannotDeliver(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := start(t, "A"), start(t, "B")
		connectBoth(a, b)
		a.MQSC("DEFINE QREMOTE(GOOD) RNAME(Q) RQMNAME(B)\nDEFINE QREMOTE(BAD) RNAME(MISSING) RQMNAME(B)")
		b.MQSC("DEFINE QLOCAL(Q)")
		send := func(queue string, m mq.Message, entries int) {
			t.Helper()
			a.PutMessage(queue, &m)
			time.Sleep(time.Second)
			if got := strings.Count(a.Log(), "AMQ9544W"); got != entries {
				t.Fatalf("%d entries instead of %d:\n%s", got, entries, a.Log())
			}
		}
		send("BAD", mq.Message{Report: mqi.MQRO_DISCARD_MSG}, 0)
		send("BAD", mq.Message{Persistence: mq.Persistent}, 1)
		send("BAD", mq.Message{Persistence: mq.NonPersistent}, 2)
		send("GOOD", mq.Message{Persistence: mq.Persistent}, 2)
		b.WaitDepth("DLQ", 2)
		b.MQSC("ALTER QMGR DEADQ(' ')")
		send("BAD", mq.Message{Persistence: mq.NonPersistent}, 3)
		a.WaitTop("channel A.B Not delivered", "run qmgrd top there")
		wantTexts(t, a.Network().Text(0), "A  OK", "Recently: Not delivered")
		time.Sleep(discard.RefusalWindow)
		wantTexts(t, a.Network().Text(0), "!Not delivered")
	})
}

func TestApplicationCannotHaveAReportRelayed(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		top, mid, low := threeLevels(t)
		beyond := startChild(t, "BEYOND", low)
		beyond.MQSC("DEFINE QLOCAL(AMQ.DSPMQRTE.X)")
		top.MQSC("DEFINE QREMOTE(R) RNAME(DLQ) RQMNAME(MID)")
		for _, version := range []int{1, 2} {
			m := mq.NewMessage(route.Trace{Version: version, Hops: []route.Hop{{}}, Passed: []string{"LOW"}}.Encode())
			m.Format, m.ReplyTo, m.ReplyToQMgr = route.Format, "AMQ.DSPMQRTE.X", "BEYOND"
			top.PutMessage("R", m)
		}
		mid.WaitLog("cannot report a trace to BEYOND")
		time.Sleep(time.Second)
		beyond.WaitDepth("AMQ.DSPMQRTE.X", 0)
	})
}

func TestExplainKnowsTheLimitOfAChannel(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := start(t, "A"), start(t, "B")
		testnet.Channel(a, b, "MAXMSGL(4000)")
		b.MQSC("ALTER CHANNEL(A.B) CHLTYPE(RCVR) MAXMSGL(2000)\nDEFINE QLOCAL(Q)")
		a.MQSC("DEFINE QREMOTE(Q) RNAME(Q) RQMNAME(B)")
		const fits = 2000 - 428
		tooLong := fmt.Sprint("queue=Q&size=", fits+1)
		wantTexts(t, explained(a, tooLong), "MAXMSGL are not known")
		wantTexts(t, explained(a, "queue=Q&size=5000"), "its definition has MAXMSGL(4000)")
		a.Put("Q", strings.Repeat("x", fits), strings.Repeat("x", fits+1))
		b.WaitDepth("Q", 1)
		a.WaitDepth("DLQ", 1)
		wantTexts(t, explained(a, fmt.Sprint("queue=Q&size=", fits)), "shows the rest", "!2218")
		wantTexts(t, explained(a, tooLong), "agreed on MAXMSGL(2000)", "dead-letter queue DLQ", "too long for a channel", "!shows the rest")
		a.MQSC("ALTER QMGR DEADQ(' ')")
		wantTexts(t, explained(a, tooLong+"&persistent=yes"), "would block the channel")
		wantTexts(t, explained(a, tooLong), "would go to SYSTEM.DEAD.LETTER.QUEUE here")
		a.PutMessage("Q", mq.NewMessage(make([]byte, fits+1)))
		a.WaitDepth("SYSTEM.DEAD.LETTER.QUEUE", 1)
		a.MQSC("ALTER QLOCAL(SYSTEM.DEAD.LETTER.QUEUE) PUT(DISABLED)")
		wantTexts(t, explained(a, tooLong), "would be discarded here")
		a.PutMessage("Q", mq.NewMessage(make([]byte, fits+1)))
		a.WaitDiscard(discard.FastUndeliverable)
	})
}

func TestExplainFollowsTheChannelToEachClusterMember(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b, c := start(t, "A"), start(t, "B"), start(t, "C")
		c.MQSC("ALTER CHANNEL(SYSTEM.DEF.CLUSRCVR) CHLTYPE(CLUSRCVR) MAXMSGL(100000)")
		a.MQSC("DEFINE TOPIC(T) TOPICSTR('t') CLUSTER(A)")
		for _, member := range []*testnet.Node{b, c} {
			joinCluster(t, member, a)
			member.MQSC("DEFINE SUB(S) TOPICSTR('t') DESTCLAS(MANAGED)")
		}
		a.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) DESTQMGR", "DESTQMGR(B)", "DESTQMGR(C)")
		wantTexts(t, explained(a, "topic=t&size=100000"), "channel CA.B is connected to B", "channel CA.C cannot send it")
	})
}

func TestClusterMemberWithoutPublishSubscribe(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := start(t, "A"), start(t, "B")
		b.MQSC("ALTER QMGR PSCLUS(DISABLED)\nALTER CHANNEL(SYSTEM.DEF.CLUSRCVR) CHLTYPE(CLUSRCVR) MAXMSGL(100000)")
		joinCluster(t, b, a)
		a.MQSC("DEFINE TOPIC(T) TOPICSTR('t') CLUSTER(A)\nDEFINE QLOCAL(IN)\nDEFINE SUB(S) TOPICSTR('t') DEST(IN)")
		a.WaitTop("B Subscriptions not confirmed", "it has PSCLUS(DISABLED)")
		wantTexts(t, explained(b, "topic=t"), "PSCLUS(DISABLED)", "!set CLUSTER")
		wantTexts(t, explained(a, "queue=Q&qmgr=B&size=100000"), "channel CA.B cannot send it")
	})
}

func TestExplainShowsNearMissesBesideAMatch(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := start(t, "A")
		n.MQSC(`DEFINE QLOCAL(Q)
DEFINE TOPIC(PRICES) TOPICSTR('market/prices')
DEFINE SUB(ALL) TOPICSTR('#') DEST(Q)
DEFINE SUB(FOLDED) TOPICSTR(news/uk) DEST(Q)
DEFINE SUB(NAMED) TOPICSTR('PRICES') DEST(Q)
DEFINE SUB(TWICE) TOPICOBJ(PRICES) TOPICSTR('market/prices') DEST(Q)
DEFINE SUB(PLUS) TOPICSTR('shop/+/created') DEST(Q)
DEFINE SUB(PICKY) TOPICSTR('n') SELECTOR('n > 3') DEST(Q)`)
		for topic, texts := range map[string][]string{
			"news/uk":                     {"'FOLDED' is to 'NEWS/UK'", "!'ALL' is to", "!PLUS"},
			"PRICES":                      {"topic object, whose string is 'market/prices'"},
			"market/prices":               {"'NAMED' is to 'PRICES', but", "'market/prices/market/prices', which has 'market/prices' twice"},
			"shop/uk/order/created":       {"+ stands for exactly one level"},
			"shop/uk/created":             {"!Hint"},
			"n&property=n=5&property=m=5": {"property n is a string", "n:long=5", "!property m"},
			"n&property=n:long=5":         {"for subscription 'PICKY'", "!Hint"},
		} {
			wantTexts(t, explained(n, "topic="+topic), texts...)
		}
	})
}
