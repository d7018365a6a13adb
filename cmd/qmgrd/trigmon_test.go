package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

func TestTriggerMonitorDeadLettersWithItsUsersAuthority(t *testing.T) {
	r := newRemoteRig(t)
	r.addContext("app", r.https, "--user stranger --password-file password")
	r.mqsc(`DEFINE QLOCAL(DLQ)
DEFINE QLOCAL(INIT)
DEFINE PROCESS(MISSING) APPLICID('./no-such-program')
DEFINE QLOCAL(WORK) TRIGGER TRIGTYPE(EVERY) INITQ(INIT) PROCESS(MISSING)
ALTER QMGR DEADQ(DLQ)
SET AUTHREC OBJTYPE(QMGR) GROUP('others') AUTHADD(CONNECT)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(INIT) GROUP('others') AUTHADD(GET)`)
	shows := func(command, text string) func() bool {
		return func() bool { return strings.Contains(r.mqsc(command), text) }
	}
	monitor := r.start(r.command("qmgrd trigmon @app -q INIT"))
	t.Cleanup(func() { _ = monitor.Process.Kill(); monitor.wait() })
	testnet.Eventually(t, "the monitor to open its queue", shows("DISPLAY QSTATUS(INIT) IPPROCS", "IPPROCS(1)"))

	r.must("qmgrd put QM1 WORK", "without PUT on DLQ\n")
	testnet.Eventually(t, "the refusal", func() bool { return strings.Contains(monitor.stderr.String(), "MQRC_NOT_AUTHORIZED") })
	if !shows("DISPLAY QLOCAL(DLQ) CURDEPTH", "CURDEPTH(0)")() {
		t.Error("a user without PUT has put a dead letter")
	}

	r.mqsc("SET AUTHREC OBJTYPE(QUEUE) PROFILE(DLQ) GROUP('others') AUTHADD(PUT)")
	r.must("qmgrd put QM1 WORK", "with PUT on DLQ\n")
	testnet.Eventually(t, "the dead letter", shows("DISPLAY QLOCAL(DLQ) CURDEPTH", "CURDEPTH(1)"))
	if got := r.must("qmgrd messages count QM1 DLQ", ""); !strings.Contains(got, "INIT") || !strings.Contains(got, "265") {
		t.Errorf("the dead letter: %s", got)
	}
}

func TestDeadLetterRouteGivesNoWayToAnotherQueue(t *testing.T) {
	testtier.Long(t)
	p := startHTTPS(t) // the user "messaging" has authority only for Q, which is DEADQ
	asUser := func(r *http.Request) {
		r.Header.Set("ibm-mq-rest-csrf-token", "x")
		r.SetBasicAuth("messaging", routePassword)
	}
	inner := string(xmitq.AppendDeadLetter(nil, &xmitq.DeadLetter{Reason: 2053, DestQName: "SECRET"}))
	for _, c := range []struct {
		query, body string
		marked      bool
	}{
		{"queue=Q&format=MQSTR", "text", false},
		{"queue=SECRET&format=MQSTR", "text", true},
		{"queue=SECRET%00Q&format=MQSTR", "text", true},
		{"queue=Q&format=MQDEAD", inner, true},
		{"queue=Q&format=MQDEAD%00", inner, true},
	} {
		resp, reply := p.send("POST", api.UndeliverablePath+"?reason=2053&"+c.query, c.body, asUser)
		if resp.StatusCode != http.StatusNoContent {
			t.Fatalf("%s: %s", c.query, reply)
		}
		_, reply = p.send("POST", api.GetPath+"?queue=Q&ack=no&wait=0", "", asUser)
		if !strings.Contains(string(reply), "MQDEAD") || strings.Contains(string(reply), "NORETRY") != c.marked {
			t.Errorf("%s should be marked: %t; got %s", c.query, c.marked, reply)
		}
	}
}
