package apply_test

import (
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// nextInstant returns a time after every entry so far. The log has milliseconds.
func nextInstant() time.Time {
	at := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
	time.Sleep(time.Until(at))
	return at
}

func TestUndoRestoresAnExport(t *testing.T) {
	testtier.Long(t)
	restores(t, func(t *testing.T, n *testnet.Node, _ string, since time.Time) *apply.Report {
		return runPlan(t, n, n.Undo(apply.UndoRequest{Since: since}))
	})
}

func TestUndoOfNewESQLLacksNoSource(t *testing.T) {
	n := start(t)
	since := nextInstant()
	n.MQSC("DEFINE ESQL(E) SOURCE('-- a'); DEFINE ESQL(E) SOURCE('-- b') REPLACE; DEFINE ESQL(F) SOURCE('-- a'); DELETE ESQL(F)")
	if script := n.Undo(apply.UndoRequest{Since: since}).Script(); script != "DELETE ESQL('E')\n" {
		t.Error(script)
	}
}

func TestUndoNamesWhatItCannotRestore(t *testing.T) {
	n := start(t)
	n.MQSC(`DEFINE QLOCAL(GONE) MAXDEPTH(7); DEFINE CHANNEL(C) CHLTYPE(CLNTCONN) CONNAME('127.0.0.1') PASSWORD('hush')
DEFINE ESQL(E) SOURCE('-- a'); DEFINE QLOCAL(A); DEFINE QLOCAL(B)`)
	n.Put("GONE", "lost")
	since := nextInstant()
	n.MQSC(`DELETE QLOCAL(GONE) PURGE; DELETE CHANNEL(C); DEFINE ESQL(E) SOURCE('-- b') REPLACE; DEFINE QLOCAL(NEW)
DEFINE SUB(S) TOPICSTR('s') DESTCLAS(MANAGED); ALTER QLOCAL(A) MAXDEPTH(1); ALTER QLOCAL(B) MAXDEPTH(1)`)
	n.Put("NEW", "kept")
	managed := n.Attr("DISPLAY SUB(S)", "DEST")
	n.Put(managed, "kept")
	script := n.Undo(apply.UndoRequest{Since: since}).Script()
	contains(t, script, "ALTER QLOCAL('B') MAXDEPTH(5000)\nALTER QLOCAL('A') MAXDEPTH(5000)\nDEFINE QLOCAL('GONE') MAXDEPTH(7)\n",
		"QLOCAL(GONE): the messages that were discarded (1)", "the password in PASSWORD", "ESQL(E): its source", "*   DELETE QLOCAL('NEW')")
	n.MQSC("%s", script)
	if n.Depth("NEW") != 1 || n.Depth(managed) != 1 || strings.Contains(script, "hush") {
		t.Error(script)
	}
}

func TestUndoOfAnApplyKeepsOtherChanges(t *testing.T) {
	n := start(t)
	n.MQSC("DEFINE QLOCAL(A)")
	mustApply(t, n, "DEFINE QLOCAL(A) MAXDEPTH(7) DESCR('applied')", false)
	n.MQSC("ALTER QLOCAL(A) DESCR('by hand') DEFPSIST(YES)")
	contains(t, n.Undo(apply.UndoRequest{Apply: "test"}).Script(), "ALTER QLOCAL('A') MAXDEPTH(5000)\n", "DESCR(), because a later change")
}

func TestUndoGivesNoAccessToAQueueThatStays(t *testing.T) {
	n := start(t)
	n.MQSC("SET AUTHREC PROFILE('**') OBJTYPE(QUEUE) GROUP('g','h') AUTHADD(GET)")
	mustApply(t, n, `DEFINE QLOCAL(NEW.A); DEFINE QLOCAL(EMPTY)
SET AUTHREC PROFILE(NEW.A) OBJTYPE(QUEUE) GROUP('g') AUTHADD(NONE); SET AUTHREC PROFILE('NEW.*') OBJTYPE(QUEUE) GROUP('h') AUTHADD(NONE)
SET AUTHREC PROFILE('NEW.*') OBJTYPE(QUEUE) GROUP('i') AUTHADD(GET); SET AUTHREC PROFILE(EMPTY) OBJTYPE(QUEUE) GROUP('g') AUTHADD(NONE)`, false)
	n.Put("NEW.A", "secret")
	script := n.Undo(apply.UndoRequest{Apply: "test"}).Script()
	contains(t, script, "because queue NEW.A stays")
	n.MQSC("%s", script)
	after := export(n)
	contains(t, n.MQSC("DISPLAY AUTHREC PROFILE(NEW.A) MATCH(EXACT)"), "ENTITY(g)")
	contains(t, n.MQSC("DISPLAY AUTHREC PROFILE('NEW.*') MATCH(EXACT)"), "ENTITY(h)")
	if strings.Contains(after, "EMPTY") || strings.Contains(after, "GROUP('i')") {
		t.Error(script)
	}
}

func TestUndoKeepsNewObjectsThatOthersHaveChanged(t *testing.T) {
	n := start(t)
	mustApply(t, n, `DEFINE QLOCAL(AGAIN); DEFINE QLOCAL(BACK); SET CHLAUTH('*') TYPE(BLOCKADDR) ADDRLIST('10.1.*')
SET AUTHREC PROFILE('X.*') OBJTYPE(QUEUE) GROUP('g') AUTHADD(PUT); DEFINE FLOW(F)`, false)
	n.MQSC(`DELETE QLOCAL(AGAIN); DEFINE QLOCAL(AGAIN); ALTER QLOCAL(BACK) MAXDEPTH(1); ALTER QLOCAL(BACK) MAXDEPTH(5000)
SET CHLAUTH('*') TYPE(BLOCKADDR) ADDRLIST('10.2.*') ACTION(ADD); SET AUTHREC PROFILE('X.*') OBJTYPE(QUEUE) GROUP('g') AUTHADD(GET)
DEFINE FNODE(N) FLOW(F) NTYPE(TRACE)`)
	script := n.Undo(apply.UndoRequest{Apply: "test"}).Script()
	contains(t, script, "QLOCAL(AGAIN): its absence", "BLOCKADDR): its absence", "FLOW(F): its absence", "DELETE QLOCAL('BACK')", "AUTHRMV(PUT)")
	n.MQSC("%s", script)
	contains(t, export(n), "QLOCAL('AGAIN')", "10.2.*", "FNODE('N')")
}

func TestUndoGrantsNothingAfterALaterWithdrawal(t *testing.T) {
	const record = "AUTHREC PROFILE('A.*') OBJTYPE(QUEUE) GROUP('g') "
	for _, c := range []struct{ applied, byHand, named string }{
		{"SET " + record + "AUTHADD(PUT)", "SET " + record + "AUTHRMV(ALL)", "the authority GET, because"},
		{"SET " + record + "AUTHADD(PUT)", "DELETE " + record + "; SET " + record + "AUTHADD(PUT)", "the authority GET, because"},
		{"DELETE " + record, "SET " + record + "AUTHADD(GET); DELETE " + record, "has removed it again"},
	} {
		t.Run(c.byHand, func(t *testing.T) {
			n := start(t)
			n.MQSC("SET " + record + "AUTHADD(PUT,GET)")
			mustApply(t, n, c.applied, false)
			n.MQSC("%s", c.byHand)
			undo := n.Undo(apply.UndoRequest{Apply: "test"})
			if contains(t, undo.Script(), c.named); len(undo.Plan) > 0 {
				t.Error(undo.Script())
			}
		})
	}
}

func TestSecondUndoHasNothingToSay(t *testing.T) {
	n := start(t)
	n.MQSC(`DEFINE QLOCAL(TRIAL) MAXDEPTH(7); DEFINE QALIAS(KIND); DEFINE QLOCAL(A); DEFINE TOPIC(T) TOPICSTR('t')
DEFINE SUB(S) TOPICSTR('s') DEST(A); DEFINE SUB(M) TOPICSTR('m') DESTCLAS(MANAGED)
SET AUTHREC PROFILE(A) OBJTYPE(QUEUE) GROUP('g','h') AUTHADD(GET); SET CHLAUTH(C) TYPE(ADDRESSMAP) ADDRESS('*') MCAUSER('u')`)
	mustApply(t, n, `DEFINE QLOCAL(KIND); DEFINE QLOCAL(NEW); DEFINE QLOCAL(A) DESCR('a'); DEFINE TOPIC(T) TOPICSTR('u')
SET AUTHREC PROFILE(A) OBJTYPE(QUEUE) GROUP('g','i') AUTHADD(PUT); DELETE AUTHREC PROFILE(A) OBJTYPE(QUEUE) GROUP('h')
DELETE QLOCAL(TRIAL); DELETE SUB(S); DELETE SUB(M); SET CHLAUTH(C) TYPE(ADDRESSMAP) ADDRESS('*') ACTION(REMOVE)`, false)
	undoApply(t, n)
	if script := n.Undo(apply.UndoRequest{Apply: "test"}).Script(); script != "* Nothing to change.\n" {
		t.Error(script)
	}
}

func TestRestoredCorrelIDIsNoDrift(t *testing.T) {
	n := start(t)
	const sub = "DEFINE QLOCAL(AUDIT); DEFINE TOPIC(PRICES) TOPICSTR('p'); DEFINE SUB(PRICES) TOPICOBJ(PRICES) DEST(AUDIT)"
	base := export(n)
	mustApply(t, n, sub, false)
	old, since := n.Attr("DISPLAY SUB(PRICES)", "DESTCORL"), nextInstant()
	n.MQSC("DELETE SUB(PRICES)")
	runPlan(t, n, n.Undo(apply.UndoRequest{Since: since}))
	noDrift(t, n, base+sub)
	mustApply(t, n, sub+" USERDATA('d')", false)
	if now := n.Attr("DISPLAY SUB(PRICES)", "DESTCORL"); now != old {
		t.Errorf("DESTCORL has changed from %s to %s", old, now)
	}
	n.MQSC("ALTER SUB(PRICES) DESTCORL(%s)", strings.Repeat("01", 24))
	contains(t, mustApply(t, n, sub, false), n.Attr("DISPLAY SUB(PRICES)", "SUBID"))
}
