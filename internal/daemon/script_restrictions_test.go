package daemon

import (
	"io"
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
	if failed, err := run(channel + "\n" + block); failed > 0 || err != nil {
		t.Fatal(failed, err)
	}
	restrictions := []string{
		"ALTER AUTHINFO(TYPO) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED)",
		"DEFINE AUTHINFO(NEW) AUTHTYPE(IDPWOS) LIKE(TYPO) CHCKLOCL(REQDADM)",
		"ALTER QMGR CHLAUTH(ENABLED) CMDSCOPE(*)",
		"ALTER CHANNEL(TYPO) CHLTYPE(SVRCONN) MCAUSER('nobody')",
		"ALTER CHANNEL(APP) CHLTYPE(RCVR) SSLCIPH(ANY_TLS13)",
		"DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) SSLPEER('rubbish') REPLACE",
		"DELETE CHANNEL(APP) CMDSCOPE(*)",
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
