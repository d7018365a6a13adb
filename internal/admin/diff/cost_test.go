package diff_test

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	exporter "github.com/qmgrd/qmgrd/internal/admin/export"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

// withSubscriptions returns a queue manager with n managed subscriptions, its service and its export.
func withSubscriptions(t testing.TB, n int) (*qmgr.Manager, *diff.Service, []diff.Script) {
	m := qmgrtest.Start(t, qmgr.Options{User: "root"})
	for i := range n {
		qmgrtest.MustRun(t, m, "root", fmt.Sprintf("DEFINE SUB(S%d) TOPICSTR('devices/%[1]d/#') DESTCLAS(MANAGED)", i))
	}
	var script bytes.Buffer
	if err := exporter.Write(m, &script, exporter.Options{}); err != nil {
		t.Fatal(err)
	}
	return m, diff.New(m, nil, func() []executor.Command { return admin.Commands() }), []diff.Script{{Name: "export", Text: script.Bytes()}}
}

func BenchmarkPredictOwnExport(b *testing.B) {
	_, service, scripts := withSubscriptions(b, 10000)
	b.ReportAllocs()
	for b.Loop() {
		if report, err := service.Predict(b.Context(), auth.System("root"), scripts); err != nil || len(report.Changes) > 0 {
			b.Fatal(err, report)
		}
	}
}

func TestPredictionStaysWithinTheMemoryBudget(t *testing.T) {
	_, service, scripts := withSubscriptions(t, 300)
	runtime.GC() // measures the live heap
	// The checks are before and in each of the two runs.
	for failing := 1; failing <= 5; failing++ {
		checks := 0
		service.MemoryLimit = func() int64 {
			if checks++; checks == failing {
				return 0
			}
			return 1 << 40
		}
		_, err := service.Predict(t.Context(), auth.System("root"), scripts)
		if refused := err != nil && strings.Contains(err.Error(), "memory budget"); refused != (failing < 5) || !refused && err != nil {
			t.Errorf("no memory at check %d: %v", failing, err)
		}
	}
}
