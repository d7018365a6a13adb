package apply_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// Each command is atomic, so the prefixes of a plan are the states that a kill can leave.
func TestSecondApplyFinishesAfterAKillAtEachCommand(t *testing.T) {
	testtier.Long(t)
	n := testnet.Start(t, "QM1", testnet.Options{Process: true})
	n.MQSC("DEFINE QLOCAL(FULL) DEFPSIST(YES)")
	n.Put("FULL", "kept")
	base := export(n)
	before := base + `DEFINE QLOCAL(A); DEFINE QLOCAL(OLD); DEFINE TOPIC(T) TOPICSTR('old'); DEFINE SUB(S) TOPICOBJ(T) DEST(FULL)
SET AUTHREC PROFILE(A) OBJTYPE(QUEUE) GROUP('g') AUTHADD(PUT,GET); DEFINE FLOW(F); DEFINE FNODE(N) FLOW(F) NTYPE(TRACE)`
	after := base + `DEFINE QALIAS(A) TARGET(FULL); ALTER QLOCAL(FULL) MAXDEPTH(7); DEFINE TOPIC(T) TOPICSTR('new')
DEFINE SUB(S) TOPICOBJ(T) DEST(FULL); SET AUTHREC PROFILE(A) OBJTYPE(QUEUE) GROUP('g') AUTHADD(PUT,INQ)
SET CHLAUTH(IN) TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS); DEFINE CHANNEL(IN) CHLTYPE(SVRCONN)
DEFINE FLOW(F); DEFINE FNODE(N) FLOW(F) NTYPE(PASSTHRU); DEFINE FNODE(O) FLOW(F) NTYPE(TRACE); DEFINE FWIRE(F) FROM(N) TO(O)`
	mustApply(t, n, before, true)
	commands := len(n.Apply(after, apply.DryRun, true).Plan)
	if commands < 15 {
		t.Fatalf("the plan has only %d commands", commands)
	}
	for done := 1; done < commands; done++ {
		for _, step := range n.Apply(after, apply.DryRun, true).Plan[:done] {
			n.MQSC("%s", step.Command)
		}
		n.Kill()
		n.Start()
		contains(t, mustApply(t, n, after, true), "Applied.")
		if noDrift(t, n, after); n.Depth("FULL") != 1 || t.Failed() {
			t.Fatalf("after a kill at command %d, FULL has %d messages", done, n.Depth("FULL"))
		}
		mustApply(t, n, before, true)
	}
}
