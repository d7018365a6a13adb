package operations_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/inquiry"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func startChild(t *testing.T, name string, parent *testnet.Node) *testnet.Node {
	return makeChild(start(t, name), parent)
}

func makeChild(n, parent *testnet.Node) *testnet.Node {
	connectBoth(parent, n)
	n.MQSC("ALTER QMGR PARENT(%s)", parent.Name)
	n.WaitFor("DISPLAY PUBSUB TYPE(PARENT)", "STATUS(ACTIVE)")
	return n
}

// threeLevels has a subscription to news on the lowest.
func threeLevels(t *testing.T) (top, mid, low *testnet.Node) {
	top = start(t, "TOP")
	mid = startChild(t, "MID", top)
	low = startChild(t, "LOW", mid)
	low.MQSC("DEFINE QLOCAL(IN)\nDEFINE SUB(NEWS) TOPICSTR('news') DEST(IN)")
	top.MQSC("DEFINE TOPIC(NEWS) TOPICSTR('news')\nDEFINE QALIAS(NEWS) TARGET(NEWS) TARGTYPE(TOPIC) DEFPSIST(YES)")
	top.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "news")
	time.Sleep(5 * time.Second)
	return top, mid, low
}

func wantTexts(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if absent, negated := strings.CutPrefix(text, "!"); strings.Contains(got, absent) == negated {
			t.Errorf("want %q in:\n%s", text, got)
		}
	}
}

func TestStoppedChannelTwoLevelsDownIsShownAndNotFilled(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		top, mid, low := threeLevels(t)
		mid.MQSC("STOP CHANNEL(MID.LOW)")
		mid.WaitFor("DISPLAY CHSTATUS(MID.LOW)", "STOPPED")
		top.Put("NEWS", make([]string, 240)...)
		time.Sleep(30 * time.Second)
		wantTexts(t, top.Network().Text(0), "TOP  OK", "MID  PROBLEM  (child of TOP)", "LOW: MID.LOW STOPPED, 240 waiting, oldest 30s",
			"LOW  UNKNOWN  (child of MID)", "on MID, channel MID.LOW is STOPPED")
		for range 5 {
			wantTexts(t, low.Network().Text(0), "MID  UNKNOWN  (parent of LOW)", "no answer within 5s; check the channels", "1 ok, 1 unknown")
		}
		if n := mid.Depth("LOW"); n != 240 {
			t.Errorf("the stopped channel's queue has %d messages", n)
		}
	})
}

func TestInquiriesLeaveRoomAndDoNotPauseAChannel(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := start(t, "A"), start(t, "B")
		back := connectBoth(a, b)[1]
		b.MQSC("ALTER QLOCAL(SYSTEM.ADMIN.COMMAND.QUEUE) PUT(DISABLED)\nALTER QLOCAL(A) MAXDEPTH(4)")
		began := time.Now()
		for range 3 {
			wantTexts(t, a.Network().Text(0), "B  UNKNOWN", "MQRC_PUT_INHIBITED")
			wantTexts(t, b.MQSC("DISPLAY CHSTATUS(A.B)"), "STATUS(RUNNING)")
		}
		if time.Since(began) < 2*time.Second {
			t.Error("more than one view began in a second")
		}
		b.MQSC("ALTER QLOCAL(SYSTEM.ADMIN.COMMAND.QUEUE) PUT(ENABLED) MAXDEPTH(0)")
		wantTexts(t, a.Network().Text(0), "B  UNKNOWN", "at least half full")
		wantTexts(t, b.MQSC("DISPLAY CHSTATUS(A.B)"), "STATUS(RUNNING)")
		back.link.Cut()
		for range 6 {
			a.Network()
			if n := b.Depth("A"); n > 2 {
				t.Fatalf("%d of 4 places are taken", n)
			}
		}
		time.Sleep(time.Minute)
		b.WaitDepth("A", 0)
		b.WaitDepth("DLQ", 0)
	})
}

