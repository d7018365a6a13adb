package main

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestApplyBetweenReleases(t *testing.T) {
	testtier.Long(t)
	r := newRemoteRigOf(t, testnet.Released(t, testnet.TenthRelease))
	for _, qm := range []string{"QM1", "@ops"} {
		for _, flag := range []string{"--restart", "--no-restart"} {
			if got := r.run("qmgrd apply "+qm+" - "+flag, "DEFINE QLOCAL(A)\n"); got.code != 20 || !strings.Contains(got.stderr, flag) {
				t.Errorf("%s %s: %v", qm, flag, got)
			}
		}
		out := r.must("qmgrd apply "+qm+" -", "DEFINE QLOCAL(A)\n")
		_, id, advertised := strings.Cut(strings.TrimSpace(out), " --undo ")
		if got := r.run("qmgrd changes "+qm+" --undo "+id, ""); !advertised || got.code != 20 || !strings.Contains(got.stderr,
			"leave out --run") {
			t.Fatalf("after\n%s\nthe undo gives %v", out, got)
		}
		r.mqsc(r.must("qmgrd changes "+qm+" --undo "+strings.TrimSuffix(id, " --run"), ""))
	}
}
