package qmgr

import (
	"fmt"
	goruntime "runtime"
	"strings"
	"testing"
)

func TestExportAllocatesInProportionToSubscriptions(t *testing.T) {
	allocated := func(subs int) uint64 {
		r := newObjRig(t)
		for i := range subs {
			r.ok(fmt.Sprintf("DEFINE SUB(S%d) TOPICSTR('t/%[1]d') DESTCLAS(MANAGED)", i))
		}
		var before, after goruntime.MemStats
		goruntime.ReadMemStats(&before)
		script := r.export(ExportOptions{})
		goruntime.ReadMemStats(&after)
		if n := strings.Count(script, "DEFINE SUB("); n != subs {
			t.Fatalf("%d of %d subscriptions were exported", n, subs)
		}
		return after.TotalAlloc - before.TotalAlloc
	}
	if few, many := allocated(200), allocated(2000); many > 15*few {
		t.Errorf("%d bytes for 200 subscriptions, %d for 2,000", few, many)
	}
}
