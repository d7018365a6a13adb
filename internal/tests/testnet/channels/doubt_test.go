package channels_test

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestReconnectionResolvesDoubt(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "SHORTTMR(0)")
		for outcome, committed := range map[string]bool{"backed out in-doubt": false, "committed in-doubt": true} {
			p.enterDoubt(committed, "one", "two")
			p.reconnect()
			p.delivered("one", "two")
			p.a.WaitLog(outcome)
		}
	})
}

func TestOperatorResolvesDoubtAfterRestart(t *testing.T) {
	t.Parallel()
	for action, committed := range map[string]bool{"BACKOUT": false, "COMMIT": true} {
		t.Run(action, func(t *testing.T) {
			p := newPair(t, "")
			resolve := "RESOLVE CHANNEL(A.B) ACTION(" + action + ")"
			p.enterDoubt(committed, "one", "two")
			refused(t, p.a, resolve, "AMQ9514")
			p.link.Cut()
			p.stop()
			p.a.Put("R", "three")
			p.a.Restart()
			p.a.WaitFor("DISPLAY CHSTATUS(A.B) SAVED ALL", "INDOUBT(YES)", "CURMSGS(2)", "CURSEQNO(2)", "LSTSEQNO(0)")
			p.a.WaitTop("channel A.B Batch in doubt B has not confirmed it")
			refused(t, p.a, "DELETE CHANNEL(A.B)", "AMQ9507")
			refused(t, p.a, "CLEAR QLOCAL(B)", "AMQ81")
			if out := p.a.TerminalMQSC(resolve); strings.Contains(out, "Removed 2 messages.") != committed {
				t.Error(out)
			}
			refused(t, p.a, resolve, "not in doubt")
			if log := p.a.Changes("A.B"); (log[len(log)-1].Messages == 2) != committed {
				t.Errorf("the change log has %+v", log)
			}
			p.link.Heal()
			p.start()
			p.delivered("one", "two", "three")
		})
	}
}

func TestDoubtIsNotResolvedWithAnotherPartner(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "SHORTTMR(0)")
		c := testnet.Start(t, "C", testnet.Options{})
		c.MQSC("DEFINE CHANNEL(A.B) CHLTYPE(RCVR)")
		p.enterDoubt(false, "one")
		p.a.Put("R", "two")
		p.alterSender("CONNAME('%s')", c.ConnName())
		p.link.Cut()
		p.a.WaitLog("AMQ9507")
		holds(t, c, "DLQ")
		p.alterSender("CONNAME('%s')", p.b.ConnName())
		p.delivered("one", "two")
	})
}

func TestDeadLetterInDoubtIsKeptOnce(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "MAXMSGL(2000) SHORTTMR(0)")
		p.start()
		p.link.Mute(true, true)
		p.a.Put("R", "one", strings.Repeat("x", 5000))
		p.a.WaitFor(chstatus, "INDOUBT(YES)")
		p.link.Cut()
		p.a.Restart()
		holds(t, p.a, "DLQ")
		p.link.Heal()
		p.delivered("one")
		p.a.Restart()
		p.a.WaitDepth("DLQ", 1)
	})
}

func TestResetAfterPartnerIsRecreated(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "SHORTTMR(0)")
		p.transfer(numbered(7)...)
		p.b.Stop()
		p.b = testnet.Start(t, "B", testnet.Options{})
		p.b.MQSC("DEFINE CHANNEL(A.B) CHLTYPE(RCVR)\nDEFINE QLOCAL(Q)")
		p.alterSender("CONNAME('%s')", p.b.ConnName())
		p.a.Put("R", "eighth")
		p.a.WaitLog("AMQ9526", "8 was sent where 1")
		p.b.WaitLog("AMQ9526", "8 was sent where 1")
		p.stop()
		p.a.MQSC("RESET CHANNEL(A.B)")
		p.a.WaitFor("DISPLAY CHANNEL(A.B)", "RESETSEQ(1)")
		p.start()
		p.delivered("eighth")
		p.b.WaitFor(chstatus, "LSTSEQNO(1)")
		p.a.WaitFor("DISPLAY CHANNEL(A.B)", "RESETSEQ(NO)")

		p.stop()
		p.b.MQSC("RESET CHANNEL(A.B) SEQNUM(40)")
		p.a.MQSC("START CHANNEL(A.B)")
		p.a.WaitLog("2 was sent where 40")
		p.b.MQSC("RESET CHANNEL(A.B) SEQNUM(2)")
		p.transfer("ninth")
	})
}

func TestResetOfTheSenderOverrulesTheReceivers(t *testing.T) {
	p := newPair(t, "")
	p.b.MQSC("RESET CHANNEL(A.B) SEQNUM(40)")
	p.a.MQSC("RESET CHANNEL(A.B)")
	p.transfer("one")
	p.stop()
	p.start()
	p.transfer("two")
}

func TestSequenceNumbersWrap(t *testing.T) {
	p := newPair(t, "SEQWRAP(100)")
	p.alterReceiver("SEQWRAP(100)")
	p.transfer(numbered(250)...)
	p.b.WaitFor(chstatus, "LSTSEQNO(50)")
	refused(t, p.a, "RESET CHANNEL(A.B) SEQNUM(101)", "SEQWRAP")
}

func TestFirstBatchStaysInDoubtIfTheReceiverWasDeleted(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "SHORTTMR(0)")
		p.enterDoubt(true, "one")
		p.link.Cut()
		p.a.Restart()
		p.b.WaitFor("DELETE CHANNEL(A.B)", "AMQ8015")
		p.b.MQSC("DEFINE CHANNEL(A.B) CHLTYPE(RCVR)")
		p.link.Heal()
		p.a.WaitLog("AMQ9507", "CURSEQNO is 1", "LSTSEQNO is 0", "RESOLVE CHANNEL")
		p.stop()
		p.a.MQSC("RESOLVE CHANNEL(A.B) ACTION(COMMIT)\nRESET CHANNEL(A.B)")
		p.start()
		p.delivered("one")
	})
}

func TestFirstBatchIsResolvedAfterTheReceiverRestarts(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "SHORTTMR(0)")
		p.enterDoubt(false, "one")
		p.link.Cut()
		p.b.Restart()
		p.link.Heal()
		p.delivered("one")
	})
}
