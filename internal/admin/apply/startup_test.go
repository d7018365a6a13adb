package apply_test

import (
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// planWith returns the dry run of a script, on a queue manager that has run only the live commands.
func planWith(t *testing.T, builtIn, startUp, live, script string, prune bool) string {
	o := qmgr.Options{Name: "QM1", Components: executor.With(admin.Commands()), Dir: t.TempDir(), Store: store.OpenMem(), Clock: clock.Real(),
		Log: new(zerolog.Nop()), User: "x"}
	if err := qmgr.Create(o); err != nil {
		t.Fatal(err)
	}
	qm, err := qmgr.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	defer qm.Stop(t.Context(), store.Immediate)
	for command := range strings.Lines(live) {
		qmgrtest.MustRun(t, qm, "QM1", command)
	}
	diffs := diff.New(qm, func() []executor.Command { return admin.Commands() })
	diffs.BuiltIn = func() string { return builtIn }
	service := apply.New(qm, diffs)
	service.StartUp = func() ([]diff.Script, error) { return []diff.Script{{Name: "start-up", Text: []byte(startUp)}}, nil }
	request := apply.Request{Scripts: []diff.Script{{Name: "script", Text: []byte(script)}}, Mode: apply.DryRun, Prune: prune}
	report, err := service.Apply(t.Context(), apply.Caller{Identity: auth.System("x")}, request)
	if err != nil {
		t.Fatal(err)
	}
	return report.Script()
}

func TestBuiltInListenerKeepsItsChanges(t *testing.T) {
	const builtIn = "DEFINE LISTENER(SYSTEM.LISTENER.TCP.1) TRPTYPE(TCP) PORT(1414)"
	plan := planWith(t, builtIn, "", builtIn+" IPADDR('127.0.0.1')\nDEFINE QLOCAL(A)", "DEFINE QLOCAL(A)", false)
	contains(t, plan, "IPADDR(127.0.0.1) -> IPADDR()", "Nothing to change.")
}

func TestPruneSparesStartUpObjectsThatNeedTheFiles(t *testing.T) {
	const script = "DEFINE QLOCAL(A)\n"
	const startUp = `DEFINE QLOCAL(+QMNAME+.B) LIKE(A)
DEFINE SUB(S) TOPICSTR('s') DEST(A)
SET AUTHREC PROFILE(A) OBJTYPE(QUEUE) GROUP('g','h') AUTHADD(GET)
SET AUTHREC PROFILE(A) OBJTYPE(QUEUE) PRINCIPAL('bob') AUTHADD(GET)`
	contains(t, planWith(t, "", startUp, script+startUp, script, true), "Nothing to change.")
}
