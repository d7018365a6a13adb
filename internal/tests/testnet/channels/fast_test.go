package channels_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func (p pair) putFast(texts ...string) {
	var list []*mq.Message
	for _, text := range texts {
		list = append(list, &mq.Message{Body: []byte(text), Persistence: mq.NonPersistent})
	}
	p.a.PutMessage("R", list...)
}

func TestRefusedBatchLosesNoFastMessage(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "SHORTTMR(0)")
		p.stop()
		p.b.MQSC("ALTER QMGR DEADQ(' ')\nDEFINE QLOCAL(GOOD)")
		p.a.MQSC("DEFINE QREMOTE(BAD) RNAME(MISSING) RQMNAME(B)\nDEFINE QREMOTE(GOOD) RNAME(GOOD) RQMNAME(B)")
		p.a.Put("GOOD", "ahead", "of it")
		p.a.Put("BAD", "undeliverable")
		p.putFast(numbered(500)...)
		p.a.MQSC("START CHANNEL(A.B)")
		testnet.Eventually(t, "twelve retries", func() bool {
			left, err := strconv.Atoi(p.a.Attr(chstatus, "SHORTRTS"))
			return err == nil && left < 999999-12
		})
		holds(t, p.b, "GOOD", "ahead", "of it")
		p.b.MQSC("DEFINE QLOCAL(MISSING)")
		p.b.WaitDepth("Q", 500)
		p.delivered(numbered(500)...)
		holds(t, p.b, "MISSING", "undeliverable")
	})
}

func TestQuiescedReceiverLosesNoFastMessage(t *testing.T) {
	testtier.Long(t)
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "SHORTTMR(0)")
		stops, each := testnet.Rounds(t, 4, 8), 5000
		for range stops {
			p.start()
			p.putFast(numbered(each)...)
			p.b.MQSC("STOP CHANNEL(A.B) MODE(QUIESCE)")
			p.b.WaitFor(chstatus, "STATUS(STOPPED)")
			p.b.MQSC("START CHANNEL(A.B)")
		}
		p.b.WaitDepth("Q", stops*each)
	})
}

func TestPausedReceiverDeadLettersFastMessagesWhenItStops(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "")
		p.alterReceiver("MRRTY(999999)\nALTER QLOCAL(Q) PUT(DISABLED)")
		p.putFast(numbered(5)...)
		p.b.WaitFor(chstatus, "STATUS(PAUSED)")
		p.a.WaitDepth("B", 0)
		p.b.MQSC("STOP CHANNEL(A.B)")
		p.b.WaitDepth("DLQ", 5)
	})
}

func TestFastMessagesLostWithTheConnectionAreLogged(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "")
		p.start()
		p.link.Mute(true, true)
		p.putFast("lost")
		p.a.WaitDepth("B", 0)
		p.reconnect()
		p.a.WaitLog("AMQ7493W", "fast_in_transit", "1 message")
	})
}

func TestHighMessagesSurviveStopsWhileTheDestinationIsFull(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "SHORTTMR(0)")
		p.a.MQSC("ALTER QLOCAL(B) NPMCLASS(HIGH)")
		p.alterReceiver("MRRTY(999999) MRTMR(5)\nALTER QLOCAL(Q) NPMCLASS(HIGH) MAXDEPTH(10)")
		p.putFast(numbered(200)...)
		for _, n := range []*testnet.Node{p.b, p.a} {
			p.b.WaitFor(chstatus, "STATUS(PAUSED)")
			n.Restart()
		}
		p.b.MQSC("ALTER QLOCAL(Q) MAXDEPTH(200)")
		p.delivered(numbered(200)...)
	})
}

func TestWaitingChannelSendsItsFirstMessageWithTheNewClass(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := newPairWith(t, testnet.Options{}, "SHORTTMR(0)")
		p.start()
		time.Sleep(time.Second) // the sender waits for a message
		p.a.MQSC("ALTER QLOCAL(B) NPMCLASS(HIGH)")
		p.link.Mute(true, true)
		p.putFast("kept")
		time.Sleep(time.Second)
		p.reconnect()
		p.delivered("kept")

		time.Sleep(time.Second)
		p.a.MQSC("ALTER QLOCAL(B) NPMCLASS(NORMAL)")
		p.link.Mute(true, true)
		p.putFast("fast again")
		time.Sleep(time.Second)
		p.reconnect()
		p.a.WaitLog("fast_in_transit", "1 message")
	})
}

func TestHighMessagesInDoubtArriveOnceAfterStops(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		for _, committed := range []bool{false, true} {
			p := newPairWith(t, testnet.Options{}, "SHORTTMR(0)")
			p.a.MQSC("ALTER QLOCAL(B) NPMCLASS(HIGH)")
			p.b.MQSC("ALTER QLOCAL(Q) NPMCLASS(HIGH)")
			p.start()
			p.link.Mute(!committed, true)
			p.putFast("one", "two")
			p.a.WaitFor(chstatus, "INDOUBT(YES)")
			if committed {
				p.b.WaitFor(chstatus, "BATCHES(1)")
			}
			p.link.Cut()
			p.a.Restart()
			p.b.Restart()
			p.link.Heal()
			p.putFast("three")
			p.delivered("one", "two", "three")
		}
	})
}
