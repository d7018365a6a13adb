package administration_test

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestClientIsNamedByItsConnectionAndNotByAProcess(t *testing.T) {
	n := testnet.Start(t, "QM1", testnet.Options{Embedded: true})
	n.MQSC("DEFINE QLOCAL(Q)\nDEFINE QMODEL(M) DEFTYPE(PERMDYN)\nDELETE QLOCAL(SYSTEM.PROTECTION.POLICY.QUEUE)")
	next, c := n.Trace("queue=*"), n.Connect()
	if _, err := c.Open(t.Context(), "SYSTEM.PROTECTION.POLICY.QUEUE", mq.Input); err == nil {
		t.Fatal("the policy queue exists")
	}
	if err := c.Put1(t.Context(), "Q", persistent("x"), mq.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	put := next()
	if text := put.Text(); put.Queue != "Q" || strings.Contains(text, "pid=") || !strings.Contains(text, "connection="+put.Connection) {
		t.Fatalf("the first event is %s", text)
	}

	q, err := c.Open(t.Context(), "M", mq.Input)
	if err != nil {
		t.Fatal(err)
	}
	created := n.Changes(q.Name())[0]
	if text := created.Text(); strings.Contains(text, "pid") || !strings.Contains(text, "connection "+put.Connection) {
		t.Errorf("the change log has %s", text)
	}
	if pid := n.Attr("DISPLAY CONN("+put.Connection+") PID", "PID"); pid != "0" {
		t.Errorf("DISPLAY CONN shows the process %s", pid)
	}

	if _, err := n.TryMQSC("STOP CONN(" + put.Connection + ") EXTCONN(" + strings.Repeat("AB", 16) + ")"); err == nil {
		t.Error("STOP CONN ignored EXTCONN")
	}
	n.MQSC("STOP CONN(%s) EXTCONN(%s)", put.Connection, n.Attr("DISPLAY CONN("+put.Connection+")", "EXTCONN"))
	<-c.Done()
}
