package mixed_test

import (
	"os"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// These are the steps of "Going back" in docs/upgrade.md. The child subscribes after the upgrade, and the hub publishes before its
// channels run again.
func TestGoingBackLosesNoPublicationForANewerSubscription(t *testing.T) {
	testtier.Long(t)
	check := func(t *testing.T, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, release := range testnet.PartnersSince(testnet.SeventhRelease) {
		mixes(t, release, []string{"A"}, func(t *testing.T, hub, child *node) {
			hierarchy(hub, child)
			stopReports := func() {
				child.MQSC("STOP CHANNEL(B.A)")
				child.WaitFor("DISPLAY CHSTATUS(B.A)", "STATUS(STOPPED)")
			}
			stopReports()
			hub.WaitDepth("SYSTEM.INTER.QMGR.CONTROL", 0) // these releases would take a snapshot in the copy for a new one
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
}
