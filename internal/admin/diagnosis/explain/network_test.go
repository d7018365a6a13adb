package explain_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// ends lists where a route and its copies end.
func ends(hops []route.Hop) (list []string) {
	last := hops[len(hops)-1]
	for _, c := range last.Copies {
		list = append(list, ends(c.Hops)...)
	}
	if last.Topic == "" || len(last.Copies) == 0 {
		list = append(list, strings.TrimSpace(fmt.Sprint(last.QMgr, " ", last.Queue, " ", last.Class, " ", last.Error, strings.Join(last.Notes, ""))))
	}
	slices.Sort(list)
	return list
}

func TestPublicationIsFollowedThroughAHierarchy(t *testing.T) {
	testtier.Long(t)
	options := testnet.Options{Embedded: true}
	a, b, c := testnet.Start(t, "A", options), testnet.Start(t, "B", options), testnet.Start(t, "C", options)
	for _, pair := range [][2]*testnet.Node{{a, b}, {b, a}, {b, c}, {c, b}} {
		testnet.Channel(pair[0], pair[1], "")
	}
	b.MQSC("ALTER QMGR PARENT(A)\nDEFINE QLOCAL(FAR)")
	c.MQSC(`ALTER QMGR PARENT(B) DEFXMITQ(B)
DEFINE QLOCAL(IN) NPMCLASS(HIGH)
DEFINE SUB(ALL) TOPICSTR('news/#') DEST(IN)`)
	a.MQSC(`DEFINE QLOCAL(HERE)
DEFINE TOPIC(NEWS) TOPICSTR('news/1')
DEFINE TOPIC(PRIVATE) TOPICSTR('news/private') PUBSCOPE(QMGR)
DEFINE QALIAS(NEWS) TARGET(NEWS) TARGTYPE(TOPIC)
DEFINE SUB(HERE) TOPICSTR('news/1') DEST(HERE)
DEFINE SUB(FAR) TOPICSTR('news/1') DEST(FAR) DESTQMGR(B)`)
	a.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "news/#")
	follow := func(query string, want ...string) {
		t.Helper()
		var trace route.Trace
		if err := json.Unmarshal(a.Request(http.MethodPost, "/qmgrd/route?wait=120&"+query), &trace); err != nil {
			t.Fatal(err)
		}
		if got := ends(trace.Hops); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	for _, query := range []string{"topic=news/1", "queue=NEWS"} {
		follow(query, "A HERE NORMAL", "B FAR NORMAL", "C IN HIGH")
	}
	if n := a.Depth("HERE") + b.Depth("FAR") + c.Depth("IN"); n != 0 {
		t.Errorf("%d messages were delivered", n)
	}
	c.MQSC("DEFINE TOPIC(CLOSED) TOPICSTR('news/closed') SUBSCOPE(QMGR)")
	follow("topic=news/closed", "C SYSTEM.INTER.QMGR.PUBS NORMAL no copy for any subscription: "+discard.SubscriptionScope.Text())

	if got := a.Explain("topic=news/2").Destinations; len(got) != 1 || got[0].Queue != "B" || got[0].RemoteQMgr != "B" {
		t.Errorf("destinations: %+v", got)
	}
	if got := a.Explain("topic=news/private").Excluded; len(got) != 1 || got[0].Cause != discard.PublicationScope.String() {
		t.Errorf("excluded: %+v", got)
	}

	a.MQSC("ALTER QMGR DEADQ(' ')\nALTER QLOCAL(B) PUT(DISABLED)")
	next := a.Trace("topic=news/2")
	topic, err := a.Connect().OpenTopic(t.Context(), "news/2")
	if err == nil {
		err = topic.Publish(t.Context(), mq.NewText("x"), mq.PubOptions{})
	}
	if e := next(); err != nil || e.Op != "open" {
		t.Fatal(e, err)
	}
	if e := next(); e.Op != "refuse" || e.DestinationQMgr != "B" || e.Why != discard.PutDisabled.Text() {
		t.Errorf("the refused copy is traced as %s", e.Text())
	}
}

