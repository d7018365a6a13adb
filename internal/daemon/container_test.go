package daemon

import (
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

func TestContainersOwnListenerIsNotDrift(t *testing.T) {
	const (
		builtIn = "DEFINE LISTENER(SYSTEM.LISTENER.TCP.1) TRPTYPE(TCP) PORT(1414) CONTROL(QMGR)\n"
		alter   = "ALTER LISTENER(SYSTEM.LISTENER.TCP.1) TRPTYPE(TCP) "
		own     = "DEFINE LISTENER(OWN) TRPTYPE(TCP) CONTROL(QMGR)\n"
	)
	for name, c := range map[string]struct {
		container    bool
		live, script string
		changes      int
	}{
		"new":                   {true, "", "", 0},
		"altered by the script": {true, alter + "BACKLOG(7)", alter + "BACKLOG(7)", 0},
		"port given away":       {true, own + alter + "CONTROL(MANUAL)", own, 0},
		"moved by hand":         {true, alter + "PORT(1415)", "", 1},
		"switched off by hand":  {true, alter + "CONTROL(MANUAL)", "", 1},
		"outside a container":   {false, "", "", 1},
	} {
		t.Run(name, func(t *testing.T) {
			o := qmgr.Options{Name: "QM1", Components: executor.With(admin.Commands()), Dir: t.TempDir(), Store: store.OpenMem(), Clock: clock.Real(),
				Log: new(zerolog.Nop()), User: "x", Listeners: &onePort{}}
			if err := qmgr.Create(o); err != nil {
				t.Fatal(err)
			}
			qm, err := qmgr.Open(o)
			if err != nil {
				t.Fatal(err)
			}
			defer qm.Stop(t.Context(), store.Immediate)
			for command := range strings.Lines(builtIn + c.live) {
				qmgrtest.MustRun(t, qm, "QM1", command)
			}
			service := diff.New(qm, func() []executor.Command { return admin.Commands() })
			service.BuiltIn = (&process{opt: Options{Container: c.container}, qm: qm}).builtInListener
			report, err := service.Drift(t.Context(), auth.System("x"), []diff.Script{{Name: "config.mqsc", Text: []byte(c.script)}})
			if err != nil || len(report.Changes) != c.changes || len(report.Failures) > 0 {
				t.Errorf("%+v, %v", report, err)
			}
		})
	}
}
