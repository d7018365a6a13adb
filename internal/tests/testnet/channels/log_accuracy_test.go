package channels_test

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestTriggerForAStoppedSenderIsNoError(t *testing.T) {
	t.Parallel()
	a := testnet.Start(t, "A", testnet.Options{})
	a.MQSC(`DEFINE QLOCAL(B) USAGE(XMITQ) INITQ(SYSTEM.CHANNEL.INITQ)
DEFINE QLOCAL(UNSERVED) LIKE(B) TRIGGER
DEFINE CHANNEL(A.B) CHLTYPE(SDR) XMITQ(B) CONNAME('%s')
DEFINE QREMOTE(R1) RNAME(Q) RQMNAME(B)
DEFINE QREMOTE(R2) RNAME(Q) RQMNAME(UNSERVED)
STOP CHANNEL(A.B)
ALTER QLOCAL(B) GET(ENABLED) TRIGGER`, testnet.ConnName(testnet.FreeAddr(t)))
	a.Put("R1", "first")
	a.Put("R2", "second")
	a.WaitLog("cannot serve queue UNSERVED")
	if strings.Contains(a.Log(), "cannot serve queue B") {
		t.Error("the log says that the queue of a stopped sender has no sender")
	}
	a.WaitFor("DISPLAY CHSTATUS(A.B)", "STATUS(STOPPED)")
}
