package operations_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/xmitq"
	"github.com/qmgrd/qmgrd/mq"
)

const commandQueue = "SYSTEM.ADMIN.COMMAND.QUEUE"

// escapeCommand returns an MQSC command that is answered on the queue REPLIES of A.
func escapeCommand(t *testing.T, text string) *mq.Message {
	command := mqi.CFMsg{Type: mqi.MQCFT_COMMAND, Version: 1, Command: mqi.MQCMD_ESCAPE, MsgSeqNumber: 1, Control: mqi.MQCFC_LAST,
		Params: []mqi.CFParam{mqi.CFInt(mqi.MQIACF_ESCAPE_TYPE, mqi.MQET_MQSC), mqi.CFString(mqi.MQCACF_ESCAPE_TEXT, text)}}
	body, err := command.Append(nil, mqi.NativeCoding(1208))
	must(t, err)
	m := mq.NewMessage(body)
	m.Type, m.Format, m.CCSID, m.ReplyTo, m.ReplyToQMgr = mq.Request, mqi.MQFMT_ADMIN, 1208, "REPLIES", "A"
	return m
}

// defaultPartners connects A and B with default receivers. A's clients put with an administrator's name.
func defaultPartners(t *testing.T) (a, b *testnet.Node) {
	a, b = start(t, "A"), start(t, "B")
	connectBoth(a, b)
	a.MQSC("DEFINE QLOCAL(REPLIES)")
	return a, b
}

func putRemote(a *testnet.Node, queue, manager string, m *mq.Message) {
	a.MQSC("DEFINE QREMOTE(TARGET) RNAME(%s) RQMNAME(%s) XMITQ(B) REPLACE", queue, manager)
	a.PutMessage("TARGET", m)
}

// nextReply returns all responses to a command.
func nextReply(t *testing.T, a *testnet.Node) (text string) {
	for {
		m := a.Get("REPLIES")
		response, _, err := mqi.ParseCF(m.Body, mqi.Coding{Encoding: m.Encoding, CCSID: m.CCSID})
		must(t, err)
		text += string(m.Body)
		if response.Control == mqi.MQCFC_LAST {
			return text
		}
	}
}

// retryDeadLetters includes those that were refused with 2035.
func retryDeadLetters(t *testing.T, n *testnet.Node) {
	administer(t, n, "/qmgrd/messages/retry?queue=DLQ&refused=yes", `{"all":true}`)
}

func administer(t *testing.T, n *testnet.Node, path, body string) {
	request, err := http.NewRequest(http.MethodPost, "http://qm"+path, strings.NewReader(body))
	must(t, err)
	request.Header.Set("ibm-mq-rest-csrf-token", "x")
	response, err := n.HTTP().Do(request)
	must(t, err)
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	must(t, err)
}

func TestPartnerWithoutIdentityCannotAdminister(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := defaultPartners(t)
		c := start(t, "C")
		connectBoth(b, c)
		b.MQSC("DEFINE QALIAS(ALIAS) TARGET(%s)\nDEFINE QLOCAL(PARKED)\nDEFINE QLOCAL(MOVED)", commandQueue)
		c.MQSC("ALTER CHANNEL(B.C) CHLTYPE(RCVR) MCAUSER('mqm')\nDEFINE QREMOTE(A) RQMNAME(A) XMITQ(B)")
		const change = "ALTER QMGR DESCR(CHANGED)"
		for name, send := range map[string]func(*mq.Message){
			"directly":       func(m *mq.Message) { putRemote(a, commandQueue, "B", m) },
			"by an alias":    func(m *mq.Message) { putRemote(a, "ALIAS", "B", m) },
			"through B to C": func(m *mq.Message) { putRemote(a, commandQueue, "C", m) },
			"with properties": func(m *mq.Message) {
				must(t, m.Properties.Set("color", "red"))
				putRemote(a, commandQueue, "B", m)
			},
			"with its own MQXQH": func(m *mq.Message) {
				md := mqi.DefaultMD()
				md.MsgType, md.Format, md.CodedCharSetID, md.UserIdentifier = m.Type, m.Format, m.CCSID, "mqm"
				md.ReplyToQ, md.ReplyToQMgr, md.Priority, md.Persistence = "REPLIES", "A", 0, mqi.MQPER_NOT_PERSISTENT
				outer, header := xmitq.Wrap(&md, nil, commandQueue, "C", 1208)
				m.Format, m.Body = outer.Format, append(header, m.Body...)
				putRemote(a, "C", "B", m)
			},
			"as a retried dead letter": func(m *mq.Message) {
				putRemote(a, "LATER", "B", m)
				b.WaitDepth("DLQ", 1)
				b.MQSC("DEFINE QALIAS(LATER) TARGET(%s)", commandQueue)
				retryDeadLetters(t, b)
				b.MQSC("DELETE QALIAS(LATER)")
			},
			"moved by MOVE QLOCAL and qmgrd messages move": func(m *mq.Message) {
				putRemote(a, "PARKED", "B", m)
				b.WaitDepth("PARKED", 1)
				b.MQSC("MOVE QLOCAL(PARKED) TOQLOCAL(MOVED)")
				administer(t, b, "/qmgrd/messages/move?queue=MOVED", `{"all":true,"to":"ALIAS"}`)
			},
		} {
			t.Log(name)
			send(escapeCommand(t, "DISPLAY QMGR QMNAME"))
			wantTexts(t, nextReply(t, a), "AMQ8408I")
			send(escapeCommand(t, change))
			wantTexts(t, nextReply(t, a), "AMQ8135E", `"A.B"`, "MCAUSER")
		}
		for _, n := range []*testnet.Node{b, c} {
			n.WaitLog("AMQ9796W", "ALTER QMGR is refused", "CHLAUTH")
			wantTexts(t, n.MQSC("DISPLAY QMGR DESCR"), "!CHANGED")
		}
		b.WaitLog("AMQ9799W", "has no MCAUSER")
	})
}

