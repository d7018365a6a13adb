package distpub_test

import (
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestFormerTopicHostSkipsOnlyMembersWithoutPublishSubscribe(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f1, f2, a, b := hostedCluster(t)
		f2.MQSC("ALTER QMGR PSMODE(DISABLED)")
		b.MQSC("ALTER QMGR PSMODE(DISABLED)") // only a pause, because it has a durable subscription
		time.Sleep(time.Minute)
		a.stopChannel("C.F1")
		a.publish("N/1", "on its way")
		f1.MQSC("DELETE TOPIC(N)")
		f1.waitProxies()
		a.MQSC("START CHANNEL(C.F1)")
		time.Sleep(time.Minute)
		if copies := f2.Depth(pubs) + f2.Depth("DLQ"); copies != 0 {
			t.Errorf("F2 was sent %d copies, want none", copies)
		}
		b.MQSC("ALTER QMGR PSMODE(ENABLED)")
		b.expect("LQ", "on its way")
	})
}

func TestFormerHostSendsItsRetainedValuesToTheRemainingHost(t *testing.T) {
	simulate(t, topologies[3], 0, func(w *simulation) {
		a, b, d := w.sites["A"], w.sites["B"], w.sites["D"]
		b.leaveCopy(d, "N/1") // both are hosts, so B is not sent the new value
		w.hosts = []string{"B"}
		for _, s := range w.sites {
			s.directoryChanged()
		}
		w.settle()
		w.equal("a subscriber behind the remaining host", a.readOnce(), "new")
	})
}
