package main

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestApplyBetweenReleases(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRigOf(t, testnet.Released(t, testnet.PreviousRelease))
	for _, qm := range []string{"QM1", "@ops"} {
		for _, flag := range []string{"", " --restart", " --no-restart"} {
			out := r.must("qmgrd apply "+qm+" -"+flag, "DEFINE QLOCAL(A)\n")
			_, undo, advertised := strings.Cut(strings.TrimSpace(out), " --undo ")
			if !advertised {
				t.Fatalf("%s%s: no undo in\n%s", qm, flag, out)
			}
			if undone := r.must("qmgrd changes "+qm+" --undo "+undo, ""); !strings.Contains(undone, "DELETE QLOCAL('A')") {
				t.Errorf("%s%s: the undo prints\n%s", qm, flag, undone)
			}
		}
	}
}
