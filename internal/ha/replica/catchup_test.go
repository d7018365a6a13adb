package replica

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3/tracker"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// The log is kept for a slow copy, but would fill the disk if it were kept for a replica that refuses each snapshot at once.
func TestLogIsNotKeptForAReplicaThatRefusesEverySnapshot(t *testing.T) {
	for _, refuses := range []bool{false, true} {
		clk := clock.NewFake(time.Unix(1, 0))
		n := &Node{clk: clk}
		n.members.List, n.sending = []member{{Name: "beta", ID: 2}}, map[uint64]bool{2: true}
		n.noteSnapshot("beta")
		kept := true
		for range 2 * maxStandstill / time.Second {
			if clk.Advance(time.Second); refuses {
				n.catchUpOf("beta").failed = true
				n.noteSnapshot("beta")
			}
			kept = n.needsLog("beta", tracker.Progress{}, true, false)
		}
		if kept == refuses {
			t.Errorf("the replica refuses: %v, the log is kept: %v", refuses, kept)
		}
	}
}
