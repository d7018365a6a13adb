package distpub_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

// withSavedPublication runs a test on a parent that saves nonpersistent retained publications. Its child has had the first, "old".
func withSavedPublication(t *testing.T, name string, test func(parent, child node)) {
	t.Run(name, func(t *testing.T) {
		testnet.Simulate(t, func(t *testing.T) {
			parent, child := pair(t)
			parent.MQSC("ALTER QLOCAL(SYSTEM.RETAINED.PUB.QUEUE) NPMCLASS(HIGH)")
			child.subscribe("S", "N/#")
			parent.waitProxies("N/#")
			parent.retainNonpersistent("old")
			child.expect("S", "old")
			settle(parent, child)
			test(parent, child)
		})
	})
}

func (n node) retainNonpersistent(text string) {
	m := mq.NewText(text)
	m.Persistence = mq.NonPersistent
	must(n.t, n.tryPublish("N/1", m, mqi.MQPMO_RETAIN))
}

// wantRetainedAfterRepair waits until the replays after a start have ended, and checks what a new subscriber gets on each node.
func wantRetainedAfterRepair(parent, child node, texts ...string) {
	parent.waitProxies("N/#")
	verifyFlow(parent, child)
	settle(parent, child)
	for _, n := range []node{child, parent} {
		n.subscribe("NEW", "N/1")
		settle(parent, child)
		n.expect("NEW", texts...)
	}
}

func TestSavedRetainedPublicationsInAHierarchy(t *testing.T) {
	t.Parallel()
	withSavedPublication(t, "a subscriber gets no second copy", func(parent, child node) {
		parent.Restart()
		wantRetainedAfterRepair(parent, child, "old")
		child.expect("S", "one", "two") // of verifyFlow
	})
	withSavedPublication(t, "a copy that the stop has lost is sent again", func(parent, child node) {
		parent.stopChannel(parent.Name + "." + child.Name)
		parent.retainNonpersistent("new")
		parent.Restart()
		parent.MQSC("START CHANNEL(%s.%s)", parent.Name, child.Name)
		child.expect("S", "new")
		wantRetainedAfterRepair(parent, child, "new")
	})
	withSavedPublication(t, "a neighbor replaces it during the stop", func(parent, child node) {
		parent.subscribe("P", "N/#")
		parent.expect("P", "old")
		child.waitProxies("N/#")
		parent.Stop()
		child.retainNonpersistent("new")
		parent.Start()
		parent.expect("P", "new")
		wantRetainedAfterRepair(parent, child, "new")
	})
	withSavedPublication(t, "a neighbor clears it during the stop", func(parent, child node) {
		parent.Stop()
		child.MQSC("CLEAR TOPICSTR('N/1') CLRTYPE(RETAINED) SCOPE(GLOBAL)")
		parent.Start()
		parent.WaitDepth("SYSTEM.RETAINED.PUB.QUEUE", 0)
		wantRetainedAfterRepair(parent, child)
	})
	withSavedPublication(t, "a neighbor replaces the one from a backup", func(parent, child node) {
		restore := parent.BackUp()
		parent.retainNonpersistent("new")
		child.expect("S", "new")
		restore()
		testnet.ResetChannels(parent.Node, child.Node)
		parent.subscribe("AGAIN", "N/#")
		parent.expect("AGAIN", "old", "new")
		wantRetainedAfterRepair(parent, child, "new")
	})
}
