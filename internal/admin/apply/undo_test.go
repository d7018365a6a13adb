package apply_test

import (
	"slices"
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
	var since time.Time
	mark := func(*testnet.Node) { since = nextInstant() }
	restores(t, slices.Concat(objectTemplates, accessTemplates), mark, func(n *testnet.Node, _ string) string {
		plan := n.Undo(apply.UndoRequest{Since: since}).Script()
		n.MQSC("%s", plan)
		return plan
	})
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
