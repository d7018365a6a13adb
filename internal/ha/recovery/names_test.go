package recovery

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/paths/resolve/resolvetest"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
)

func TestLiveGroupWaitsForASlowLookupAndConnects(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	west := startSite(t, t.TempDir(), "west", nil)
	west.host = resolvetest.NewHost(resolvetest.FirstSilent)
	east := startSite(t, t.TempDir(), "east", west)
	must(t, <-east.live)
	if east.resolvedAt.Load() == nil && east.chosen.Load() == nil {
		t.Error("the group serves before it could have heard of a takeover")
	}
	east.work(1, 2, 100)
	east.wantCopyAt(west)
}