func TestChosenUserRestoresRemoteAdministration(t *testing.T) {
	for name, choose := range map[string]string{
		"MCAUSER": "ALTER CHANNEL(A.B) CHLTYPE(RCVR) MCAUSER('mqm')",
		"CHLAUTH": "SET CHLAUTH(A.B) TYPE(QMGRMAP) QMNAME(A) USERSRC(MAP) MCAUSER('mqm')",
	} {
		t.Run(name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				a, b := defaultPartners(t)
				b.MQSC("%s", choose)
				putRemote(a, commandQueue, "B", escapeCommand(t, "ALTER QMGR DESCR(CHANGED)"))
				wantTexts(t, nextReply(t, a), "AMQ8005I")
				putRemote(a, "SYSTEM.DEFAULT.INITIATION.QUEUE", "B", mq.NewText("x"))
				b.WaitDepth("SYSTEM.DEFAULT.INITIATION.QUEUE", 1)
			})
		})
	}
}

func TestPartnerWithoutIdentityCannotReachAnInitiationQueue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := defaultPartners(t)
		b.MQSC("DEFINE QLOCAL(START)\nDEFINE QLOCAL(WORK) INITQ(START)\nDEFINE QALIAS(ALIAS) TARGET(START)")
		for _, queue := range []string{"START", "ALIAS", "SYSTEM.DEFAULT.INITIATION.QUEUE"} {
			putRemote(a, queue, "B", mq.NewText("x"))
		}
		b.WaitDepth("DLQ", 3)
		b.WaitLog("AMQ9796W", "initiation queue START", "MCAUSER")

		// A report has the format and data of its message.
		m := mq.NewText("TM  ")
		m.Format, m.Report, m.ReplyTo, m.ReplyToQMgr = mqi.MQFMT_TRIGGER, mqi.MQRO_COA_WITH_FULL_DATA, "START", "B"
		putRemote(a, "WORK", "B", m)
		b.WaitDepth("WORK", 1)
		b.WaitDepth("DLQ", 4)
		retryDeadLetters(t, b)
		if dead, started := b.Depth("DLQ"), b.Depth("START"); dead != 4 || started != 0 {
			t.Errorf("after a retry, %d dead letters are left and %d are on the initiation queue", dead, started)
		}

		b.MQSC("ALTER QLOCAL(WORK) INITQ(' ')")
		putRemote(a, "START", "B", mq.NewText("x"))
		b.WaitDepth("START", 1)
	})
}

func TestReportCannotCarryATriggerMessageToAnInitiationQueue(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		b := start(t, "B")
		b.MQSC("DEFINE QLOCAL(START)\nDEFINE QLOCAL(WORK) INITQ(START)")
		m := mq.NewText("TM  ") // without a mark, as from a channel whose user may put to WORK
		m.Format, m.Report, m.ReplyTo = mqi.MQFMT_TRIGGER, mqi.MQRO_COA_WITH_FULL_DATA, "START"
		b.PutMessage("WORK", m)
		b.WaitDepth("DLQ", 1)
		b.WaitLog("AMQ9796W", "data of a report")
		retryDeadLetters(t, b)
		if dead, started := b.Depth("DLQ"), b.Depth("START"); dead != 1 || started != 0 {
			t.Errorf("after a retry, %d dead letters are left and %d are on the initiation queue", dead, started)
		}
	})
}

func TestSubscriptionKeepsThePartnersMark(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		a, b := defaultPartners(t)
		b.MQSC("DEFINE TOPIC(T) TOPICSTR('t')\nDEFINE QALIAS(ALIAS) TARGTYPE(TOPIC) TARGET(T)\nDEFINE QLOCAL(START)\n" +
			"DEFINE QLOCAL(WORK) INITQ(START)\nDEFINE SUB(S) TOPICSTR('t') DEST(START)")
		m := mq.NewText("TM  ")
		m.Format = mqi.MQFMT_TRIGGER
		putRemote(a, "ALIAS", "B", m)
		b.WaitLog("AMQ9796W", "initiation queue START")
		if started := b.Depth("START"); started != 0 {
			t.Errorf("%d messages are on the initiation queue", started)
		}
	})
}

func TestPublicationFromAHierarchyKeepsThePartnersMark(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		top, _, low := threeLevels(t)
		low.MQSC("ALTER CHANNEL(MID.LOW) CHLTYPE(RCVR) MCAUSER('mqm')")
		low.Restart()
		top.Put("NEWS", "ordinary")
		if m := low.Get("IN"); m.ApplIdentity != "" {
			t.Errorf("an ordinary publication has ApplIdentityData %q", m.ApplIdentity)
		}
		low.MQSC("DEFINE QLOCAL(WORK) INITQ(IN)")
		m := mq.NewText("TM  ")
		m.Format = mqi.MQFMT_TRIGGER
		top.PutMessage("NEWS", m)
		low.WaitLog("AMQ9796W", "initiation queue IN", "TOP.MID")
		if started := low.Depth("IN"); started != 0 {
			t.Errorf("%d messages are on the initiation queue", started)
		}
	})
}
