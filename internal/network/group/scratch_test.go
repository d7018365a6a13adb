package group_test

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

func TestDiffLeavesTheGroupUnchanged(t *testing.T) {
	testtier.Long(t)
	a, b := startPair(t, node.Config{})
	a.share("S", "")
	a.MQSC("DEFINE QLOCAL(G) QSGDISP(GROUP) MAXDEPTH(7)")
	a.Put("S", "kept")
	var out strings.Builder
	check(t, a.Diff(`DELETE QLOCAL(S)
DELETE QLOCAL(S) PURGE
DEFINE QLOCAL(G) QSGDISP(GROUP) REPLACE
DEFINE QLOCAL(N) QSGDISP(SHARED) CFSTRUCT(APP)
DEFINE QLOCAL(BAD) QSGDISP(SHARED)
DEFINE QLOCAL(R) CMDSCOPE(`+b.Name+`)`).WriteText(&out))
	for _, want := range []string{"script:1: DELETE QLOCAL(S)\n    AMQ8143E", "messages discarded: 1", "other members of the group",
		"~ QLOCAL(G) QSGDISP(GROUP)  script:3\n    MAXDEPTH(7) -> MAXDEPTH(5000)  reset", "+ QLOCAL(N)", "needs CFSTRUCT", "is not predicted"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in:\n%s", want, &out)
		}
	}
	equal(t, b.Attr("DISPLAY QLOCAL(G) MAXDEPTH", "MAXDEPTH"), "7")
	b.refuses(t, "DISPLAY QLOCAL(N)", "AMQ8147E")
	b.refuses(t, "DISPLAY QLOCAL(R)", "AMQ8147E")
	wantTexts(t, b.Drain("S"), "kept")

	resp, err := a.HTTP().Get("http://qmgrd/qmgrd/export")
	check(t, err)
	defer resp.Body.Close()
	script, err := io.ReadAll(resp.Body)
	check(t, err)
	if r := a.Diff(string(script)); r.ExitCode() != 0 {
		t.Errorf("the export differs: %+v", r)
	}
	if r := a.Drift(string(script)); r.ExitCode() != 0 {
		t.Errorf("the export has drifted: %+v", r)
	}

	b.MQSC("ALTER QLOCAL(G) QSGDISP(GROUP) MAXDEPTH(8)")
	equal(t, len(a.Drift(string(script)).Changes), 2) // the group's definition and the copy
	equal(t, slices.ContainsFunc(b.Changes("G"), func(e changelog.Entry) bool { return e.Origin == "MQSC" }), true)
	a.MQSC("DEFINE QLOCAL(R) CMDSCOPE(%s)", b.Name)
	equal(t, b.Changes("R")[0].Actor, changelog.Actor{User: a.Changes("S")[0].User, Origin: "CMDSCOPE"})
	next := a.Trace("queue=S")
	a.Put("S", "traced")
	a.Drain("S")
	for _, op := range []trace.Op{trace.Put, trace.Commit, trace.Get, trace.Commit} {
		equal(t, next().Op, op)
	}
	b.Put("S", "1", "2")
	a.WaitFor("DELETE QLOCAL(S) PURGE", "AMQ8007I")
	deletion := a.Changes("S")[1]
	equal(t, deletion.Origin, "MQSC")
	equal(t, deletion.Messages, 2)
}