func TestRefusalsOutsideTheCore(t *testing.T) {
	testtier.Long(t)
	n := testnet.Start(t, "A", testnet.Options{Embedded: true})
	n.MQSC("DEFINE CHANNEL(C.A) CHLTYPE(CLUSRCVR) CLUSTER(C) CONNAME('%s')\nDEFINE CHANNEL(C.F) CHLTYPE(CLUSSDR) CLUSTER(C) CONNAME('%s')",
		n.ConnName(), testnet.ConnName(testnet.FreeAddr(t)))
	testnet.Eventually(t, "an unresolved name", func() bool { return n.Explain("queue=Q").Cause == discard.ClusterUnresolved.String() })

	n.MQSC("DEFINE CHANNEL(C.G) CHLTYPE(CLUSSDR) CLUSTER(C) CONNAME('%s')", n.ConnName()) // it calls a queue manager without that receiver
	testnet.Eventually(t, "a refused partner, and its remedy at the caller", func() bool {
		top := string(n.Request(http.MethodGet, "/qmgrd/top"))
		return strings.Contains(top, discard.PartnerRefused.Text()) && strings.Contains(top, "channel C.F is RETRYING") &&
			strings.Contains(top, "Check CONNAME")
	})

	mistaken := func() bool {
		return strings.Contains(string(n.Request(http.MethodGet, "/qmgrd/top")), "QLOCAL MINE names cluster TYPO")
	}
	n.MQSC("DEFINE QLOCAL(MINE) CLUSTER(TYPO)")
	testnet.Eventually(t, "the misspelled cluster", mistaken)
	n.MQSC("ALTER QLOCAL(MINE) CLUSTER(C)")
	testnet.Eventually(t, "its correction", func() bool { return !mistaken() })

	refused := func(reason discard.Reason, rc mqi.RC, command string) {
		t.Helper()
		n.MQSC(command, testnet.ClientChannel)
		if c, err := n.TryConnect(t.Context()); err == nil {
			t.Fatal("connected", c)
		}
		if top := string(n.Request(http.MethodGet, "/qmgrd/top")); !strings.Contains(top, rc.Name()) || !strings.Contains(top, reason.Text()) {
			t.Errorf("top lacks %s: %s", reason, top)
		}
	}
	if _, err := mq.Connect(t.Context(), mq.Options{Addr: n.Addr, Channel: testnet.ClientChannel, QueueManager: "a"}); err == nil {
		t.Fatal("connected with a wrong name")
	}
	if top := string(n.Request(http.MethodGet, "/qmgrd/top")); !strings.Contains(top, discard.WrongQMgr.Text()) {
		t.Errorf("top lacks the wrong name: %s", top)
	}
	refused(discard.NotAuthorized, mqi.MQRC_NOT_AUTHORIZED, "SET CHLAUTH(%s) TYPE(ADDRESSMAP) ADDRESS('127.0.0.1') USERSRC(NOACCESS) ACTION(REPLACE)\nALTER QMGR CHLAUTH(ENABLED)")
	refused(discard.ChannelUnavailable, mqi.MQRC_CHANNEL_NOT_AVAILABLE, "ALTER CHANNEL(%s) CHLTYPE(SVRCONN) MAXINST(0)")
	refused(discard.UnknownChannel, mqi.MQRC_UNKNOWN_CHANNEL_NAME, "DELETE CHANNEL(%s)")
}

func TestSubscriptionBehindAStoppedChannel(t *testing.T) {
	testtier.Long(t)
	options := testnet.Options{Embedded: true}
	a, b := testnet.Start(t, "A", options), testnet.Start(t, "B", options)
	testnet.Channel(a, b, "")
	testnet.Channel(b, a, "")
	b.MQSC("ALTER QMGR PARENT(A)\nDEFINE QLOCAL(IN)")
	b.WaitFor("DISPLAY PUBSUB TYPE(PARENT)", "STATUS(ACTIVE)")
	b.MQSC("STOP CHANNEL(B.A)")
	b.WaitFor("DISPLAY CHSTATUS(B.A)", "STATUS(STOPPED)")
	b.MQSC("DEFINE SUB(NEWS) TOPICSTR('news') DEST(IN)")
	top := func() string { return string(b.Request(http.MethodGet, "/qmgrd/top")) }
	testnet.Eventually(t, "both findings", func() bool {
		return strings.Contains(top(), "Subscriptions not confirmed") && strings.Contains(top(), "and channel B.A is STOPPED")
	})
	if got := fmt.Sprint(a.Explain("topic=news").Steps); !strings.Contains(got, "no matching proxy subscription has arrived from B") {
		t.Error(got)
	}
	b.MQSC("START CHANNEL(B.A)")
	testnet.Eventually(t, "the confirmation", func() bool { return !strings.Contains(top(), "Subscriptions not confirmed") })
}

func TestPartnerAndClientChannelsOfAPut(t *testing.T) {
	testtier.Long(t)
	options := testnet.Options{Embedded: true}
	a, c := testnet.Start(t, "A", options), testnet.Start(t, "C", options)
	testnet.Channel(a, c, "")
	a.MQSC("DEFINE QREMOTE(R) RNAME(Q) RQMNAME(B) XMITQ(C)\nDEFINE CHANNEL(SMALL) CHLTYPE(SVRCONN) MAXMSGL(10)\nSTART CHANNEL(A.C)")
	a.WaitFor("DISPLAY CHSTATUS(A.C)", "STATUS(RUNNING)")
	got := fmt.Sprint(a.Explain("queue=R&size=11").Steps)
	if !strings.Contains(got, "is connected to C at") || !strings.Contains(got, "not to B") || !strings.Contains(got, discard.TooBigForChannel.Text()) {
		t.Error(got)
	}
}
