package routes

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
)

func TestHierarchyChangesOverIntraGroupQueuing(t *testing.T) {
	testtier.Long(t)
	hub, a, b := testnet.New(t, "HUB", embedded), testnet.New(t, "A", embedded), testnet.New(t, "B", embedded)
	qsgtest.Start(t, hub, a, b)
	restore := hub.BackUp()
	for n, other := range map[*testnet.Node]string{a: "B", b: "A"} {
		n.MQSC(`ALTER QMGR PARENT(HUB)
DEFINE QLOCAL(IN)
DEFINE SUB(S) TOPICSTR('%s') DEST(IN)
DEFINE TOPIC(T) TOPICSTR('%s')
DEFINE QALIAS(NEWS) TARGTYPE(TOPIC) TARGET(T)`, n.Name, other)
	}
	a.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "TOPICSTR(B)")
	b.WaitFor("DISPLAY SUB(*) SUBTYPE(PROXY) TOPICSTR", "TOPICSTR(A)")
	texts := numbered(10)
	publish := func() {
		for _, text := range texts {
			a.Put("NEWS", text)
			b.Put("NEWS", text)
		}
	}
	verify := func() {
		for _, n := range []*testnet.Node{a, b} {
			n.WaitDepth("IN", len(texts))
			if got := slices.Sorted(slices.Values(n.Drain("IN"))); !slices.Equal(got, texts) {
				t.Fatalf("%s got %v", n.Name, got)
			}
		}
	}

	hub.Stop()
	publish()
	membership, saved := filepath.Join(hub.Dir(), daemon.GroupDir), filepath.Join(hub.DataDir, "membership") // no backup has it
	check(t, os.Rename(membership, saved))
	restore()
	hub.Stop()
	check(t, os.Rename(saved, membership))
	hub.Start()
	verify()
	hub.WaitLog("AMQ5831I")

	b.MQSC("ALTER QMGR PARENT(A)")
	publish()
	verify()
	b.WaitLog("from parent HUB to A is complete")
}
