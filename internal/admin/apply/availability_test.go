package apply_test

import (
	"errors"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
)

func TestApplyOnAReplicatedQueueManager(t *testing.T) {
	testtier.Long(t)
	r := testnet.StartReplicated(t, "QM1")
	const script = "DEFINE QLOCAL(A) MAXDEPTH(7); SET AUTHREC PROFILE(A) OBJTYPE(QUEUE) GROUP('g') AUTHADD(PUT)"
	r.Retry("apply", func(active *testnet.Node) error {
		if report := active.Apply(script, apply.Run, false); report.Failed() {
			return errors.New(report.Text())
		}
		return nil
	})
	r.AwaitInSync().Kill()
	r.WaitFor("DISPLAY QLOCAL(A) MAXDEPTH", "MAXDEPTH(7)")
	contains(t, r.Active().Apply(script, apply.DryRun, false).Script(), "Nothing to change.")
}

func TestApplyChangesTheDefinitionsOfAGroup(t *testing.T) {
	testtier.Long(t)
	a, b := testnet.New(t, "A", testnet.Options{Embedded: true}), testnet.New(t, "B", testnet.Options{Embedded: true})
	qsgtest.Start(t, a, b)
	saved := export(a)
	a.MQSC("DEFINE QLOCAL(G)")
	const others = "\nDEFINE CHANNEL(C) CHLTYPE(SVRCONN) QSGDISP(GROUP); DEFINE QLOCAL(S) QSGDISP(SHARED) CFSTRUCT(APP) "
	mustApply(t, a, saved+"DEFINE QLOCAL(G) QSGDISP(GROUP) MAXDEPTH(7)"+others, false)
	b.WaitFor("DISPLAY QLOCAL(G) MAXDEPTH", "MAXDEPTH(7)")
	mustApply(t, a, saved+"DEFINE QLOCAL(G) QSGDISP(GROUP) MAXDEPTH(8)"+others+"MAXDEPTH(9)", false)
	b.WaitFor("DISPLAY QLOCAL(G) MAXDEPTH", "MAXDEPTH(8)")
	b.WaitFor("DISPLAY QLOCAL(S) QSGDISP(SHARED) MAXDEPTH", "MAXDEPTH(9)")
	b.Put("S", "kept")
	mustBeRefused(t, a, saved, true, "AMQ8143E")
	b.Drain("S")
	mustApply(t, a, saved, true)
	noDrift(t, a, saved)
}
