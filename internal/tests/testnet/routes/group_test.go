package routes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/mq"
)

// startPair starts a group of two, and defines shared queues. Each definition is a name in parentheses and attributes.
func startPair(t *testing.T, queues ...string) (a, b *site) {
	a, b = &site{Node: testnet.New(t, "A", embedded)}, &site{Node: testnet.New(t, "B", embedded)}
	qsgtest.Start(t, a.Node, b.Node)
	for _, q := range queues {
		name, _, _ := strings.Cut(q, " ")
		a.MQSC("DEFINE QLOCAL%s QSGDISP(SHARED) CFSTRUCT(APP)", q)
		b.WaitFor("DISPLAY QLOCAL"+name+" QSGDISP(SHARED)", "QUEUE"+name)
	}
	return a, b
}

func numbered(n int) (texts []string) {
	for i := range n {
		texts = append(texts, fmt.Sprintf("%03d", i))
	}
	return texts
}

func defineFlow(s *site, from, to, inputAttributes string) {
	s.MQSC(`DEFINE FLOW(%[1]s)
DEFINE FNODE(IN) FLOW(%[1]s) NTYPE(MQINPUT) QNAME(%[1]s) %[3]s
DEFINE FNODE(OUT) FLOW(%[1]s) NTYPE(MQOUTPUT) QNAME(%[2]s)
DEFINE FNODE(FAILED) FLOW(%[1]s) NTYPE(MQOUTPUT) QNAME(BO)
DEFINE FWIRE(%[1]s) FROM(IN) TO(OUT)
DEFINE FWIRE(%[1]s) FROM(IN) FTERM(CATCH) TO(FAILED)`, from, to, inputAttributes)
}