func TestSendersOfOneReceiverAreNotAskedOverAnUnusableDefaultRoute(t *testing.T) {
	for ini, why := range map[string]string{"": "is stopped, retrying or not", "Channels:\n ForeignPartners=YES\n": "may lead to another"} {
		t.Run(why, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				const sender = "DEFINE QLOCAL(X) USAGE(XMITQ)\nDEFINE CHANNEL(%s) CHLTYPE(SDR) XMITQ(X) CONNAME('%s')\n"
				hub := testnet.Start(t, "HUB", testnet.Options{INI: ini})
				hub.MQSC(sender+"DEFINE CHANNEL(IN) CHLTYPE(RCVR)\nALTER QMGR DEFXMITQ(X)", "OUT", hub.ConnName())
				for _, name := range []string{"A", "B"} {
					start(t, name).MQSC(sender+"START CHANNEL(IN)", "IN", hub.ConnName())
				}
				hub.WaitNetwork("the channel for A "+why, "the channel for B "+why)
				if n := hub.Depth("X"); n != 0 {
					t.Errorf("%d messages wait", n)
				}
			})
		})
	}
}

func TestUnrelatedMessageIsNotTakenForAnAnswer(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := start(t, "A"), start(t, "B")
		testnet.Channel(a, b, "")
		view := make(chan string)
		go func() { view <- a.Network().Text(0) }()
		time.Sleep(time.Second)
		a.PutMessage(a.Attr("DISPLAY QLOCAL(AMQ.MQSC.*)", "QUEUE"), mq.NewText("x"))
		wantTexts(t, <-view, "no answer within 5s")
	})
}

// inquireAs puts an inquiry on the command queue as the user viewer. It returns the reason code and content of the response.
func inquireAs(t *testing.T, n *testnet.Node, request string) string {
	t.Helper()
	c, err := mq.Connect(t.Context(), n.ClientOptions("VIEWER"))
	must(t, err)
	defer c.Disconnect(t.Context())
	coding := mqi.NativeCoding(1208)
	command := mqi.CFMsg{Type: mqi.MQCFT_COMMAND, Version: 3, Command: inquiry.Command, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST,
		Params: []mqi.CFParam{mqi.CFBytes(29001, []byte(request))}}
	body, err := command.Append(nil, coding)
	m := mq.NewMessage(body)
	m.Type, m.Format, m.CCSID, m.Encoding, m.ReplyTo = mq.Request, mqi.MQFMT_ADMIN, coding.CCSID, coding.Encoding, "REPLIES"
	must(t, err, c.Put1(t.Context(), "SYSTEM.ADMIN.COMMAND.QUEUE", m, mq.PutOptions{}))
	response, _, err := mqi.ParseCF(n.Get("REPLIES").Body, coding)
	must(t, err)
	text := fmt.Sprintf("code %d ", response.Reason)
	for _, p := range response.Params {
		text += string(p.Bytes)
	}
	return text
}

