package daemon

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/auth"
)

func TestOnlyAFailedRestrictionEndsTheAutomaticConfiguration(t *testing.T) {
	d := startDaemon(t, Options{DataDir: t.TempDir(), Name: "QM1", Create: true, Log: io.Discard})
	run := func(text string) (failed int, err error) {
		s := &script{startup: d.startup, name: "auto.mqsc", id: auth.System("root"), auto: true}
		err = s.run(t.Context(), strings.NewReader(text))
		return s.failed, err
	}
	const (
		channel = "DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) MCAUSER('app')"
		block   = "SET CHLAUTH(APP) TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS)"
		badRule = "SET CHLAUTH(APP) TYPE(ADDRESSMAP) ADDRESS('10.0.0.0/8') "
	)
	if failed, err := run(channel + "\n" + block + "\n" + defineListener(t) + "START LISTENER(L)"); failed > 0 || err != nil {
		t.Fatal(failed, err)
	}
	restrictions := []string{
		"ALTER AUTHINFO(TYPO) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED)",
		"DEFINE AUTHINFO(NEW) AUTHTYPE(IDPWOS) LIKE(TYPO) CHCKLOCL(REQDADM)",
		"ALTER QMGR CHLAUTH(ENABLED) CMDSCOPE(*)",
		"ALTER CHANNEL(TYPO) CHLTYPE(SVRCONN) MCAUSER('nobody')",
		"ALTER CHANNEL(APP) CHLTYPE(RCVR) SSLCIPH(ANY_TLS13)",
		"DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) SSLPEER('rubbish') REPLACE",
		"DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) LIKE(TYPO) REPLACE",
		"DEFINE LISTENER(L) TRPTYPE(TCP) LIKE(TYPO) REPLACE",
		"DEFINE AUTHINFO(SYSTEM.DEFAULT.AUTHINFO.IDPWOS) AUTHTYPE(IDPWOS) LIKE(TYPO) REPLACE",
		"DELETE CHANNEL(APP) CMDSCOPE(*)",
		"DELETE LISTENER(L)", // the script has started it
		"ALTER LISTENER(TYPO) TRPTYPE(TCP) IPADDR('127.0.0.1')",
		badRule + "USERSRC(NOACCESS)",
		badRule + "USERSRC(MAP) MCAUSER('app')",
		badRule + "USERSRC(CHANNEL) CHCKCLNT(REQUIRED)",
		"SET CHLAUTH('*') TYPE(BLOCKADDR) ADDRLIST('2001:db8::*')",
		"SET CHLAUTH(APP) TYPE(USERMAP) ADDRESS('*') ACTION(REMOVE)",
		"SET AUTHREC OBJTYPE(QUEUE) PROFILE(Q) PRINCIPAL('app') AUTHRMV(GET,PUB)",
		"DELETE AUTHREC OBJTYPE(QUEUE) PROFILE(' ') PRINCIPAL('app')",
	}
	for _, text := range restrictions {
		if _, err := run(text); err == nil || !strings.Contains(err.Error(), "auto.mqsc:1") || !strings.Contains(err.Error(), "restricts access") {
			t.Errorf("%s: %v", text, err)
		}
	}
	for _, text := range []string{
		channel,
		block,
		"ALTER QLOCAL(TYPO) MAXDEPTH(9)",
		"ALTER AUTHINFO(TYPO) AUTHTYPE(IDPWOS) CHCKCLNT(NONE)",
		"ALTER QMGR CHLAUTH(DISABLED) CONNAUTH(' ') CMDSCOPE(*)",
		"ALTER QMGR CHLAUTH(ENABLED) CMDSCOPE(QM2)",
		"ALTER CHANNEL(TYPO) CHLTYPE(SVRCONN) MCAUSER('mqm') DESCR('x')",
		"ALTER CHANNEL(SYSTEM.ADMIN.SVRCONN) CHLTYPE(SVRCONN) MCAUSER('nobody')",
		"DEFINE CHANNEL(NEW) CHLTYPE(SVRCONN) SSLPEER('rubbish')",
		"DEFINE CHANNEL(NEW) CHLTYPE(SVRCONN) LIKE(TYPO) REPLACE",
		"DELETE LISTENER(TYPO)",
		"STOP LISTENER(TYPO)",
		"DELETE CHANNEL(TYPO)",
		"STOP CHANNEL(TYPO)",
		badRule + "USERSRC(CHANNEL)",
		badRule + "USERSRC(NOACCESS) WARN(YES)",
		"SET CHLAUTH(TYPO) TYPE(ADDRESSMAP) ADDRESS('*') ACTION(REMOVE)",
		"SET AUTHREC OBJTYPE(QUEUE) PROFILE(Q) PRINCIPAL('app') AUTHADD(GET,PUB)",
		"DELETE AUTHREC OBJTYPE(QUEUE) PROFILE(TYPO) PRINCIPAL('app')",
	} {
		if failed, err := run(text); failed != 1 || err != nil {
			t.Errorf("%s: %d commands failed, %v", text, failed, err)
		}
	}
}

func defineListener(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return fmt.Sprintf("DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(%d) CONTROL(QMGR)\n", l.Addr().(*net.TCPAddr).Port)
}

func TestScriptDeletesAListenerThatStartedBeforeIt(t *testing.T) {
	d := startDaemon(t, Options{DataDir: t.TempDir(), Name: "QM1", Create: true, Log: io.Discard})
	for _, c := range []struct {
		script    string
		listeners int
	}{{defineListener(t) + "START LISTENER(L)", 1}, {"DELETE LISTENER(L)\n" + defineListener(t), 1}, {"DELETE LISTENER(L)", 0}} {
		name := filepath.Join(t.TempDir(), "start.mqsc")
		if err := os.WriteFile(name, []byte(c.script), 0o600); err != nil {
			t.Fatal(err)
		}
		d.startup.opt.Scripts = []string{name}
		if err := d.startup.runScripts(t.Context()); err != nil || len(d.startup.listeners.Bound()) != c.listeners {
			t.Errorf("%s: %v, and these listen: %v", c.script, err, d.startup.listeners.Bound())
		}
	}
}
