package operations_test

import (
	"net/http"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/network/inquiry"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/xmitq"
	"github.com/qmgrd/qmgrd/mq"
)

// restrict gives receivers a user who may display, take part in a hierarchy and leave dead letters.
func restrict(n *testnet.Node, channels ...string) {
	for _, name := range channels {
		n.MQSC("ALTER CHANNEL(%s) CHLTYPE(RCVR) MCAUSER('partner')", name)
	}
	n.MQSC(`SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('partner') AUTHADD(CONNECT,SETALL,DSP)
SET AUTHREC OBJTYPE(QUEUE) PROFILE('SYSTEM.INTER.QMGR.*') PRINCIPAL('partner') AUTHADD(PUT,SETALL)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(DLQ) PRINCIPAL('partner') AUTHADD(PUT,SETALL)`)
	n.Restart()
}

func TestLookingThroughRestrictedReceivers(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		top, mid, low := threeLevels(t)
		top.MQSC("DEFINE QREMOTE(ORDERS) RNAME(ORDERS) RQMNAME(MID)")
		mid.MQSC("DEFINE QREMOTE(ORDERS) RNAME(IN) RQMNAME(LOW)")
		mid.MQSC("SET AUTHREC OBJTYPE(QUEUE) PROFILE(ORDERS) PRINCIPAL('partner') AUTHADD(PUT,SETALL)")
		restrict(top, "MID.TOP")
		restrict(mid, "TOP.MID", "LOW.MID")
		restrict(low, "MID.LOW")
		top.WaitNetwork("MID  OK", "LOW  OK")
		follow := func(query string) string { return string(top.Request(http.MethodPost, "/qmgrd/route?"+query)) }
		wantTexts(t, follow("topic=news"), `"subscription":"NEWS"`, `"qmgr":"LOW","queue":"IN"`, "!error")
		wantTexts(t, follow("queue=ORDERS"), `"qmgr":"LOW"`, "2035") // as for a real message
		low.MQSC("SET AUTHREC OBJTYPE(QUEUE) PROFILE(IN) PRINCIPAL('partner') AUTHADD(PUT,SETALL)")
		wantTexts(t, follow("queue=ORDERS"), `"qmgr":"LOW"`, `"queue":"IN"`, "!error")
	})
}

func TestPartnerThatMayLookChangesNothing(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := defaultPartners(t)
		b.MQSC("DEFINE QLOCAL(PAYMENTS)")
		restrict(b, "A.B")
		replyTo := func(m *mq.Message, queue string) *mq.Message {
			m.ReplyTo, m.ReplyToQMgr = queue, "B"
			return m
		}
		command := mqi.CFMsg{Type: mqi.MQCFT_COMMAND, Version: 3, Command: inquiry.Command, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST,
			Params: []mqi.CFParam{mqi.CFBytes(inquiry.Command, []byte(`{"wait":1}`))}}
		body, err := command.Append(nil, mqi.NativeCoding(1208))
		must(t, err)
		asks := escapeCommand(t, "")
		asks.Body = body
		trace := mq.NewMessage(route.Trace{}.With(route.Hop{QMgr: "A", Forwarded: true}).Encode())
		trace.Format = route.Format
		report := mq.NewMessage(trace.Body)
		report.Type = mq.Reply

		const change = "ALTER QMGR DESCR(CHANGED)"
		putRemote(a, commandQueue, "B", replyTo(trace, "PAYMENTS"))
		putRemote(a, commandQueue, "B", replyTo(asks, "PAYMENTS"))
		putRemote(a, "PAYMENTS", "B", report)
		putRemote(a, commandQueue, "B", replyTo(escapeCommand(t, change), "AMQ.MQSC.X"))
		b.WaitDepth("DLQ", 3)
		if n := b.Depth("PAYMENTS"); n != 0 {
			t.Errorf("%d messages have reached PAYMENTS", n)
		}

		b.MQSC("CLEAR QLOCAL(DLQ)")
		putRemote(a, commandQueue, "B", escapeCommand(t, change))
		planted := escapeCommand(t, change)
		header, err := (&mqi.DLH{Reason: mqi.MQRC_Q_FULL, DestQName: commandQueue, DestQMgrName: "B",
			Encoding: mqi.NativeCoding(1208).Encoding, CodedCharSetID: 1208, Format: planted.Format}).Append(nil, mqi.NativeCoding(1208))
		must(t, err)
		planted.Format, planted.Body = mqi.MQFMT_DEAD_LETTER_HEADER, append(header, planted.Body...)
		putRemote(a, "DLQ", "B", planted)
		b.WaitDepth("DLQ", 2)
		retryDeadLetters(t, b)
		wantTexts(t, nextReply(t, a), "AMQ8135E")
		wantTexts(t, nextReply(t, a), "AMQ8135E")
		wantTexts(t, b.MQSC("DISPLAY QMGR DESCR"), "!CHANGED")
	})
}

