package replicated_test

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestWholeRestoredGroupHoldsPublicationsOnce(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	r := testnet.StartReplicated(t, "QM1")
	r.MQSC("DEFINE QLOCAL(HUB) USAGE(XMITQ)\nALTER QMGR PARENT(HUB)")
	r.AwaitInSync()
	for _, n := range r.Instances {
		n.Kill()
	}
	for _, n := range r.Instances {
		_, err := qmdir.MarkRestored(n.DataDir, n.Name, new(true))
		must(t, err)
	}
	r.Start()
	r.AwaitInSync().WaitLog("AMQ5830W", "awaits HUB")
	r.MQSC("RESET QMGR TYPE(PUBSUB) CHILD(HUB)")
	first := r.AwaitInSync()
	first.WaitLog("AMQ5831I")
	r.MQSC("DEFINE QLOCAL(AFTER)") // its commit follows that of the recovery's end
	first.Kill()
	for _, warning := range r.Active().Status().Warnings {
		if strings.Contains(warning, "restored") {
			t.Errorf("the next instance has begun another recovery: %s", warning)
		}
	}
}
