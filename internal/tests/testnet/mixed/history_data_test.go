package mixed_test

import (
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// upgradeAfterEachEnd runs a test for each release since 0.10.0, and each way to end it. upgrade ends the release, and starts this one.
func upgradeAfterEachEnd(t *testing.T, test func(t *testing.T, n *node, upgrade func())) {
	for _, release := range testnet.ReleasesSince(testnet.TenthRelease) {
		for name, end := range testnet.Ends {
			t.Run(release+"/"+name, func(t *testing.T) {
				t.Parallel()
				n := startAt(t, "A", "A", release)
				test(t, n, func() {
					end(n)
					n.Upgrade()
				})
			})
		}
	}
}

func TestHistoryDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	upgradeAfterEachEnd(t, func(t *testing.T, n *node, upgrade func()) {
		n.Put("IN", "first", "second")
		n.Get("IN")
		before := n.History("queue=IN").Events // the search writes them
		upgrade()
		n.Get("IN")
		after := n.History("queue=IN").Events
		same := func(a, b history.Event) bool { return a.Op == b.Op && a.MsgID == b.MsgID && a.Time.Equal(b.Time) }
		if len(before) != 3 || len(after) != 4 || !slices.EqualFunc(before, after[:3], same) {
			t.Errorf("the history was\n%+v\nand is\n%+v", before, after)
		}
	})
}

func TestCatchUpDataOfEachRelease(t *testing.T) {
	testtier.Long(t)
	upgradeAfterEachEnd(t, func(t *testing.T, n *node, upgrade func()) {
		n.MQSC("ALTER QLOCAL(IN) MAXDEPTH(1)\nDEFINE SUB(S) TOPICSTR('price') DEST(IN) PSPROP(NONE)")
		retain(t, n, "price", "100")
		retain(t, n, "price", "101") // the queue is full, so the subscription is behind
		upgrade()
		n.MQSC("ALTER QLOCAL(IN) MAXDEPTH(10)")
		expect(t, n, "IN", "100", "101")
	})
}