// A partner that fills its own queue chooses both the data and the reply queue of a dead letter.
func TestDeadLetterThatIsReturnedToItsSenderIsNoCommand(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := defaultPartners(t)
		b.MQSC("DEFINE QLOCAL(ORDERS) MAXDEPTH(0)\nALTER CHANNEL(A.B) CHLTYPE(RCVR) MRRTY(0)\n" +
			"SET AUTHREC OBJTYPE(QUEUE) PROFILE(ORDERS) PRINCIPAL('partner') AUTHADD(PUT,SETALL)")
		restrict(b, "A.B")
		command := escapeCommand(t, "ALTER QMGR DESCR(CHANGED)")
		command.Type, command.ReplyTo, command.ReplyToQMgr = mq.Datagram, commandQueue, "B"
		order := mq.NewText("order")
		order.ReplyTo, order.ReplyToQMgr = "REPLIES", "A"
		putRemote(a, "ORDERS", "B", command)
		putRemote(a, "ORDERS", "B", order)
		b.WaitDepth("DLQ", 2)
		administer(t, b, "/qmgrd/deadletters", "WAIT(NO)\nACTION(FWD) FWDQ(&REPLYQ) FWDQM(&REPLYQM) HEADER(NO)\n")
		if m := a.Get("REPLIES"); string(m.Body) != "order" || m.ApplIdentity != "" {
			t.Errorf("the order has come back as %+v", m)
		}
		b.WaitLog("AMQ9796W", "ALTER QMGR is refused")
		wantTexts(t, b.MQSC("DISPLAY QMGR DESCR"), "!CHANGED")
	})
}

// Not every reader of a transmission queue checks the format.
func TestMalformedTraceLeavesAMarkedDeadLetter(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := defaultPartners(t)
		send := func() {
			md, m := mqi.DefaultMD(), escapeCommand(t, "ALTER QMGR DESCR(CHANGED)")
			md.Format, md.UserIdentifier = m.Format, "mqm"
			_, header := xmitq.Wrap(&md, nil, commandQueue, "C", 1208)
			m.Format, m.Body = route.Format, append(header, m.Body...)
			putRemote(a, "SYSTEM.CLUSTER.TRANSMIT.QUEUE", "B", m)
			wantTexts(t, string(b.Get("DLQ").Body), "NOMCAUSER:A.B")
		}
		send()
		restrict(b, "A.B")
		send()
	})
}

func TestFlowDoesNotReplyToAnInitiationQueue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := defaultPartners(t)
		b.MQSC("SET AUTHREC OBJTYPE(QUEUE) PROFILE(ORDERS) PRINCIPAL('partner') AUTHADD(PUT,SETALL)")
		restrict(b, "A.B")
		b.MQSC(`DEFINE QLOCAL(START)
DEFINE QLOCAL(WORK) INITQ(START)
DEFINE QALIAS(ALIAS) TARGET(START)
DEFINE QLOCAL(REFUSED)
DEFINE QLOCAL(ORDERS) BOQNAME(REFUSED) BOTHRESH(1)
DEFINE FLOW(F)
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(ORDERS)
DEFINE FNODE(OUT) FLOW(F) NTYPE(MQREPLY)
DEFINE FWIRE(F) FROM(IN) TO(OUT)
START FLOW(F)`)
		for _, to := range [][2]string{{"START", "B"}, {"ALIAS", "B"}, {"REPLIES", "A"}} {
			m := mq.NewText("TM  ")
			m.Format, m.ReplyTo, m.ReplyToQMgr = mqi.MQFMT_TRIGGER, to[0], to[1]
			putRemote(a, "ORDERS", "B", m)
		}
		a.WaitDepth("REPLIES", 1)
		if started := b.Depth("START"); started != 0 {
			t.Fatalf("%d messages are on the initiation queue; the first has the format %s", started, b.Get("START").Format)
		}
		b.WaitDepth("REFUSED", 2)
	})
}
