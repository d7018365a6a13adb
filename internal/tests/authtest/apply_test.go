package authtest

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
)

func TestApplyNeedsTheAuthorityOfItsCommands(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.MQSC("ALTER QMGR CONNAUTH(FILE); DEFINE QLOCAL(MINE); DEFINE QLOCAL(PAYROLL)\n%s\n%s", recipe(t, "security.md", "GROUP('monitors')"),
		"SET AUTHREC OBJTYPE(QUEUE) PROFILE(MINE) GROUP('monitors') AUTHADD(DSP,CHG)")
	r.addUser("monitor", "monitors")
	send := func(mode apply.Mode, script string) string {
		body, err := json.Marshal(apply.Request{Scripts: []diff.Script{{Name: "script", Text: []byte(script)}}, Mode: mode, ID: "a"})
		check(t, err)
		return r.post(200, r.browser(), "monitor", "/qmgrd/apply", string(body))
	}
	const mine, payroll = "ALTER QLOCAL(MINE) MAXDEPTH(7)\n", "ALTER QLOCAL(PAYROLL) MAXDEPTH(7)\n"
	contains(t, send(apply.DryRun, mine+payroll), "PAYROLL", `"failures":[]`)
	contains(t, send(apply.Run, mine+payroll), "AMQ8135E")
	contains(t, r.MQSC("DISPLAY QLOCAL(MINE) MAXDEPTH"), "MAXDEPTH(5000)")
	contains(t, send(apply.Run, mine), `"done":true`, `"failures":[]`)
	contains(t, r.MQSC("DISPLAY QLOCAL(MINE) MAXDEPTH"), "MAXDEPTH(7)")

	r.MQSC("ALTER QMGR KEYRPWD('secret')")
	if reply := send(apply.DryRun, "ALTER QMGR KEYRPWD('guess') DESCR('x')"); strings.Contains(reply, "stored as a hash") {
		t.Errorf("a hidden password is taken for a hash: %s", reply)
	}

	body, err := json.Marshal(apply.Request{Scripts: []diff.Script{{Name: "script", Text: []byte(mine)}}, Mode: apply.DryRun, Prune: true, ID: "a"})
	check(t, err)
	contains(t, r.post(400, r.browser(), "monitor", "/qmgrd/apply", string(body)), "only an administrator may use --prune")
}
