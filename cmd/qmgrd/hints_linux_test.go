package main

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// wantHint checks that the error of a command has a hint only at a terminal.
func (r *remoteRig) wantHint(line, hint string) {
	r.t.Helper()
	r.onTerminal(line).expect("", hint)
	if got := r.run(line, ""); got.code == 0 || strings.Contains(got.String(), hint) {
		r.t.Errorf("%s in a pipe: %v", line, got)
	}
}

func TestAWildcardForTheFirstLevelLeadsToMatch(t *testing.T) {
	r := &remoteRig{t: t, data: t.TempDir(), home: t.TempDir()}
	t.Cleanup(func() { testnet.KillAll(r.data) })
	r.must("qmgrd start QM1 --create --detach", "")
	r.wantHint("qmgrd topics QM1 +", "--match")
	r.wantHint("qmgrd topics QM1 +/state", "--match '+/state'")
}

func TestAForgottenAtSignGetsAHint(t *testing.T) {
	r := &remoteRig{t: t, data: t.TempDir(), home: t.TempDir()}
	r.must("qmgrd context add prod --url https://127.0.0.1:1 --user ops --qmgr QM1", "")
	for _, line := range []string{"qmgrd status prod", "qmgrd top prod --once", "qmgrd get prod Q", "runmqsc prod"} {
		r.wantHint(line, "@prod")
	}
}
