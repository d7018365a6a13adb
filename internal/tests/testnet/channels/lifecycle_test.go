package channels_test

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestStartDeliversBacklogInBatches(t *testing.T) {
	p := newPair(t, "MONCHL(HIGH) BATCHSZ(50)")
	p.a.MQSC("ALTER QLOCAL(B) NOTRIGGER")
	p.a.Put("R", numbered(120)...)
	refused(t, p.a, chstatus, "AMQ8420I")
	p.start()
	p.delivered(numbered(120)...)
	p.a.WaitFor(chstatus, "MSGS(120)", "BATCHES(3)", "LSTSEQNO(120)", "RQMNAME(B)", "XMITQ(B)", "SUBSTATE(MQGET)", "XBATCHSZ(40,40)")
	// Three frames open the channel; after that the receiver sends one per batch.
	p.b.WaitFor(chstatus, "MSGS(120)", "BATCHES(3)", "LSTSEQNO(120)", "RQMNAME(A)", "BUFSSENT(6)")
	for _, verb := range []string{"START", "PING", "DELETE"} {
		refused(t, p.a, verb+" CHANNEL(A.B)", "AMQ9514")
	}
}

func TestTriggerStartsChannel(t *testing.T) {
	t.Parallel()
	for _, attrs := range []string{"TRIGDATA(A.B)", "TRIGDATA(' ')", "TRIGDATA(' ') PROCESS(P)", "TRIGTYPE(EVERY)", "TRIGTYPE(DEPTH)"} {
		t.Run(attrs, func(t *testing.T) {
			p := newPair(t, "")
			p.a.MQSC("DEFINE PROCESS(P) USERDATA(A.B)\nALTER QLOCAL(B) %s", attrs)
			p.transfer("first")
			p.a.MQSC("STOP CHANNEL(A.B) STATUS(INACTIVE)")
			p.transfer("second")
		})
	}
}

func TestMessagesWaitingForADefinitionAreSent(t *testing.T) {
	p := newPair(t, "")
	p.a.MQSC("DELETE CHANNEL(A.B)")
	p.a.Put("R", "early")
	p.a.WaitLog("AMQ9519")
	p.a.MQSC("DEFINE CHANNEL(A.B) CHLTYPE(SDR) XMITQ(B) CONNAME('%s')", p.b.ConnName())
	p.delivered("early")
}

func TestManualInitiator(t *testing.T) {
	p := newPair(t, "")
	p.a.MQSC("ALTER QMGR SCHINIT(MANUAL)")
	p.a.Restart()
	p.a.Put("R", "waits")
	p.a.Put("SYSTEM.CHANNEL.INITQ", "not a trigger message")
	p.a.WaitFor("DISPLAY QMSTATUS CHINIT", "CHINIT(STOPPED)")
	p.a.MQSC("START CHINIT")
	p.delivered("waits")
	deadLetter(t, p.a, mqi.MQFB_TM_ERROR)
}

func TestInitiatorDiscardsNoPersistentMessage(t *testing.T) {
	t.Parallel()
	n := testnet.Start(t, "A", testnet.Options{})
	n.MQSC("ALTER QMGR DEADQ(' ')\nALTER QLOCAL(SYSTEM.DEAD.LETTER.QUEUE) MAXDEPTH(1)")
	n.Put("SYSTEM.CHANNEL.INITQ", "set aside", "kept")
	n.WaitFor("DISPLAY QMSTATUS CHINIT", "CHINIT(STOPPED)")
	n.WaitDepth("SYSTEM.DEAD.LETTER.QUEUE", 1)
	holds(t, n, "SYSTEM.CHANNEL.INITQ", "kept")
}

func TestIdleChannelDisconnectsAndRestarts(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "DISCINT(1)")
		p.transfer("one")
		p.a.WaitLog("AMQ9545")
		p.a.WaitFor(chstatus, "AMQ8420I")
		p.b.WaitFor("DISPLAY CHSTATUS(A.B) SAVED ALL", "SAVED", "STATUS(INACTIVE)", "LSTSEQNO(1)")
		p.transfer("two")
	})
}

func TestEndsNegotiate(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "BATCHSZ(50) HBINT(5) COMPMSG(ZLIBFAST)")
		p.alterReceiver("BATCHSZ(10) HBINT(30) NPMSPEED(NORMAL)")
		p.start()
		for _, n := range []*testnet.Node{p.a, p.b} {
			n.WaitFor(chstatus, "BATCHSZ(10)", "HBINT(30)", "NPMSPEED(NORMAL)", "COMPMSG(NONE,NONE)")
		}
	})
}

