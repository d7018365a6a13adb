package authtest

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestRestartByApplyNeedsAuthority(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	port := func() string { return "PORT(" + strings.TrimPrefix(testnet.FreeAddr(t), "127.0.0.1:") + ")" }
	old, next := port(), port()
	const grant = "SET AUTHREC OBJTYPE(LISTENER) PROFILE(L) GROUP('monitors') AUTHADD(%s)"
	r.MQSC("ALTER QMGR CONNAUTH(FILE); DEFINE LISTENER(L) TRPTYPE(TCP) IPADDR('127.0.0.1') %s; START LISTENER(L)\n%s", old,
		recipe(t, "security.md", "GROUP('monitors')"))
	r.MQSC(grant, "DSP,CHG")
	r.addUser("monitor", "monitors")
	send := func(mode apply.Mode, script string) string {
		body, err := json.Marshal(apply.Request{Scripts: []diff.Script{{Name: "script", Text: []byte(script)}}, Mode: mode, ID: "a"})
		check(t, err)
		return r.post(200, r.browser(), "monitor", "/qmgrd/apply", string(body))
	}
	move := "ALTER LISTENER(L) TRPTYPE(TCP) " + next
	contains(t, send(apply.Run, move), `"done":true`, `"failures":[]`, "the restart is refused", "AMQ8135E")
	contains(t, r.MQSC("DISPLAY LSSTATUS(L) PORT"), old)
	r.MQSC(grant, "CTRL")
	contains(t, send(apply.Run, move), `"failures":[]`, `"notInEffect":[]`)
	contains(t, r.MQSC("DISPLAY LSSTATUS(L) PORT"), next)

	// The plan of a user who is not an administrator does not open the files that it names.
	reply := send(apply.DryRun, "ALTER QMGR SSLKEYR('"+filepath.Join(t.TempDir(), "missing")+"')")
	if !strings.Contains(reply, "REFRESH SECURITY TYPE(SSL)") || strings.Contains(reply, "cannot be read") {
		t.Error(reply)
	}
}
