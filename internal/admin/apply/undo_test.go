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
