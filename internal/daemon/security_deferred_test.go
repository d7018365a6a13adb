package daemon

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqsc"
)

func TestDeferredCommandsRefuseThePeersThatTheyConcern(t *testing.T) {
	const nobody, channel, everybody = "nobody", "APP", "everybody"
	for text, want := range map[string]string{
		"SET CHLAUTH(APP) TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS)": everybody,
		"SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('shop') AUTHRMV(CONNECT)":     everybody,
		"DELETE AUTHREC OBJTYPE(QUEUE) PROFILE(PAY) PRINCIPAL('shop')":     everybody,
		"DEFINE AUTHINFO(A) AUTHTYPE(IDPWOS) REPLACE":                      everybody,
		"ALTER QMGR SSLFIPS(YES) CMDSCOPE(*)":                              everybody,
		"ALTER QMGR CONNAUTH(A) CMDSCOPE(QM1)":                             everybody,
		"DEFINE CHANNEL(APP) CHLTYPE(SVRCONN) QSGDISP(GROUP) REPLACE":      channel,
		"DELETE CHANNEL(APP) QSGDISP(GROUP)":                               channel,
		"STOP CHANNEL(APP) CMDSCOPE(*)":                                    channel,
		"ALTER QMGR CONNAUTH(A) CMDSCOPE(QM2)":                             nobody,
		"ALTER QMGR DESCR(A) CMDSCOPE(*)":                                  nobody,
		"DISPLAY CHANNEL(APP) CMDSCOPE(*)":                                 nobody,
		"DEFINE QLOCAL(APP) QSGDISP(GROUP)":                                nobody,
	} {
		command, syntax := mqsc.ParseSource(&mqsc.Source{Text: text})
		if syntax != nil {
			t.Fatalf("%s: %v", text, syntax)
		}
		d := &security{process: &process{opt: Options{Name: "QM1"}}}
		c := deferredCommand{script: &script{startup: &startup{process: d.process}}, command: command}
		check := func(state, want string) {
			got := nobody
			if d.awaitedRule("") != nil && d.awaitedRule("OTHER") != nil {
				got = everybody
			} else if d.awaitedRule("APP") != nil {
				got = channel
			}
			if got != want {
				t.Errorf("%s, %s: refuses %s, want %s", text, state, got, want)
			}
		}
		d.awaitRule(c, false)
		check("waiting", want)
		if want == channel {
			want = everybody
		}
		d.setMissingRules(d.failedRule(c, false))
		check("failed", want)
		c.script.auto = true
		d.setMissingRules(d.failedRule(c, false))
		check("failed in the automatic configuration", nobody)
		d.setMissingRules(d.failedRule(c, true))
		check("a failed restriction of the automatic configuration", everybody)
		c.script.auto, d.opt.Lenient = false, true
		d.setMissingRules(d.failedRule(c, false))
		check("failed in a lenient start", nobody)
		d.cfg.FailOpen = true
		d.awaitRule(c, false)
		check("waiting with FailClosed=NO", nobody)
	}
}
