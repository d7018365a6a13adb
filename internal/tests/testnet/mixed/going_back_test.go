package mixed_test

import (
	"os"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// These are the steps of "Going back" in docs/upgrade.md, for a copy of the previous release and of the current code. The child subscribes
// after the copy was made, and the hub publishes before its channels run again.
func TestMarkedCopyLosesNoPublicationForANewerSubscription(t *testing.T) {
	testtier.Long(t)
	check := func(t *testing.T, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	mixes(t, testnet.PreviousRelease, []string{"A", "none"}, func(t *testing.T, hub, child *node) {
		release := hub.Release()
		hierarchy(hub, child)
		stopReports := func() {
			child.MQSC("STOP CHANNEL(B.A)")
			child.WaitFor("DISPLAY CHSTATUS(B.A)", "STATUS(STOPPED)")
		}
		stopReports()
		hub.Stop()
		saved := t.TempDir()
		check(t, os.CopyFS(saved, os.DirFS(hub.Dir())))
		hub.Upgrade()
		child.MQSC("START CHANNEL(B.A)")
		subscribe(hub, child, "LATER")
		awaitProxy(hub, child, "LATER")
		stopReports()

		hub.Stop()
		check(t, os.RemoveAll(hub.Dir()))
		check(t, os.CopyFS(hub.Dir(), os.DirFS(saved)))
		_, err := qmdir.MarkRestored(hub.DataDir, hub.Name, nil)
		check(t, err)
		hub.StartRelease(release)

		hub.MQSC("DEFINE TOPIC(LATER) TOPICSTR('LATER/B')\nDEFINE QALIAS(LATER) TARGTYPE(TOPIC) TARGET(LATER)")
		hub.Put("LATER", "x")
		testnet.ResetChannels(hub, child)
		expect(t, child, "IN", "x")
	})
}
