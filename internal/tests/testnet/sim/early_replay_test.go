package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

// In these stories a forgotten neighbor's replay arrives while its relationship message waits, until after the hold.

// blockControlQueue lasts from now until the hold of a replacement has ended. An export has the change too.
func (n *node) blockControlQueue(replace func()) {
	defer n.operator().part(blockSystemQueue, n).end()
	n.insist("ALTER QLOCAL(SYSTEM.INTER.QMGR.CONTROL) GET(DISABLED)")
	replace()
	time.Sleep(2 * maxHold)
	n.insist("ALTER QLOCAL(SYSTEM.INTER.QMGR.CONTROL) GET(ENABLED)")
}

func (w *world) forgetChild() {
	parent, child := w.nodes[0], w.nodes[1]
	child.put(burst{kind: retained, persistent: true})
	parent.blockControlQueue(func() { parent.undergo(recreate, 0) })
}

func TestEarlyReplayOfAForgottenChild(t *testing.T) {
	simulate(t, parentAndChild, (*world).forgetChild).mustPass(t, nil)
}

func TestEarlyReplayOfAForgottenParent(t *testing.T) {
	simulate(t, newcomer, func(w *world) {
		parent, child := w.nodes[0], w.nodes[2]
		parent.put(burst{kind: retained, persistent: true})
		saved := child.operator().restartAroundBackup()
		child.undergo(join, 0)
		time.Sleep(time.Minute)
		child.operator().stopAndRestore(saved, true)
		child.blockControlQueue(func() {})
	}).mustPass(t, nil)
}

func TestEarlyReplayAndACrashJustAfterTheJoin(t *testing.T) {
	testtier.Long(t)
	for delay := time.Duration(0); delay <= 10*time.Millisecond; delay += 500 * time.Microsecond {
		t.Run(fmt.Sprint(delay), func(t *testing.T) {
			simulate(t, parentAndChild, func(w *world) {
				w.forgetChild()
				parent, deadline := w.nodes[0], time.Now().Add(time.Minute)
				for parent.depth("SYSTEM.HIERARCHY.STATE") == 0 && time.Now().Before(deadline) {
					time.Sleep(250 * time.Microsecond)
				}
				time.Sleep(delay)
				parent.undergo(crash, 0)
			}).mustPass(t, nil)
		})
	}
}
