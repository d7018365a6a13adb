package operations_test

import (
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestRestoredSenderNeedsResetChannel(t *testing.T) {
	a, b := testnet.Start(t, "A", testnet.Options{}), testnet.Start(t, "B", testnet.Options{})
	testnet.Channel(a, b, "")
	b.MQSC("DEFINE QLOCAL(Q)")
	a.MQSC("DEFINE QREMOTE(R) RNAME(Q) RQMNAME(B) DEFPSIST(YES)")
	a.Put("R", "before")
	a.WaitFor("DISPLAY CHSTATUS(A.B) ALL", "BATCHES(1)", "INDOUBT(NO)")
	a.MQSC("DEFINE QLOCAL(SYNCED)") // durable after the end of the batch
	dir := t.TempDir()
	if err := qmdir.Restore(dir, startBackup(t, a), qmdir.RestoreOptions{}); err != nil {
		t.Fatal(err)
	}
	a.Put("R", "after")
	a.WaitFor("DISPLAY CHSTATUS(A.B) ALL", "BATCHES(2)", "INDOUBT(NO)")
	a.Stop()

	restored := testnet.Start(t, "A", testnet.Options{DataDir: dir})
	restored.Put("R", "restored")
	restored.WaitLog("AMQ9526")
	restored.MQSC("RESET CHANNEL(A.B)\nSTART CHANNEL(A.B) IGNSTATE(YES)")
	b.WaitDepth("Q", 3)
	if got := b.Drain("Q"); !slices.Equal(got, []string{"before", "after", "restored"}) {
		t.Error(got)
	}
}
