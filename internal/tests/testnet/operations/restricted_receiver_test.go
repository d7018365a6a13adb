package operations_test

import (
	"net/http"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/network/inquiry"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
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