func TestEachHopChecksTheCallersAuthority(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		top, mid, low := threeLevels(t)
		low.MQSC("DEFINE QLOCAL(SECRET) MAXDEPTH(1)\nDEFINE QLOCAL(OPEN) MAXDEPTH(1)")
		low.Put("SECRET", "x")
		for i := range 11 { // more than are listed, and ahead of OPEN by name and by depth
			name := fmt.Sprint("A.SECRET", i)
			low.MQSC("DEFINE QLOCAL(%s) MAXDEPTH(2)", name)
			low.Put(name, "x", "x")
		}
		low.Put("OPEN", "x")
		const manager, model = "OBJTYPE(QMGR)", "OBJTYPE(QUEUE) PROFILE(SYSTEM.DEFAULT.MODEL.QUEUE)"
		queue := func(name string) string { return "OBJTYPE(QUEUE) PROFILE(" + name + ")" }
		set := func(n *testnet.Node, object, change, authority string) {
			n.MQSC("SET AUTHREC %s PRINCIPAL('viewer') %s(%s)", object, change, authority)
		}
		top.MQSC("DEFINE QLOCAL(REPLIES)\nDEFINE CHANNEL(VIEWER) CHLTYPE(SVRCONN) MCAUSER('viewer')")
		set(top, manager, "AUTHADD", "CONNECT,INQ")
		set(top, queue("SYSTEM.ADMIN.COMMAND.QUEUE"), "AUTHADD", "PUT")
		set(top, queue("REPLIES"), "AUTHADD", "PUT")
		set(low, queue("OPEN"), "AUTHADD", "DSP")
		wantTexts(t, inquireAs(t, top, `{"wait":1}`), "code 2035", "!{")

		needs := []struct {
			at                         *testnet.Node
			object, authority, without string
		}{
			{top, manager, "DSP", "code 2035"},
			{top, model, "GET,DSP", "2035"},
			{top, queue("MID"), "PUT", "from TOP: user viewer may not put messages for MID"},
			{mid, manager, "CONNECT", "MID refuses user viewer"},
			{mid, manager, "DSP", "MID refuses user viewer"},
			{mid, model, "GET,DSP", "2035"},
			{mid, queue("LOW"), "PUT", "from MID: user viewer may not put messages for LOW"},
			{mid, queue("TOP"), "PUT", "from TOP: no answer"},
			{low, manager, "CONNECT", "LOW refuses user viewer"},
			{low, manager, "DSP", "LOW refuses user viewer"},
			{low, queue("MID"), "PUT", "from MID: no answer"},
		}
		for _, need := range needs {
			set(need.at, need.object, "AUTHADD", need.authority)
		}
		const request = `{"wait":1,"path":["MID","LOW"]}`
		for _, need := range needs {
			wantTexts(t, inquireAs(t, top, request), `"name":"LOW","partial":true`, `"OPEN","problem":"Full","cause":""`, "!SECRET", "!LOW.MID")
			set(need.at, need.object, "AUTHRMV", need.authority)
			wantTexts(t, inquireAs(t, top, request), need.without, `!"report"`)
			set(need.at, need.object, "AUTHADD", need.authority)
		}
		set(low, "OBJTYPE(CHANNEL) PROFILE(LOW.MID)", "AUTHADD", "DSP")
		wantTexts(t, inquireAs(t, top, request), "LOW.MID", `"backlog":-1`, "! more")
		wantTexts(t, inquireAs(t, top, `{"wait":1,"path":["MID","TOP"]}`), fmt.Sprintf("code %d", mqi.MQRCCF_PARM_VALUE_ERROR))
		wantTexts(t, top.Network().Text(0), "SECRET", "Full: 3 more", "!Dead letters")

		// An administrator gets no further than the channel's user.
		low.MQSC("ALTER CHANNEL(MID.LOW) CHLTYPE(RCVR) MCAUSER('viewer')")
		set(low, manager, "AUTHADD", "INQ,SETALL")
		set(low, manager, "AUTHRMV", "DSP")
		set(low, queue("MID"), "AUTHADD", "SETALL")
		set(low, queue("SYSTEM.INTER.QMGR.*"), "AUTHADD", "PUT,SETALL")
		low.Restart()
		top.WaitNetwork("LOW  UNKNOWN", "the MCAUSER of channel MID.LOW on LOW needs DSP")
		set(low, queue("MID"), "AUTHRMV", "PUT,SETALL")
		low.Restart()
		top.WaitNetwork("LOW  UNKNOWN", "MCAUSER")
		low.WaitLog("AMQ9599W", "give this channel's user DSP authority")
		low.WaitDepth("DLQ", 0)
	})
}

func TestViewOfFiftyQueueManagers(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		nodes := []*testnet.Node{start(t, "Q0")}
		for i := 1; i < 50; i++ {
			nodes = append(nodes, startChild(t, fmt.Sprint("Q", i), nodes[(i-1)/7]))
		}
		counter := regexp.MustCompile(`\sMSGS\((\d+)\)`)
		sent := func() (total int) {
			time.Sleep(5 * time.Second)
			for _, n := range nodes {
				for _, match := range counter.FindAllStringSubmatch(n.MQSC("DISPLAY CHSTATUS(%s.*) MSGS", n.Name), -1) {
					count, _ := strconv.Atoi(match[1])
					total += count
				}
			}
			return total
		}
		before, view, want := sent(), nodes[0].Network(), 0
		for _, m := range view.Managers[1:] {
			want += 2 + 2*m.Hops
		}
		if got := sent() - before; got != want || view.Count(netview.OK) != 50 {
			t.Errorf("%d messages instead of %d for:\n%s", got, want, view.Text(0))
		}
	})
}

// BenchmarkViewOfFifty asks a hierarchy of processes, in which each parent has seven children.
func BenchmarkViewOfFifty(b *testing.B) {
	o := testnet.Options{Process: true}
	nodes := []*testnet.Node{testnet.Start(b, "Q0", o)}
	for i := 1; i < 50; i++ {
		nodes = append(nodes, makeChild(testnet.Start(b, fmt.Sprint("Q", i), o), nodes[(i-1)/7]))
	}
	for b.Loop() {
		b.StopTimer()
		time.Sleep(time.Second) // the interval between views
		b.StartTimer()
		if view := nodes[0].Network(); len(view.Managers) != len(nodes) || view.Count(netview.Unknown) > 0 {
			b.Fatal(view.Text(0))
		}
	}
}
