package apply_test

import (
	"errors"
	"fmt"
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

func TestUndoInAGroup(t *testing.T) {
	testtier.Long(t)
	a, b := testnet.New(t, "A", testnet.Options{Embedded: true}), testnet.New(t, "B", testnet.Options{Embedded: true})
	qsgtest.Start(t, a, b)
	a.MQSC(`DEFINE QLOCAL(G) QSGDISP(GROUP) MAXDEPTH(7); ALTER QLOCAL(G) QSGDISP(COPY) DESCR('only here')
DEFINE QLOCAL(S) QSGDISP(SHARED) CFSTRUCT(APP) MAXDEPTH(7); DEFINE NAMELIST(GONE) QSGDISP(GROUP) NAMES(X)`)
	since := nextInstant()
	mustApply(t, a, `ALTER QLOCAL(G) QSGDISP(GROUP) MAXDEPTH(8); ALTER QLOCAL(S) QSGDISP(SHARED) MAXDEPTH(8)
DELETE NAMELIST(GONE) QSGDISP(GROUP); DEFINE QLOCAL(EMPTY) QSGDISP(GROUP); DEFINE QLOCAL(FULL) QSGDISP(GROUP)
DEFINE QLOCAL(THEIRS) QSGDISP(GROUP); SET AUTHREC PROFILE(FULL) OBJTYPE(QUEUE) GROUP('g') AUTHADD(NONE)`, false)
	a.Put("FULL", "kept")
	b.WaitFor("DISPLAY QLOCAL(THEIRS)", "QUEUE(THEIRS)")
	b.MQSC("ALTER QLOCAL(THEIRS) QSGDISP(GROUP) MAXDEPTH(9)")
	a.WaitFor("DISPLAY QLOCAL(THEIRS) MAXDEPTH", "MAXDEPTH(9)")
	contains(t, a.Undo(apply.UndoRequest{Since: since}).Script(), "QLOCAL(THEIRS): a change that came from the queue-sharing group")

	script := runPlan(t, a, a.Undo(apply.UndoRequest{Apply: "test"})).Script()
	contains(t, script, "QLOCAL(THEIRS): its absence", "because queue FULL stays")
	b.WaitFor("DISPLAY QLOCAL(G) MAXDEPTH", "MAXDEPTH(7)")
	b.WaitFor("DISPLAY QLOCAL(S) QSGDISP(SHARED) MAXDEPTH", "MAXDEPTH(7)")
	b.WaitFor("DISPLAY NAMELIST(GONE)", "NAMES(X)")
	b.WaitFor("DISPLAY QLOCAL(EMPTY)", "AMQ8147E")
	b.MQSC("DISPLAY QLOCAL(FULL) QSGDISP(GROUP); DISPLAY QLOCAL(THEIRS) QSGDISP(GROUP)")
	contains(t, a.MQSC("DISPLAY QLOCAL(G)"), "MAXDEPTH(7)", "DESCR(only here)")
	if a.Depth("FULL") != 1 {
		t.Error(script)
	}
}

func TestCopyKeepsItsOwnValuesWhenTheGroupChanges(t *testing.T) {
	testtier.Long(t)
	n := testnet.New(t, "A", testnet.Options{Embedded: true})
	qsgtest.Start(t, n)
	const script = "DEFINE QLOCAL(G) QSGDISP(GROUP) MAXDEPTH(%d); ALTER QLOCAL(G) QSGDISP(COPY) MAXDEPTH(9)"
	mustApply(t, n, fmt.Sprintf(script, 7), false)
	mustApply(t, n, fmt.Sprintf(script, 8), false)
	contains(t, n.MQSC("DISPLAY QLOCAL(G) MAXDEPTH"), "MAXDEPTH(9)")

	const channel = `DEFINE CHANNEL(C) CHLTYPE(SVRCONN) QSGDISP(GROUP) MCAUSER('wide') DESCR('%s')
ALTER CHANNEL(C) CHLTYPE(SVRCONN) QSGDISP(COPY) MCAUSER('narrow')`
	n.MQSC(channel, "old")
	mustBeRefused(t, n, fmt.Sprintf(channel, "new"), false, "in every order")
}