// Everything that moves messages to a shared queue waits while the group is absent, and goes on when it returns.
func TestMessagesWaitForTheGroup(t *testing.T) {
	testtier.Long(t)
	a, b := startPair(t, "(FLOWED)", "(CONSUMED)", "(DELAYED)", "(RECEIVED)", "(PUBLISHED)", "(REPORTS)", "(SEEN)", "(AUDITED)")
	c := &site{Node: testnet.Start(t, "C", embedded)}
	connect(b, c)
	c.define("ALTER QMGR PARENT(B)\nDEFINE QREMOTE(FAR) RNAME(RECEIVED) RQMNAME(B)")
	c.define("DEFINE TOPIC(T) TOPICSTR('news')\nDEFINE QALIAS(NEWS) TARGTYPE(TOPIC) TARGET(T)")
	b.define(`DEFINE QLOCAL(BO)
DEFINE QLOCAL(PLAIN)
DEFINE QLOCAL(BROWSED)
DEFINE QLOCAL(TWICE)
DEFINE QLOCAL(AUDIT)
DEFINE QLOCAL(IN) BOTHRESH(3) BOQNAME(BO)
DEFINE QLOCAL(UNSAFE) BOQNAME(BO)
DEFINE SUB(S) TOPICSTR('news') DEST(PUBLISHED)
ALTER QMGR PSRTYCNT(1)`)
	b.runScript()
	c.runScript()
	c.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "news")
	b.Put("IN", numbered(200)...)
	for _, queue := range []string{"UNSAFE", "BROWSED", "TWICE"} {
		b.Put(queue, numbered(10)...)
	}
	b.MQSC("ALTER QLOCAL(SYSTEM.DDELAY.LOCAL.QUEUE) GET(DISABLED)")
	for _, text := range numbered(10) {
		m := message{Message: *mq.NewText(text), delay: time.Millisecond}
		m.Type, m.Priority, m.Persistence, m.Encoding = mq.Datagram, 0, mq.Persistent, mqi.MQENC_NATIVE
		check(t, spiClient{}.send(b, "DELAYED", &m))
	}
	b.stop()
	a.stop()
	b.Start()
	b.MQSC("ALTER QLOCAL(SYSTEM.DDELAY.LOCAL.QUEUE) GET(ENABLED)")
	b.stop() // a start tries the delayed messages at once
	b.Start()
	defineFlow(b, "IN", "FLOWED", "")
	defineFlow(b, "UNSAFE", "CONSUMED", "TRANMODE(NO)")
	defineFlow(b, "BROWSED", "SEEN", "BROWSE(YES)")
	defineFlow(b, "TWICE", "AUDIT", "")
	b.MQSC(`ALTER FNODE(OUT) FLOW(TWICE) NTYPE(MQOUTPUT) TRANMODE(NO)
DEFINE FNODE(SHARED) FLOW(TWICE) NTYPE(MQOUTPUT) QNAME(AUDITED)
DEFINE FWIRE(TWICE) FROM(OUT) TO(SHARED)`)
	b.MQSC("START FLOW(IN)\nSTART FLOW(UNSAFE)\nSTART FLOW(BROWSED)\nSTART FLOW(TWICE)")
	reported := mq.NewText("report this")
	reported.Persistence, reported.Report, reported.ReplyTo = mq.Persistent, mqi.MQRO_COA, "REPORTS"
	b.PutMessage("PLAIN", reported)
	// A channel reports with its own authority, although this user has none.
	reported.User, reported.ReplyTo, reported.ReplyToQMgr = "stranger", "REPORTS", "B"
	far, err := c.Connect().OpenWith(t.Context(), "PLAIN", mq.Output|mqi.MQOO_SET_IDENTITY_CONTEXT, mq.OpenOptions{QueueManager: "B"})
	check(t, err)
	check(t, far.Put(t.Context(), reported, mq.PutOptions{Flags: mqi.MQPMO_SET_IDENTITY_CONTEXT}))
	b.WaitDepth("PLAIN", 2)
	c.Put("NEWS", numbered(10)...)
	b.WaitLog("flow IN ", "2345")
	for _, flow := range []string{"UNSAFE", "BROWSED", "TWICE"} {
		b.WaitLog("flow "+flow+" ", "2345")
	}
	b.WaitLog("AMQ7489W", "2345")
	b.WaitFor("DISPLAY QLOCAL(SYSTEM.INTER.QMGR.PUBS) CURDEPTH", "CURDEPTH(10)")
	c.Put("FAR", numbered(10)...)
	b.WaitFor("DISPLAY CHSTATUS(C.B)", "STATUS(PAUSED)")
	time.Sleep(time.Second) // longer than the channel's retries, and than a try of the publications
	a.Start()
	for queue, n := range map[string]int{"FLOWED": 200, "CONSUMED": 10, "DELAYED": 10, "RECEIVED": 10, "PUBLISHED": 10, "REPORTS": 2,
		"SEEN": 10, "AUDITED": 10} {
		a.WaitDepth(queue, n)
		got := a.Drain(queue)
		if queue == "DELAYED" {
			slices.Sort(got)
		}
		if queue != "REPORTS" && !slices.Equal(got, numbered(n)) {
			t.Errorf("%s has %q", queue, got)
		}
	}
	if got := b.Drain("AUDIT"); !slices.Equal(got, numbered(10)) {
		t.Errorf("the put outside syncpoint was repeated: %q", got)
	}
	if poison, dead := b.Depth("BO"), b.Depth("DLQ"); poison+dead > 0 {
		t.Errorf("%d messages on the backout queue, %d dead letters", poison, dead)
	}
}

func TestSharedQueueIsTriggeredAgainWhenAnotherMemberClosesIt(t *testing.T) {
	testtier.Long(t)
	a, b := startPair(t, "(SHARED.INIT)")
	b.MQSC("DEFINE PROCESS(P) APPLICID('worker')\nDEFINE QLOCAL(PRIVATE.INIT)")
	for _, initq := range []string{"SHARED.INIT", "PRIVATE.INIT"} {
		queue := "FOR." + initq
		a.MQSC("DEFINE QLOCAL(%s) QSGDISP(SHARED) CFSTRUCT(APP) TRIGGER TRIGTYPE(FIRST) PROCESS(P) INITQ(%s)", queue, initq)
		b.WaitFor("DISPLAY QLOCAL("+queue+") QSGDISP(SHARED)", "QUEUE("+queue+")")
		monitor, err := b.connection().Open(t.Context(), initq, mq.InputShared)
		check(t, err)
		a.Put(queue, "one", "two", "three")
		for range 3 {
			trigger, err := monitor.Get(t.Context(), mq.GetOptions{Wait: testnet.Timeout})
			check(t, err)
			if !strings.Contains(string(trigger.Body), queue) {
				t.Fatalf("the trigger message is %q", trigger.Body)
			}
			a.Get(queue)
		}
	}
}

