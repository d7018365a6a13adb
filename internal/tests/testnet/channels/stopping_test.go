package channels_test

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// startWhileStopping leaves the sender waiting for a lost confirmation, with a STOP and then a START accepted.
func startWhileStopping(t *testing.T) pair {
	p := newPairWith(t, testnet.Options{}, "")
	p.enterDoubt(true, "one")
	p.a.MQSC("STOP CHANNEL(A.B) STATUS(INACTIVE)\nSTART CHANNEL(A.B) IGNSTATE(YES)")
	p.a.WaitFor(chstatus, "STATUS(STOPPING)")
	return p
}

func TestStartOfAStoppingChannelTakesEffectOnceItHasEnded(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := startWhileStopping(t)
		p.reconnect()
		p.a.WaitFor(chstatus, "STATUS(RUNNING)", "INDOUBT(NO)")
		p.delivered("one")
		p.a.Restart()
		p.a.WaitFor(chstatus, "STATUS(RUNNING)")
	})
}

func TestStopCancelsTheStartOfAStoppingChannel(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		p := startWhileStopping(t)
		p.a.MQSC("STOP CHANNEL(A.B) STATUS(INACTIVE)")
		p.reconnect()
		p.a.WaitLog("AMQ9528")
		time.Sleep(time.Minute)
		refused(t, p.a, chstatus, "AMQ8420I")
	})
}