func TestSenderRetriesUntilPartnerStarts(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "SHORTTMR(0)")
		p.alterSender("CONNAME('%s')", p.b.ConnName())
		p.b.Stop()
		p.a.MQSC("ALTER QLOCAL(B) NOTRIGGER\nSTART CHANNEL(A.B)")
		p.a.Put("R", "late")
		p.a.WaitLog("AMQ9202", "A.B", p.b.ConnName(), "refused", "listener")
		p.a.WaitLog("AMQ9999E", "A.B", "ended abnormally")
		p.a.Restart()
		p.a.WaitFor(chstatus, "STATUS(RETRYING)", "BYTSSENT(0)", "XQTIME(0,0)", "NETTIME(0,0)")
		p.b.Start()
		p.delivered("late")
	})
}

func TestExhaustedRetriesStopChannel(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "SHORTRTY(2) SHORTTMR(0) LONGRTY(0)")
		p.b.Stop()
		p.a.MQSC("START CHANNEL(A.B)")
		p.a.WaitFor(chstatus, "STATUS(STOPPED)")
		p.a.WaitFor("DISPLAY QLOCAL(B)", "GET(DISABLED)", "NOTRIGGER")
		p.a.MQSC("DELETE CHANNEL(A.B)")
		p.a.WaitFor("DISPLAY QLOCAL(B)", "GET(ENABLED)", " TRIGGER")
	})
}

func TestStoppedChannelStaysStoppedOverRestart(t *testing.T) {
	p := newPair(t, "")
	p.start()
	p.a.MQSC("STOP CHANNEL(A.B)")
	p.a.Put("R", "held")
	p.a.Restart()
	p.a.WaitFor(chstatus, "STATUS(STOPPED)")
	refused(t, p.a, "STOP CHANNEL(A.B)", "AMQ9533")
	holds(t, p.b, "Q")
	p.start()
	p.delivered("held")
	p.a.WaitFor("DISPLAY QLOCAL(B)", "GET(ENABLED)", " TRIGGER")
}

func TestQuiesceFinishesTheBatch(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "BATCHINT(999999) BATCHHB(1)")
		p.a.Put("R", "one", "two")
		p.b.WaitFor(chstatus, "CURMSGS(2)")
		holds(t, p.b, "Q")
		p.a.MQSC("STOP CHANNEL(A.B)")
		p.delivered("one", "two")
	})
}

func TestStoppingTheReceiverMakesTheSenderRetry(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "SHORTTMR(0)")
		p.start()
		refused(t, p.b, "STOP CHANNEL(A.B) QMNAME(OTHER)", "AMQ9533")
		p.b.MQSC("STOP CHANNEL(A.B)")
		p.a.WaitFor(chstatus, "STATUS(RETRYING)")
		p.b.MQSC("START CHANNEL(A.B)")
		p.transfer("again")
	})
}

func TestRefusalsNameTheirCause(t *testing.T) {
	p := newPair(t, "")
	p.a.MQSC("PING CHANNEL(A.B) DATALEN(32768)")
	for _, c := range []struct{ change, id string }{
		{"ALTER CHANNEL(A.B) CHLTYPE(RCVR) SEQWRAP(100)", "AMQ9505"},
		{"ALTER CHANNEL(A.B) CHLTYPE(RCVR) SEQWRAP(999999999)\nSTOP CHANNEL(A.B)", "AMQ9558"},
		{"DELETE CHANNEL(A.B)", "AMQ9520"},
		{"DEFINE CHANNEL(A.B) CHLTYPE(SVRCONN)", "AMQ9547"},
	} {
		p.b.MQSC("%s", c.change)
		refused(t, p.a, "PING CHANNEL(A.B)", c.id)
		p.a.MQSC("START CHANNEL(A.B)")
		p.a.WaitLog(c.id)
		p.stop()
	}
	p.a.WaitLog("AMQ9520", "no channel of that name")
}

func TestUnusableTransmissionQueueIsLogged(t *testing.T) {
	p := newPair(t, "")
	p.a.MQSC("DEFINE QLOCAL(SHUT) USAGE(XMITQ) GET(DISABLED)")
	for queue, id := range map[string]string{"MISSING": "AMQ9509", "DLQ": "AMQ9531", "SHUT": "AMQ9549"} {
		p.alterSender("XMITQ(%s)\nSTART CHANNEL(A.B)", queue)
		p.a.WaitLog(id, queue)
	}
}

func TestChannelWithExitDoesNotStart(t *testing.T) {
	p := newPair(t, "SCYEXIT('check(Entry)')")
	refused(t, p.a, "START CHANNEL(A.B)", "SCYEXIT(check(Entry))")
	p.alterSender("SCYEXIT(' ')")
	p.alterReceiver("MSGEXIT('audit')")
	refused(t, p.a, "PING CHANNEL(A.B)", "MSGEXIT(audit)")
	p.b.WaitLog("AMQ9535")
}

