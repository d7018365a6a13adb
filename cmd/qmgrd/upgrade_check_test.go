package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// Each object whose name begins with OLD needs a step of the upgrade notes, and no other does.
const definitionsBeforeTheUpgrade = `
ALTER AUTHINFO(SYSTEM.DEFAULT.AUTHINFO.IDPWOS) AUTHTYPE(IDPWOS) CHCKCLNT(OPTIONAL)
DEFINE CHANNEL(OLD.ASSERTED) CHLTYPE(SVRCONN) SSLCIPH(ANY_TLS13)
DEFINE CHANNEL(OLD.PLAIN) CHLTYPE(SVRCONN) MCAUSER('app')
DEFINE CHANNEL(GOOD.CLIENTS) CHLTYPE(SVRCONN) MCAUSER('app') SSLCIPH(ANY_TLS13)
DEFINE CHANNEL(OLD.PARTNER) CHLTYPE(RCVR)
DEFINE CHANNEL(GOOD.PARTNER) CHLTYPE(RCVR) MCAUSER('partner')
DEFINE CHANNEL(GOOD.MAPPED) CHLTYPE(RCVR)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(SYSTEM.ADMIN.COMMAND.QUEUE) PRINCIPAL('partner') AUTHADD(PUT,SETALL)
SET AUTHREC OBJTYPE(QUEUE) PROFILE(SYSTEM.ADMIN.COMMAND.QUEUE) PRINCIPAL('app') AUTHADD(PUT)
SET CHLAUTH('GOOD.MAP*') TYPE(QMGRMAP) QMNAME(QM2) MCAUSER('partner')
SET CHLAUTH(GOOD.CLIENTS) TYPE(ADDRESSMAP) ADDRESS('2001:db8::*') USERSRC(NOACCESS)
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('viewer','partner','generic','app') AUTHADD(CONNECT,SETALL,DSP)
SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('blind') AUTHADD(CONNECT,SETALL)
SET AUTHREC OBJTYPE(QMGR) GROUP('monitors') AUTHADD(CONNECT,SETALL,DSP)
SET AUTHREC OBJTYPE(QUEUE) PROFILE('SYSTEM.ADMIN.**') PRINCIPAL('generic') AUTHADD(PUT,SETALL)
SET AUTHREC OBJTYPE(QUEUE) PROFILE('SYSTEM.ADMIN.**') PRINCIPAL('viewer') AUTHADD(PUT)
DEFINE CHANNEL(OLD.VIEWER) CHLTYPE(RCVR) MCAUSER('viewer')
DEFINE CHANNEL(OLD.BY.GROUP) CHLTYPE(RCVR) MCAUSER('monitor')
DEFINE CHANNEL(OLD.BY.ADDRESS) CHLTYPE(RCVR)
SET CHLAUTH('OLD.BY.A*') TYPE(ADDRESSMAP) ADDRESS('127.0.0.1') MCAUSER('viewer')
SET CHLAUTH(OLD.UNDEFINED) TYPE(QMGRMAP) QMNAME(QM3) MCAUSER('viewer')
DEFINE CHANNEL(GOOD.NO.DSP) CHLTYPE(RCVR) MCAUSER('blind')
DEFINE CHANNEL(GOOD.GENERIC.PUT) CHLTYPE(RCVR) MCAUSER('generic')
DEFINE CHANNEL(GOOD.ADMIN) CHLTYPE(RCVR) MCAUSER('boss')
DEFINE CHANNEL(GOOD.VIEWERS) CHLTYPE(SVRCONN) MCAUSER('viewer') SSLCIPH(ANY_TLS13)
SET CHLAUTH(GOOD.VIEWERS) TYPE(ADDRESSMAP) ADDRESS('127.0.0.1') MCAUSER('viewer')
DEFINE QLOCAL(IN)
DEFINE QLOCAL(OUT)
DEFINE SUB('OLD.+QMNAME+') TOPICSTR('price') DEST(OUT)
DEFINE SUB(GOOD.SUB) TOPICSTR('price/+/eu/+') DEST(OUT)
DEFINE FLOW(OLD.DEAD)
DEFINE FNODE(IN) FLOW(OLD.DEAD) NTYPE(MQINPUT) QNAME(IN)
DEFINE FNODE(OUT) FLOW(OLD.DEAD) NTYPE(MQOUTPUT) QNAME(OUT)
DEFINE FLOW(OLD.REPLY)
DEFINE FNODE(IN) FLOW(OLD.REPLY) NTYPE(MQINPUT) QNAME(IN)
DEFINE FNODE(OUT) FLOW(OLD.REPLY) NTYPE(MQREPLY)
DEFINE FWIRE(OLD.REPLY) FROM(IN) TO(OUT)
DEFINE FLOW(GOOD.FLOW)
DEFINE FNODE(IN) FLOW(GOOD.FLOW) NTYPE(MQINPUT) QNAME(IN)
DEFINE FNODE(OUT) FLOW(GOOD.FLOW) NTYPE(MQOUTPUT) QNAME(OUT)
DEFINE FWIRE(GOOD.FLOW) FROM(IN) TO(OUT)
`

