package operations_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestGatewayRepliesEqualDirectOnes(t *testing.T) {
	a, b := testnet.Start(t, "A", testnet.Options{}), testnet.Start(t, "B", testnet.Options{})
	testnet.Channel(a, b, "")
	testnet.Channel(b, a, "")
	b.MQSC("ALTER CHANNEL(A.B) CHLTYPE(RCVR) MCAUSER('mqm')")
	post := func(via *testnet.Node, gateway, body string, status int) (reply any) {
		t.Helper()
		request, _ := http.NewRequest(http.MethodPost, "http://qm/ibmmq/rest/v2/admin/action/qmgr/B/mqsc", strings.NewReader(body))
		request.Header.Set("ibm-mq-rest-csrf-token", "x")
		request.Header.Set("ibm-mq-rest-gateway-qmgr", gateway)
		resp, err := via.HTTP().Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if err := json.NewDecoder(resp.Body).Decode(&reply); err != nil || resp.StatusCode != status {
			t.Fatalf("%s: %s %v %v", body, resp.Status, reply, err)
		}
		return reply
	}
	const define = `{"type":"runCommandJSON","command":"define","qualifier":"qlocal","name":"q.lower",
		"parameters":{"descr":"it's (a)   B(c)","share":"no","defpsist":"yes","maxdepth":7,"replace":"yes"}}`
	post(a, "", define, http.StatusNotFound)
	post(a, "OTHER", define, http.StatusNotFound)
	post(a, "A", define, http.StatusOK)
	b.WaitFor("DISPLAY QLOCAL('q.lower')", "it's (a)   B(c)", "NOSHARE", "DEFPSIST(YES)")
	b.MQSC("DEFINE NAMELIST(N) NAMES(A,B,C)")
	bodies := []string{define, `{"type":"runCommand","parameters":{"command":"DISPLAY QMODEL(*)"}}`}
	for qualifier, name := range map[string]string{"queue": "q*", "qstatus": "q.lower", "channel": "*", "namelist": "*", "qlocal": "MISSING", "qmgr": ""} {
		bodies = append(bodies, fmt.Sprintf(`{"type":"runCommandJSON","command":"display","qualifier":%q,"name":%q,"responseParameters":["all"]}`, qualifier, name))
	}
	for _, body := range bodies {
		if diff := cmp.Diff(post(b, "", body, http.StatusOK), post(a, "A", body, http.StatusOK)); diff != "" {
			t.Errorf("%s\n%s", body, diff)
		}
	}
}