func TestIntraGroupQueuingKeepsPropertiesWhateverItsPropctl(t *testing.T) {
	testtier.Long(t)
	a, b := startPair(t)
	a.MQSC("DEFINE QREMOTE(FAR) RNAME(IN) RQMNAME(B)")
	b.MQSC("DEFINE QLOCAL(IN)")
	for propctl, name := range map[string]string{"COMPAT": "shop.id", "NONE": "colour"} {
		a.MQSC("ALTER QLOCAL(SYSTEM.QSG.TRANSMIT.QUEUE) QSGDISP(SHARED) PROPCTL(%s)", propctl)
		b.WaitFor("DISPLAY QLOCAL(SYSTEM.QSG.TRANSMIT.QUEUE) QSGDISP(SHARED) PROPCTL", "PROPCTL("+propctl+")")
		m := mq.NewText("body")
		check(t, m.Properties.Set(name, "7"))
		a.PutMessage("FAR", m)
		if got := b.Get("IN"); got.Properties.String(name) != "7" {
			t.Errorf("PROPCTL(%s): %s is lost", propctl, name)
		}
	}
}

// While the group is absent, the route to another member is unknown, and so is the authority that a report needs.
func TestReportThatWaitedForTheGroupIsAuthorized(t *testing.T) {
	testtier.Long(t)
	a, b := startPair(t)
	a.MQSC("DEFINE QLOCAL(SECRET)")
	b.MQSC(`DEFINE QLOCAL(PLAIN)
DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('shop')
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('shop') AUTHADD(CONNECT,INQ)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(PLAIN) PRINCIPAL('shop') AUTHADD(PUT)`)
	b.stop()
	a.stop()
	b.Start()
	c, err := mq.Connect(t.Context(), mq.Options{Addr: b.Addr, Channel: "APP"})
	check(t, err)
	defer c.Close()
	m := mq.NewText("not for SECRET")
	m.Persistence, m.Report, m.ReplyTo, m.ReplyToQMgr = mq.Persistent, mqi.MQRO_COA_WITH_FULL_DATA, "SECRET", "A"
	check(t, c.Put1(t.Context(), "PLAIN", m, mq.PutOptions{}))
	b.WaitDepth("SYSTEM.DDELAY.LOCAL.QUEUE", 1)
	a.Start()
	b.WaitLog("AMQ8077W", "shop")
	b.WaitDepth("DLQ", 1)
	if n := a.Depth("SECRET"); n > 0 {
		t.Errorf("%d reports have arrived", n)
	}
}

// A flow that has already consumed its input cannot back out, so its MQGET node waits.
func TestGetNodeOutsideSyncpointWaitsForTheGroup(t *testing.T) {
	testtier.Long(t)
	a, b := startPair(t, "(LOOKUP)")
	a.Put("LOOKUP", numbered(3)...)
	b.MQSC(`DEFINE QLOCAL(IN)
DEFINE QLOCAL(OUT)
DEFINE FLOW(F)
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(IN) TRANMODE(NO)
DEFINE FNODE(GET) FLOW(F) NTYPE(MQGET) QNAME(LOOKUP) WAITINT(60000)
DEFINE FNODE(OUT) FLOW(F) NTYPE(MQOUTPUT) QNAME(OUT)
DEFINE FWIRE(F) FROM(IN) TO(GET)
DEFINE FWIRE(F) FROM(GET) TO(OUT)
START FLOW(F)`)
	b.stop()
	a.stop()
	b.Start()
	b.Put("IN", "x", "y", "z")
	b.WaitLog("flow F ", "2345")
	a.Start()
	b.WaitDepth("OUT", 3)
	if got := b.Drain("OUT"); !slices.Equal(got, numbered(3)) {
		t.Errorf("OUT has %q", got)
	}
}
