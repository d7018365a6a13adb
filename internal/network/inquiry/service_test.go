package inquiry

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

func TestPanicBecomesAReason(t *testing.T) {
	s := New(Options{Manager: qmgrtest.Start(t, qmgr.Options{}), Findings: func(bool) []diagnosis.Finding { panic("bug") }})
	answer := s.answer(t.Context(), auth.System("root"), netview.Request{Wait: 1})
	released := s.reports.TryAcquire(maxReports)
	if answer.Report != nil || !strings.Contains(answer.Reason, "internal error") || !released {
		t.Errorf("answer %+v, slot released: %v", answer, released)
	}
}

func TestFailedDisplayIsAFindingButAnEmptyOneIsNot(t *testing.T) {
	r := &reporter{s: New(Options{Manager: qmgrtest.Start(t, qmgr.Options{})}), ctx: t.Context(), id: auth.System("root")}
	r.display("CHANNEL(NONE*)")
	r.display("NONSENSE")
	if len(r.Findings) != 1 || !strings.Contains(fmt.Sprint(r.Findings), "Incomplete report DISPLAY NONSENSE failed") {
		t.Error(r.Findings)
	}
}

func TestInquiriesBeyondTheLimitAreRefused(t *testing.T) {
	var pending func(context.Context) error
	s := New(Options{Manager: qmgrtest.Start(t, qmgr.Options{}), Findings: func(bool) []diagnosis.Finding { return nil },
		Go: func(_ string, task func(context.Context) error) { pending = task }})
	serve := func(want mqi.RC) {
		t.Helper()
		command := mqi.CFMsg{Params: []mqi.CFParam{mqi.CFBytes(contentParameter, encode(netview.Request{Wait: 1}))}}
		if err := s.Serve(t.Context(), auth.System("root"), mqi.DefaultMD(), &command); mover.Reason(err) != want {
			t.Fatalf("got %v, want reason %d", err, want)
		}
	}
	for range maxServed {
		serve(0)
	}
	serve(mqi.MQRC_RESOURCE_PROBLEM)
	if err := pending(t.Context()); err != nil {
		t.Fatal(err)
	}
	serve(0)
}
