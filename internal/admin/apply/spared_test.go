package apply_test

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// undoApply runs the undo of the test's applies, and returns its script.
func undoApply(t *testing.T, n *testnet.Node) string {
	return runPlan(t, n, n.Undo(apply.UndoRequest{Apply: "test"})).Script()
}

func TestUndoLeavesAChannelThatStaysGuarded(t *testing.T) {
	const channel = "DEFINE CHANNEL(IN) CHLTYPE(SVRCONN) MCAUSER('till')\n"
	const alter = "ALTER CHANNEL(IN) CHLTYPE(SVRCONN) DESCR('x')"
	const generic = "SET CHLAUTH('I*') TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS)"
	const own = `SET CHLAUTH(IN) TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS)
SET CHLAUTH(IN) TYPE(ADDRESSMAP) ADDRESS('10.1.0.1') USERSRC(CHANNEL)`
	const passwords = "DEFINE AUTHINFO(I) AUTHTYPE(IDPWOS) CHCKCLNT(REQUIRED); ALTER QMGR CONNAUTH(I)"
	for name, c := range map[string]struct {
		before, applied, byHand string
		stay                    []string
	}{
		"own rules":     {"", channel + own, alter, []string{"ADDRESS('*')", "10.1.0.1"}},
		"generic rule":  {"", channel + generic, alter, []string{"CHLAUTH('I*')"}},
		"later channel": {"", generic, channel, []string{"CHLAUTH('I*')"}},
		"later MCAUSER": {channel, generic, "ALTER CHANNEL(IN) CHLTYPE(SVRCONN) MCAUSER('boss')", []string{"CHLAUTH('I*')"}},
		"CHLAUTH":       {"ALTER QMGR CHLAUTH(DISABLED)", channel + own + "\nALTER QMGR CHLAUTH(ENABLED)", alter, nil},
		"CONNAUTH":      {"", channel + passwords, alter, []string{"CONNAUTH('I')", "AUTHINFO('I')"}},
	} {
		t.Run(name, func(t *testing.T) {
			n := start(t)
			n.MQSC("ALTER QMGR CHLAUTH(ENABLED) CONNAUTH(' '); REFRESH SECURITY TYPE(CONNAUTH)\n%s", c.before)
			mustApply(t, n, c.applied+"\nSET CHLAUTH(OTHER) TYPE(ADDRESSMAP) ADDRESS('10.9.*') USERSRC(NOACCESS)", false)
			n.MQSC("%s", c.byHand)
			script := undoApply(t, n)
			contains(t, script, "because channel IN stays")
			after := export(n)
			contains(t, after, c.stay...)
			if strings.Contains(after, "10.9.*") || n.Attr("DISPLAY QMGR CHLAUTH", "CHLAUTH") != "ENABLED" {
				t.Error(script)
			}
		})
	}
}

func TestUndoLeavesATopicThatStaysItsRecords(t *testing.T) {
	n := start(t)
	n.MQSC("SET AUTHREC PROFILE('**') OBJTYPE(TOPIC) GROUP('g','h') AUTHADD(PUB,SUB)")
	mustApply(t, n, `DEFINE TOPIC(T.A) TOPICSTR('t'); SET AUTHREC PROFILE(T.A) OBJTYPE(TOPIC) GROUP('g') AUTHADD(SUB)
SET AUTHREC PROFILE('T.*') OBJTYPE(TOPIC) GROUP('h') AUTHADD(SUB)`, false)
	n.MQSC("ALTER TOPIC(T.A) DESCR('x')")
	contains(t, undoApply(t, n), "because topic T.A stays")
	contains(t, export(n), "PROFILE('T.A')", "PROFILE('T.*')")
}

func TestPruneGivesNoAccessToWhatItSpares(t *testing.T) {
	n := start(t)
	n.MQSC("ALTER QMGR CHLAUTH(ENABLED); SET AUTHREC PROFILE('**') OBJTYPE(QUEUE) GROUP('g') AUTHADD(GET)")
	n.MQSC("SET CHLAUTH('SYSTEM.M*') TYPE(ADDRESSMAP) ADDRESS('*') MCAUSER('u')")
	saved := export(n)
	n.MQSC(`DEFINE QLOCAL(SYSTEM.MINE); SET AUTHREC PROFILE(SYSTEM.MINE) OBJTYPE(QUEUE) GROUP('g') AUTHADD(INQ)
SET AUTHREC PROFILE(SYSTEM.MINE) OBJTYPE(QUEUE) GROUP('extra') AUTHADD(GET)
DEFINE CHANNEL(SYSTEM.MINE) CHLTYPE(RCVR); SET CHLAUTH(SYSTEM.MINE) TYPE(ADDRESSMAP) ADDRESS('*') USERSRC(NOACCESS)`)
	contains(t, mustApply(t, n, saved, true), "because queue SYSTEM.MINE stays", "because channel SYSTEM.MINE stays", "GROUP('extra')")
	contains(t, export(n), "CHLAUTH('SYSTEM.MINE')", "PROFILE('SYSTEM.MINE')")
}

func TestUndoOpensNothingAfterSkippedChanges(t *testing.T) {
	rng := testnet.Rand(t)
	for range testnet.Rounds(t, 5, 100) {
		t.Run("", func(t *testing.T) {
			n := start(t)
			n.MQSC("ALTER QMGR CHLAUTH(ENABLED) CONNAUTH(' '); REFRESH SECURITY TYPE(CONNAUTH)")
			changeAtRandom(rng, n, 10, accessTemplates)
			saved := export(n)
			n.MQSC("DEFINE CHANNEL(IN) CHLTYPE(SVRCONN) MCAUSER('w'); DEFINE QLOCAL(A); DEFINE QLOCAL(APP.X)")
			changeAtRandom(rng, n, 15, accessTemplates)
			next := export(n)
			if plan := n.Apply(saved, apply.DryRun, true); !plan.Failed() {
				runPlan(t, n, plan)
			}
			if r := n.Apply(next+"DEFINE QLOCAL(MARK)", apply.Run, true); r.Failed() {
				contains(t, r.Text(), "in every order")
				return
			}
			n.MQSC("ALTER CHANNEL(IN) CHLTYPE(SVRCONN) DESCR('x'); ALTER QLOCAL(A) DESCR('x'); ALTER QLOCAL(APP.X) DESCR('x')")
			changeAtRandom(rng, n, 3, accessTemplates)
			now, undo := accessOf(n), n.Undo(apply.UndoRequest{Apply: "test"})
			n.MQSC("DISPLAY QMGR\n%s", undo.Script())
			for access := range accessOf(n) {
				ofKept := strings.HasPrefix(access, "A ") || strings.HasPrefix(access, "APP.X ") || strings.Contains(access, " as ")
				if ofKept && !now[access] {
					t.Errorf("%s after\n%s", access, undo.Script())
				}
			}
		})
	}
}
