package diff_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/admin/executor"
	exporter "github.com/qmgrd/qmgrd/internal/admin/export"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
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
	if err := exporter.Write(context.Background(), m, &script, exporter.Options{}); err != nil {
		t.Fatal(err)
	}
	return m, diff.New(m, func() []executor.Command { return admin.Commands() }), []diff.Script{{Name: "export", Text: script.Bytes()}}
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

func TestPredictionEndsWhenMemoryGetsFull(t *testing.T) {
	m, service, scripts := withSubscriptions(t, 300)
	predict := func(fullAtCheck int) (checks int, err error) {
		m.Alarm = new(alarm.Alarm)
		m.Alarm.Brake = func() {
			if checks++; checks == fullAtCheck {
				m.Alarm.Set(alarm.Reading{Level: alarm.Full, Limited: true})
			}
		}
		_, err = service.Predict(t.Context(), auth.System("root"), scripts)
		return checks, err
	}
	all, err := predict(0)
	if err != nil || all < 4 {
		t.Fatalf("%d checks: %v", all, err)
	}
	for _, check := range []int{1, all / 2, all} { // in each of the two runs
		if _, err := predict(check); err == nil || !strings.Contains(err.Error(), "does not fit") {
			t.Errorf("no memory at check %d: %v", check, err)
		}
	}
	m.Alarm.Set(alarm.Reading{Limited: true, Limit: 1 << 20, FullAt: 100 << 10})
	if _, err := service.Predict(t.Context(), auth.System("root"), scripts); err == nil {
		t.Error("the definitions were copied without room for them")
	}
}
