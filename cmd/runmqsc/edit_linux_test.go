package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// editWith makes a shell script the editor, and types \e.
func (s *shell) editWith(script, argument string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, "editor"), []byte(script), 0o600); err != nil {
		s.t.Fatal(err)
	}
	s.send(`\e ` + argument + "\r")
}

func TestEditRunsOnlyWhatWasSaved(t *testing.T) {
	s := startShell(t, nil, nil)
	s.send("clear ql(A)\r")
	s.ran("AMQ8022I", "clear ql(A)")

	s.editWith(`echo "has $(cat "$1")"`, "")
	s.expect("has clear ql(A)")
	s.ran("Nothing was saved")
	s.editWith(`echo 'PING QMGR' >"$1"; exit 1`, "")
	s.ran("failed, so nothing was run")
	s.editWith(`printf 'PING QMGR\nclear +' >"$1"`, "")
	s.ran("unfinished, so nothing was run")

	s.editWith(`echo name?; read name; echo "ql($name)" >>"$1"`, "")
	s.expect("name?")
	s.send("B\r")
	s.ran("AMQ8022I", "PING QMGR", "clear ql(B)")
	s.send("\x1b[A")
	s.expect("PING QMGR; clear ql(B)")
}

func TestEditOfAFileKeepsIt(t *testing.T) {
	s := startShell(t, nil, nil)
	name := filepath.Join(s.dir, "a $b.mqsc")
	s.editWith(`echo 'PING QMGR' >"$1"`, name)
	s.ran("AMQ8415I", "PING QMGR")
	s.editWith(`cat "$1"`, name)
	s.expect("PING QMGR")
	s.ran("Nothing was saved")
}

func TestEditWritesNoPasswordAndLeavesNoFile(t *testing.T) {
	s := startShell(t, nil, nil)
	s.enter("ALTER AUTHINFO(A) AUTHTYPE(IDPWLDAP) LDAPPWD('secret')", "AMQ")
	s.editWith(`echo "has <$(cat "$1")>"; printf %s "$1" >"$HOME/name"`, "")
	s.expect("has <>", "Nothing was saved", enablePasteMarks)
	name, err := os.ReadFile(filepath.Join(s.dir, "name"))
	if _, gone := os.Stat(filepath.Dir(string(name))); err != nil || gone == nil {
		t.Errorf("%s remains: %v", name, err)
	}
}

func TestTimingFollowsEachCommand(t *testing.T) {
	s := startShell(t, nil, nil)
	s.enter(`\timing`, "Timing is on.")
	s.enter("PING QMGR", "AMQ8415I", "Time: ", " ms")
	s.enter("dis ql(*)", "QUEUE(orders)", "Time: ")
	s.enter(`\dq`, "Time: ")
	s.enter(`\timing off`, "Timing is off.")
	if shown := s.enter("PING QMGR", "AMQ8415I"); strings.Contains(shown, "Time: ") {
		t.Error(shown)
	}
}
