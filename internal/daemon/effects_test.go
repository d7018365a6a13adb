package daemon

import (
	"io"
	"os"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr/effects"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// The compatibility page calls a command built when there is code for it, and not otherwise.
func TestCommandsAreAsThePageSays(t *testing.T) {
	f, err := os.Open("../mqsc/attr/tables/effects.tsv")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	tab, err := effects.Load(f)
	if err != nil {
		t.Fatal(err)
	}
	m := managerWithFeatures(t)
	for i := range attr.Verbs() {
		v := &attr.Verbs()[i]
		if v.Object == "" {
			continue // END and its like are runmqsc's
		}
		e, _ := tab.Command(v)
		// No parameter is given, so most are refused; what counts is for which reason.
		rep := executor.For(m).Execute(t.Context(), &attr.Command{Verb: v.Verb, Object: v.Object, Kind: attr.Kind(v.Object), Name: "X", HasName: true, Spec: v, Text: v.Verb + " " + v.Object}, auth.System("root"))
		id := ""
		if len(rep.Msgs) > 0 {
			id = rep.Msgs[0].ID
		}
		switch {
		case (id == command.MsgNotBuilt) != (e.State == effects.NotBuilt) && e.State != effects.Partly:
			t.Errorf("%s %s answers %s, and the page says %q", v.Verb, v.Object, id, e.State)
		case (id == command.MsgOtherPlatform) != (e.State == effects.Platform) && e.State != effects.Partly:
			t.Errorf("%s %s answers %s, and the page says %q", v.Verb, v.Object, id, e.State)
		case (e.State == effects.Nothing) && (rep.Rows != nil || !rep.Failed()):
			t.Errorf("%s %s finds something, and the page says %q", v.Verb, v.Object, e.State)
		}
	}
}

// managerWithFeatures runs a queue manager as the daemon wires it.
func managerWithFeatures(t *testing.T) *qmgr.Manager {
	t.Helper()
	o := Options{DataDir: t.TempDir(), Name: "QM1", Create: true, Log: io.Discard}
	return startDaemon(t, o).qm
}