func TestCheckFindsTheStepsOfAnUpgrade(t *testing.T) {
	testtier.Long(t)
	previous := testnet.Released(t, testnet.NinthRelease)
	r := &remoteRig{t: t, data: t.TempDir(), home: t.TempDir(), program: previous}
	t.Cleanup(func() { testnet.KillAll(r.data) })
	edit := func(name string, change func(string) string) {
		name = filepath.Join(r.data, "QM1", name)
		text, err := os.ReadFile(name)
		if err == nil {
			err = os.WriteFile(name, []byte(change(string(text))), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	r.must("qmgrd create QM1", "")
	r.must("qmgrd user add QM1 app -g apps", remotePassword+"\n")
	r.must("qmgrd user add QM1 monitor -g monitors", remotePassword+"\n")
	r.must("qmgrd user add QM1 boss -g monitors -g mqm", remotePassword+"\n")
	edit("users", func(text string) string { return strings.Replace(text, ":apps", ":apps, mqm", 1) })
	r.write("auto.mqsc", "ALTER QLOCAL(MISSING) DESCR('x')\nALTER CHANNEL(MISTYPED) CHLTYPE(SVRCONN) MCAUSER('nobody')\n")
	edit("qm.ini", func(text string) string {
		return text + "AutoConfig:\n MQSCConfig=" + filepath.Join(r.home, "auto.mqsc") + "\n"
	})
	r.must("qmgrd start QM1 --detach", "")
	r.mqsc(definitionsBeforeTheUpgrade)
	r.must("qmgrd stop QM1 -w", "")

	r.program = ""
	wantWarnings := func(patterns ...string) {
		t.Helper()
		got := r.run("qmgrd check QM1", "")
		if got.code != 0 || strings.Count(got.stdout, "warning: ") != len(patterns) || strings.Contains(got.stdout, `"GOOD`) {
			t.Errorf("want %d warnings: %v", len(patterns), got)
		}
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(got.stdout) {
				t.Errorf("no %s in %v", pattern, got)
			}
		}
	}
	steps := []string{`asserts a user.*: "OLD.ASSERTED"\.`, `without TLS: "OLD.PLAIN"\.`, `initiation queue: "OLD.PARTNER"\.`,
		`ambiguous.*"2001:db8::\*"`, `inserts.*"OLD.\+QMNAME\+"\.`, `"OLD.DEAD" no longer starts: node IN`,
		`"OLD.DEAD" no longer starts: no wire leads`, `reply only.*"OLD.REPLY"\.`, `auto.mqsc": the command on line 2 restricts`,
		`any command: "partner"\.`, `user "app" is now in every group of "apps, mqm"`,
		`see the network.*: "OLD.BY.A\* mapped to viewer", "OLD.BY.GROUP as monitor", "OLD.UNDEFINED mapped to viewer", ` +
			`"OLD.VIEWER as viewer"\..*AUTHRMV\(DSP\)`}
	wantWarnings(steps...)
	if got := r.run("qmgrd start QM1 --detach", ""); got.code == 0 {
		t.Fatalf("the script did not stop the start: %v", got)
	}
	wantWarnings(steps...)

	r.write("auto.mqsc", "")
	r.must("qmgrd start QM1 --detach", "")
	r.must("qmgrd stop QM1 -w", "")
	wantWarnings()
}
