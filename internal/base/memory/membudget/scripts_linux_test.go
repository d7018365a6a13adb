//go:build !race

package membudget_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/flow/deploy"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

const copyingFlow = `DEFINE QLOCAL(IN) REPLACE
DEFINE FLOW(F) REPLACE
DEFINE FNODE(IN) FLOW(F) NTYPE(MQINPUT) QNAME(IN)
DEFINE FNODE(OUT) FLOW(F) NTYPE(MQOUTPUT) QNAME(OUT)
DEFINE FWIRE(F) FROM(IN) FTERM(OUT) TO(OUT) TTERM(IN)
START FLOW(F)
`

func postDeployment(t *testing.T, node *testnet.Node, script string) string {
	return post(t, node, api.DeployPath, deploy.Request{Scripts: []diff.Script{{Name: "script", Text: []byte(script)}}})
}

// post returns the body of the reply.
func post(t *testing.T, node *testnet.Node, path string, content any) string {
	body, err := json.Marshal(content)
	check(t, err)
	request, err := http.NewRequest(http.MethodPost, "http://localhost"+path, bytes.NewReader(body))
	check(t, err)
	request.Header.Set("ibm-mq-rest-csrf-token", "x")
	reply, err := node.HTTP().Do(request)
	check(t, err)
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	check(t, err)
	return string(text)
}

func (l *leak) deploy(script string) string { return postDeployment(l.T, l.node, script) }

// checkReturned fails if a refused request has left its memory with the process.
func (l *leak) checkReturned() {
	if mib := l.node.AnonymousMiB(); mib > l.limit/2 {
		l.Errorf("after a refusal the process still has %d of %d MiB", mib, l.limit)
	}
}

func TestDeploymentsStayWithinTheHardLimit(t *testing.T) {
	testtier.Long(t)
	l := startLeak(t)
	l.node.MQSC("DEFINE QLOCAL(OUT)")
	comments := func(percent int) string {
		return strings.Repeat("*"+strings.Repeat(" ", 1022)+"\n", l.limit<<10*percent/100)
	}
	var queues strings.Builder
	for i := range l.limit * 2000 {
		fmt.Fprintf(&queues, "DEFINE QLOCAL(Q%d)\n", i)
	}
	var sources strings.Builder // compiling each leaves much garbage
	for i := range l.limit * 1600 {
		fmt.Fprintf(&sources, "DEFINE ESQL(E%d) SOURCE('CREATE FUNCTION f%[1]d() RETURNS INTEGER BEGIN RETURN 1; END;')\n", i)
	}
	var flows strings.Builder // their definitions fit, but not the compiled flows
	for i := range l.limit * 120 {
		fmt.Fprintf(&flows, "DEFINE FLOW(F%d)\nDEFINE FNODE(IN) FLOW(F%[1]d) NTYPE(MQINPUT) QNAME(IN)\n", i)
		fmt.Fprintf(&flows, "DEFINE FNODE(OUT) FLOW(F%d) NTYPE(MQOUTPUT) QNAME(OUT)\nDEFINE FWIRE(F%[1]d) FROM(IN) FTERM(OUT) TO(OUT)\n", i)
	}
	for _, refused := range []struct{ script, want string }{
		{comments(44), "the scripts do not fit"},
		{queues.String(), "commands do not fit"},
		{queues.String(), "commands do not fit"}, // while the first one is still counted as in use
		{sources.String(), "commands do not fit"},
		{flows.String(), "E: the deployment's commands do not fit"}, // no script is named, because all have been read
	} {
		if reply := l.deploy(refused.script + copyingFlow); !strings.Contains(reply, refused.want) {
			t.Fatalf("got %.300s, want %q", reply, refused.want)
		}
		l.checkReturned()
		l.sample()
		t.Logf("after %.20q, the peak so far is %d MiB", refused.script, l.peak)
	}
	reply := post(t, l.node, api.DiffPath, []diff.Script{{Name: "script", Text: []byte(queues.String())}})
	if !strings.Contains(reply, "the comparison does not fit") {
		t.Fatalf("got %.300s", reply)
	}
	l.checkReturned()
	l.node.Diff("DEFINE QLOCAL(SMALL)")
	if _, err := l.node.TryMQSC("DISPLAY QLOCAL(Q0)"); err == nil {
		t.Error("a refused deployment has defined a queue")
	}
	t.Log(l.deploy(comments(42) + copyingFlow))
	l.node.Put("IN", "copied")
	l.node.Get("OUT")
	l.checkPeak(1)
}

func TestAComparisonHeedsTheHardLimitBelowItsBudget(t *testing.T) {
	testtier.Long(t)
	t.Setenv("GOMEMLIMIT", "2GiB")
	l := startLeak(t)
	var script strings.Builder
	for i := range l.limit * 2000 {
		fmt.Fprintf(&script, "DEFINE QLOCAL(Q%d)\n", i)
	}
	reply := post(t, l.node, api.DiffPath, []diff.Script{{Name: "script", Text: []byte(script.String())}})
	if !strings.Contains(reply, "the comparison does not fit in the queue manager's memory limit") {
		t.Fatalf("got %.300s", reply)
	}
	l.checkReturned()
	l.sample()
}
