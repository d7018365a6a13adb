package apply_test

import (
	"fmt"
	"net"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func mustUndo(t *testing.T, n *testnet.Node, restart apply.Restart) *apply.Report {
	t.Helper()
	r := n.Undo(apply.UndoRequest{Apply: "test", Run: true, ID: "undo", Restart: restart})
	if r.ExitCode() != 0 || len(r.NotRestored) > 0 {
		t.Fatal(r.Text())
	}
	return r
}

func TestUndoStopsAListenerThatItDeletes(t *testing.T) {
	n := start(t)
	saved := export(n)
	_, port, _ := net.SplitHostPort(testnet.FreeAddr(t))
	mustApply(t, n, fmt.Sprintf("DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(%s); START LISTENER(L)", port), false)
	contains(t, mustUndo(t, n, apply.RestartUnnoticed).Text(), "STOP LISTENER('L')\nDELETE LISTENER('L')")
	noDrift(t, n, saved)
}

func TestUndoRestartsAsItIsTold(t *testing.T) {
	for restart, notInEffect := range map[apply.Restart]int{apply.RestartUnnoticed: 0, apply.RestartNone: 1} {
		n, partner := start(t), testnet.Start(t, "QM2", testnet.Options{Embedded: true})
		testnet.Channel(n, partner, "")
		n.MQSC("START CHANNEL(QM1.QM2)")
		n.WaitFor("DISPLAY CHSTATUS(QM1.QM2)", "STATUS(RUNNING)")
		contains(t, mustApply(t, n, fmt.Sprintf("ALTER CHANNEL(QM1.QM2) CHLTYPE(SDR) CONNAME('%s')", partner.ConnName()), false),
			"START CHANNEL")
		n.WaitFor("DISPLAY CHSTATUS(QM1.QM2)", "STATUS(RUNNING)")
		if r := mustUndo(t, n, restart); len(r.NotInEffect) != notInEffect {
			t.Errorf("with %q:\n%s", restart, r.Text())
		}
	}
}
