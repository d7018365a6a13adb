package mixed_test

import (
	"net/http"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// mixes also checks that the dead-letter queues are empty.
func TestOlderPartnerIsUnknownAndKeepsNoInquiry(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, release := range testnet.PartnersBetween(testnet.SecondRelease, testnet.SixthRelease) {
		mixes(t, release, []string{"B"}, func(t *testing.T, a, b *node) {
			testnet.Channel(a, b, "")
			a.MQSC("START CHANNEL(A.B)")
			a.WaitFor("DISPLAY CHSTATUS(A.B)", "STATUS(RUNNING)")
			a.Request(http.MethodPost, "/qmgrd/network?wait=1") // without a route back
			testnet.Channel(b, a, "")
			a.WaitNetwork("B  UNKNOWN", "B is too old")
			b.MQSC("ALTER QLOCAL(SYSTEM.ADMIN.COMMAND.QUEUE) MAXDEPTH(0)") // a command would pause the receiver, and get no reply
			a.WaitNetwork("B  UNKNOWN", "B is too old")
			b.MQSC("STOP CHANNEL(B.A)")
			b.WaitFor("DISPLAY CHSTATUS(B.A)", "STATUS(STOPPED)")
			before := b.Depth("A")
			a.Request(http.MethodPost, "/qmgrd/network?wait=1")
			if n := b.Depth("A"); n > before+1 {
				t.Errorf("one view has left %d messages", n-before)
			}
			b.MQSC("START CHANNEL(B.A)")
			b.WaitDepth("A", 0)
			b.WaitDepth("SYSTEM.ADMIN.COMMAND.QUEUE", 0)
		})
	}
}

func TestChannelWithAnOlderEndRunsOnAfterDeadLetters(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, release := range testnet.PartnersSince(testnet.SecondRelease) {
		mixes(t, release, []string{"A", "B"}, func(t *testing.T, a, b *node) {
			testnet.Channel(a, b, "")
			a.MQSC("DEFINE QREMOTE(R) RNAME(MISSING) RQMNAME(B) DEFPSIST(YES)")
			for _, batches := range []string{"BATCHES(1)", "BATCHES(2)"} {
				a.Put("R", "x")
				b.Get("DLQ")
				a.WaitFor("DISPLAY CHSTATUS(A.B) ALL", "STATUS(RUNNING)", "INDOUBT(NO)", batches)
			}
		})
	}
}
