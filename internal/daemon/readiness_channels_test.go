package daemon

import (
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/tests/qmgrtest"
)

func TestReadinessListsChannelsOnlyAfterAChange(t *testing.T) {
	var channels servingChannels
	var f features
	if err := channels.addFeature(&f); err != nil {
		t.Fatal(err)
	}
	m := qmgrtest.Start(t, f.options)
	for _, step := range []struct {
		command string
		listed  bool
	}{
		{"DEFINE CHANNEL(C) CHLTYPE(SVRCONN)", false},
		{"ALTER CHANNEL(C) CHLTYPE(SVRCONN) CERTLABL('own')", true},
		{"DELETE CHANNEL(C)", false},
		{"DEFINE CHANNEL(C) CHLTYPE(AMQP)", true},
	} {
		qmgrtest.MustRun(t, m, "", step.command)
		defs := channels.list(m)
		if got := slices.ContainsFunc(defs, func(d *objdef.Def) bool { return d.Name == "C" }); got != step.listed {
			t.Errorf("after %s, listed is %v", step.command, got)
		}
		if !slices.Equal(channels.list(nil), defs) { // a second reading would need the queue manager
			t.Errorf("after %s, the list was not kept", step.command)
		}
	}
}
