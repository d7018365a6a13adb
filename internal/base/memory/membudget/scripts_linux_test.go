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

// postDeployment returns the body of the reply.
func postDeployment(t *testing.T, node *testnet.Node, script string) string {
	body, err := json.Marshal(deploy.Request{Scripts: []diff.Script{{Name: "script", Text: []byte(script)}}})
	check(t, err)
	request, err := http.NewRequest(http.MethodPost, "http://localhost"+api.DeployPath, bytes.NewReader(body))
	check(t, err)
	request.Header.Set("ibm-mq-rest-csrf-token", "x")
	reply, err := node.HTTP().Do(request)
	check(t, err)
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	check(t, err)
	return string(text)
}

func TestDeploymentsStayWithinTheHardLimit(t *testing.T) {
	testtier.Long(t)
	l := startLeak(t, cgroupVariable+"=%d")
	l.node.MQSC("DEFINE QLOCAL(OUT)")
	comments := func(percent int) string {
		return strings.Repeat("*"+strings.Repeat(" ", 1022)+"\n", l.limit<<10*percent/100)
	}
	var queues strings.Builder
	for i := range l.limit * 2000 {
		fmt.Fprintf(&queues, "DEFINE QLOCAL(Q%d)\n", i)
	}
	var flows strings.Builder // their definitions fit, but not the compiled flows
	for i := range l.limit * 120 {
		fmt.Fprintf(&flows, "DEFINE FLOW(F%d)\nDEFINE FNODE(IN) FLOW(F%[1]d) NTYPE(MQINPUT) QNAME(IN)\n", i)
		fmt.Fprintf(&flows, "DEFINE FNODE(OUT) FLOW(F%d) NTYPE(MQOUTPUT) QNAME(OUT)\nDEFINE FWIRE(F%[1]d) FROM(IN) FTERM(OUT) TO(OUT)\n", i)
	}
	for _, refused := range []struct{ script, want string }{
		{comments(44), "the scripts do not fit"},
		{queues.String(), "commands do not fit"},
		{queues.String(), "commands do not fit"},                    // while the first one is still counted as in use
		{flows.String(), "E: the deployment's commands do not fit"}, // no script is named, because all have been read
	} {
		if reply := postDeployment(t, l.node, refused.script+copyingFlow); !strings.Contains(reply, refused.want) {
			t.Fatalf("got %.300s, want %q", reply, refused.want)
		}
		l.sample()
	}
	l.node.Diff("DEFINE QLOCAL(SMALL)")
	if _, err := l.node.TryMQSC("DISPLAY QLOCAL(Q0)"); err == nil {
		t.Error("a refused deployment has defined a queue")
	}
	t.Log(postDeployment(t, l.node, comments(42)+copyingFlow))
	l.node.Put("IN", "copied")
	l.node.Get("OUT")
	l.checkPeak(1)
}
