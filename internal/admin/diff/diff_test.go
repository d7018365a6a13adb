package diff_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func start(t testing.TB) *testnet.Node {
	return testnet.Start(t, "QM1", testnet.Options{Embedded: true})
}

func text(t testing.TB, r *diff.Report) string {
	var b strings.Builder
	if err := r.WriteText(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// expect checks the exit code, and that the report has each text.
func expect(t *testing.T, n *testnet.Node, script string, code int, texts ...string) {
	t.Helper()
	r := n.Diff(script)
	got := text(t, r)
	if r.ExitCode() != code {
		t.Errorf("%s\nexit code %d, want %d:\n%s", script, r.ExitCode(), code, got)
	}
	for _, want := range texts {
		if !strings.Contains(got, want) {
			t.Errorf("%s\nno %q in:\n%s", script, want, got)
		}
	}
}

func open(t testing.TB, n *testnet.Node, queue string) {
	if _, err := n.Connect().Open(t.Context(), queue, mq.InputShared); err != nil {
		t.Fatal(err)
	}
}

func TestReportNamesResetsFailuresWarningsAndActions(t *testing.T) {
	n := start(t)
	n.MQSC("DEFINE QLOCAL(A) MAXDEPTH(9) DEFPSIST(YES)\nDEFINE QLOCAL(B)\nSET AUTHREC OBJTYPE(QUEUE) PROFILE(B) PRINCIPAL('app') AUTHADD(PUT)")
	n.Put("B", "1", "2")
	expect(t, n, "* comment\nDEFINE QLOCAL(A) +\n MAXDEPTH(7) REPLACE\nDELETE QLOCAL(B)\nDELETE QLOCAL(B) PURGE\nALTER QMGR CHAD(ENABLED)\nREFRESH SECURITY\nDEFINE QLOKAL(C)", 10,
		"~ QLOCAL(A)  script:2\n", "    MAXDEPTH(9) -> MAXDEPTH(7)\n", "DEFPSIST(YES) -> DEFPSIST(NO)  reset by REPLACE",
		"Would fail:\n  script:4: DELETE QLOCAL(B)\n    AMQ8143E", "- QLOCAL(B)  script:5\n    messages discarded: 2",
		"- AUTHREC(QUEUE B PRINCIPAL app)", "AMQ8988W", "Not run:\n  script:7: REFRESH SECURITY", "script:8: DEFINE QLOKAL(C)\n    AMQ8405I")
	expect(t, n, "CLEAR QLOCAL(A)\nDEFINE QLOCAL(C)\nDELETE QLOCAL(C)\nEND\nDELETE QLOCAL(A)", 0, "No differences.")
	expect(t, n, "DELETE QLOCAL(B) PURGE AUTHREC(NO)\nDEFINE QLOCAL(B)", 2, "- QLOCAL(B)", "+ QLOCAL(B)")
	expect(t, n, "DEFINE SUB(S) TOPICSTR('a') DESTCLAS(MANAGED)", 2, "DEST(SYSTEM.MANAGED.DURABLE.<generated>)")
	expect(t, n, "DEFINE SUB(S) TOPICSTR('a') DEST(A)\nDELETE QLOCAL(A)", 2, "Uncertain:\n  script:2", "publications")
	if n.Depth("B") != 2 {
		t.Error("the messages are gone")
	}
}

func TestSecretsAreComparedButNotShown(t *testing.T) {
	n := start(t)
	const define = "DEFINE CHANNEL(C) CHLTYPE(CLNTCONN) CONNAME('127.0.0.1') REPLACE "
	n.MQSC(define + "PASSWORD('hush1')")
	expect(t, n, define+"PASSWORD('hush1')", 0)
	expect(t, n, define, 0)
	expect(t, n, define+"USERID('other')", 2, "PASSWORD(********) -> PASSWORD()  reset by REPLACE")
	r := n.Diff(define + "PASSWORD('hush2')\nALTER QMGR KEYRPWD('hush3')\nDEFINE CHANNEL(C) CHLTYPE(CLNTCONN) PASSWORD('hush4')\nALTER QMGR KEYRPWD(hush 5\nALTER QMGR KEYRPDW('hush6')")
	encoded, _ := json.Marshal(r)
	if all := strings.ToLower(string(encoded)); len(r.Changes) != 2 || len(r.Failures) != 3 || strings.Contains(all, "hush") || strings.Contains(all, "$") {
		t.Errorf("%s", encoded)
	}
}

func TestNothingIsStartedOrStopped(t *testing.T) {
	n := start(t)
	_, port, _ := strings.Cut(testnet.FreeAddr(t), ":")
	n.MQSC(`DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(%s)
DEFINE SERVICE(S) SERVTYPE(SERVER) STARTCMD('/bin/sleep') STARTARG('600')
DEFINE QLOCAL(IN)
DEFINE QLOCAL(OUT)
DEFINE QLOCAL(X) USAGE(XMITQ)
DEFINE CHANNEL(C) CHLTYPE(SDR) XMITQ(X) CONNAME('%s')
%s
START LISTENER(L)
START FLOW(F)
START CHANNEL(C)`, port, testnet.ConnName(testnet.FreeAddr(t)), flow)
	n.WaitFor("DISPLAY CHSTATUS(C)", "RETRYING")
	for _, object := range []string{"LISTENER(L)", "FLOW(F)", "CHANNEL(C)"} {
		expect(t, n, "DELETE "+object, 10)
		expect(t, n, "STOP "+object+"\nDELETE "+object, 2, "- "+object, "Not run:\n  script:1")
	}
	expect(t, n, "STOP FLOW(F)\n"+flow, 0)
	expect(t, n, "STOP CHANNEL(C)\nDELETE CHANNEL(C)", 2, "assumes that the earlier STOP", "transmission queue X")
	expect(t, n, "START SERVICE(S)\nDELETE SERVICE(S)", 10, "assumes that the earlier START")
	expect(t, n, "START SERVICE(NONE)", 10)
	for display, running := range map[string]string{"LSSTATUS(L)": "RUNNING", "FLSTATUS(F)": "RUNNING", "CHSTATUS(C)": "CHANNEL(C)"} {
		n.WaitFor("DISPLAY "+display, running)
	}
	if out, _ := n.TryMQSC("DISPLAY SVSTATUS(S)"); strings.Contains(out, "RUNNING") {
		t.Error(out)
	}
}

const flow = `DEFINE FLOW(F) REPLACE
DEFINE FNODE(I) FLOW(F) NTYPE(MQINPUT) QNAME(IN)
DEFINE FNODE(O) FLOW(F) NTYPE(MQOUTPUT) QNAME(OUT)
DEFINE FWIRE(F) FROM(I) TO(O)`

func TestClusterRulesApplyAndUnknownQueuesAreUncertain(t *testing.T) {
	n := start(t)
	const sub, topic = "DEFINE SUB(S) TOPICSTR('a') DEST(ELSEWHERE)", "DEFINE TOPIC(T) TOPICSTR('t') CLUSTER(C)\n"
	expect(t, n, sub, 10)
	expect(t, n, fmt.Sprintf("DEFINE CHANNEL(R) CHLTYPE(CLUSRCVR) CLUSTER(C) CONNAME('%s')\n%s", n.ConnName(), sub), 2, "unless a cluster has it")
	expect(t, n, topic+"ALTER QMGR PSCLUS(DISABLED)", 10, "script:2")
	expect(t, n, topic+"DEFINE TOPIC(U) TOPICSTR('t/u') CLUSTER(C) CLROUTE(TOPICHOST)", 2, "CLROUTE was not checked")
}

// BenchmarkDiff compares 1,000 commands with 50,000 queues.
func BenchmarkDiff(b *testing.B) {
	n := start(b)
	var queues, script strings.Builder
	for i := range 50_000 {
		fmt.Fprintf(&queues, "DEFINE QLOCAL(Q.%d) MAXDEPTH(9)\n", i)
	}
	n.MQSC("%s", queues.String())
	for i := range 250 {
		fmt.Fprintf(&script, "DEFINE QLOCAL(Q.%d) REPLACE\nDELETE QLOCAL(Q.%d)\nDEFINE QLOCAL(N.%[1]d)\n", i, i+1000)
		fmt.Fprintf(&script, "SET AUTHREC OBJTYPE(QUEUE) PROFILE(N.%d) GROUP('apps') AUTHADD(PUT)\n", i)
	}
	for b.Loop() {
		if r := n.Diff(script.String()); len(r.Changes) != 1000 {
			b.Fatalf("%d changes", len(r.Changes))
		}
	}
}

func TestPartsOfAReplacedFlowAreListedInOrder(t *testing.T) {
	n := start(t)
	n.MQSC("DEFINE FLOW(F)")
	for i := range 20 {
		n.MQSC("DEFINE FNODE(N%02d) FLOW(F) NTYPE(PASSTHRU)", i)
	}
	var names []string
	for _, change := range n.Diff("DEFINE FLOW(F) REPLACE").Changes {
		names = append(names, change.Name)
	}
	if len(names) != 20 || !slices.IsSorted(names) {
		t.Errorf("got %q", names)
	}
}
