package export_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/export"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

func TestExportAllocatesInProportionToSubscriptions(t *testing.T) {
	allocated := func(subs int) uint64 {
		r := qmgrtest.NewRig(t)
		for i := range subs {
			r.OK(fmt.Sprintf("DEFINE SUB(S%d) TOPICSTR('t/%[1]d') DESTCLAS(MANAGED)", i))
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		script := exported(r, export.Options{})
		runtime.ReadMemStats(&after)
		if n := strings.Count(script, "DEFINE SUB("); n != subs {
			t.Fatalf("%d of %d subscriptions were exported", n, subs)
		}
		return after.TotalAlloc - before.TotalAlloc
	}
	if few, many := allocated(200), allocated(2000); many > 15*few {
		t.Errorf("%d bytes for 200 subscriptions, %d for 2,000", few, many)
	}
}