func TestSecondAddressIsTriedAtOnce(t *testing.T) {
	p := newPair(t, "SHORTRTY(0) LONGRTY(0)")
	local := testnet.ConnName(testnet.FreeAddr(t))
	p.alterSender("CONNAME('%s, %s') LOCLADDR('%s')", testnet.ConnName(testnet.FreeAddr(t)), p.b.ConnName(), local)
	p.start()
	p.a.WaitFor(chstatus, p.b.ConnName(), local)
}

// The first address accepts the connection and says nothing, as a process that hangs does.
func TestSilentAddressIsNotWaitedOut(t *testing.T) {
	testtier.Long(t)
	p := newPair(t, "SHORTRTY(0) LONGRTY(0)")
	silent, err := net.Listen("tcp", testnet.FreeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	p.alterSender("CONNAME('%s, %s')", testnet.ConnName(silent.Addr().String()), p.b.ConnName())
	p.a.MQSC("START CHANNEL(A.B)")
	first, err := silent.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	// The link's own limit for a silent partner is longer than this.
	first.SetDeadline(time.Now().Add(25 * time.Second))
	if _, err := io.ReadAll(first); err != nil {
		t.Errorf("the first attempt was not given up: %v", err)
	}
	p.a.WaitFor(chstatus, "STATUS(RUNNING)", p.b.ConnName())
}

func TestLocalPortCanBeUsedAgainAtOnce(t *testing.T) {
	p := newPair(t, "SHORTRTY(0) LONGRTY(0)")
	local := testnet.ConnName(testnet.FreeAddr(t))
	p.alterSender("LOCLADDR('%s')", local)
	for _, partner := range []string{p.b.ConnName(), p.link.ConnName()} {
		p.alterSender("CONNAME('%s')", partner)
		p.start()
		p.a.WaitFor(chstatus, partner, local)
		p.a.MQSC("STOP CHANNEL(A.B) MODE(FORCE)")
		p.a.WaitFor(chstatus, "STATUS(STOPPED)")
	}
}

func TestRequesterStartsItsPartner(t *testing.T) {
	t.Parallel()
	for _, partner := range []string{"SVR", "SDR"} {
		t.Run(partner, func(t *testing.T) {
			p := newPair(t, "")
			p.a.MQSC("ALTER QLOCAL(B) NOTRIGGER\nDEFINE CHANNEL(PULL) CHLTYPE(%s) XMITQ(B) CONNAME('%s')", partner, p.link.ConnName())
			p.b.MQSC("DEFINE CHANNEL(PULL) CHLTYPE(RQSTR) CONNAME('%s')\nSTART CHANNEL(PULL)", p.a.ConnName())
			p.transfer("one", "two")
			if calledBack := p.link.Bytes() > 0; calledBack != (partner == "SDR") {
				t.Errorf("called back: %t", calledBack)
			}
		})
	}
}

func TestNewCallAdoptsDeadInstance(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, adopt := range []string{"ALL", "NO"} {
		p := newPairWith(t, testnet.Options{INI: "Channels:\n AdoptNewMCA=" + adopt + "\n"}, "")
		p.start()
		p.link.Mute(true, true)
		p.stop()
		p.b.WaitFor(chstatus, "STATUS(RUNNING)")
		p.alterSender("CONNAME('%s')\nSTART CHANNEL(A.B)", p.b.ConnName())
		if adopt == "NO" {
			p.a.WaitLog("AMQ9514")
			p.link.Cut()
		} else {
			p.transfer("adopted")
		}
	}
}

func TestUnknownAdoptionValueDoesNotPreventAStart(t *testing.T) {
	t.Parallel()
	testnet.Start(t, "A", testnet.Options{INI: "Channels:\n AdoptNewMCA=YES\n"}).WaitLog("AdoptNewMCA", "YES", "is ignored")
}

func TestBothEndsNoticeSilence(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "HBINT(1)")
		p.alterReceiver("HBINT(1)")
		p.start()
		idle := p.link.Bytes()
		testnet.Eventually(t, "a heartbeat", func() bool { return p.link.Bytes() > idle })
		p.link.Mute(true, true)
		p.a.WaitLog("AMQ9259")
		p.b.WaitLog("AMQ9259")
		p.link.Cut()
	})
}

func TestQuiesceNamesTheChannelThatItWaitsFor(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	p := newPairWith(t, testnet.Options{Process: true}, "")
	p.enterDoubt(true, "unconfirmed")
	request, err := http.NewRequest(http.MethodPost, "http://qmgrd/qmgrd/stop?mode=quiesce", nil)
	must(t, err)
	request.Header.Set("ibm-mq-rest-csrf-token", "test")
	reply, err := p.a.HTTP().Do(request)
	must(t, err)
	must(t, reply.Body.Close())
	defer p.a.Kill()
	p.a.WaitLog("AMQ8156W", "waiting for channels to end their batches: A.B", "second signal")
	if strings.Contains(p.a.Log(), "amqpcsea") {
		t.Error("the log blames the command server")
	}
}
