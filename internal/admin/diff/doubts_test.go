package diff_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

func TestRetainedPublicationsMakeAPredictionUncertain(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{User: "root"}, "DEFINE QLOCAL(Q)", "DEFINE QALIAS(A) TARGET(Q)")
	c, err := m.Connect(t.Context(), auth.System("root"), qmgr.ConnectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
	od.Version, od.ObjectType, od.ObjectString, pmo.Options = 4, mqi.MQOT_TOPIC, "r/a", mqi.MQPMO_RETAIN
	if err := c.Put1(t.Context(), &od, &md, &pmo, []byte("x")); err != nil {
		t.Fatal(err)
	}
	script := "DEFINE SUB(NONE) TOPICSTR('other') DEST(A)\nDEFINE SUB(SOME) TOPICSTR('r/#') DEST(A)\nDELETE QLOCAL(Q)\nDEFINE QLOCAL(BAD) PASWD(hunter2)"
	report, err := diff.New(m, func() []executor.Command { return admin.Commands() }).
		Predict(t.Context(), auth.System("root"), []diff.Script{{Name: "s", Text: []byte(script)}})
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(report.Uncertain); got != "[s:2 s:3]" {
		t.Errorf("uncertain: %s", got)
	}
	if len(report.Failures) != 1 || report.Failures[0].Command != "DEFINE QLOCAL(BAD)" {
		t.Errorf("failures: %v", report.Failures)
	}
}

func TestExportOf040IsRefused(t *testing.T) {
	m := qmgrtest.Start(t, qmgr.Options{User: "root"})
	script := "* qmgrd export of queue manager " + m.Name() + "\nDEFINE QLOCAL(A)\n"
	_, err := diff.New(m, func() []executor.Command { return admin.Commands() }).
		Predict(t.Context(), auth.System("root"), []diff.Script{{Name: "s", Text: []byte(script)}})
	if err == nil || !strings.Contains(err.Error(), "save a new export") {
		t.Errorf("got %v", err)
	}
}
