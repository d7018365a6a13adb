package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/qmgrd/qmgrd/internal/base/paths"
)

func TestEditingKeysInTheirCommonEncodings(t *testing.T) {
	s := startShell(t, nil, nil)
	for _, keys := range []string{
		"ING QMG\x1b[1~P\x1b[4~R", "ING QMG\x1b[7~P\x1b[8~R", "ING QMG\x1bOHP\x1bOFR", "ING QMG\x1b[HP\x1b[FR",
		"PING MGR\x1b[1;5DQ", "PING MGR\x1bOdQ", "PING QMG\x1b[1;3D\x1b[1;5CR",
		"XPING QMGR\x01\x1b[3~", "\x1b[3~PING QMGR\x1b[3~", "\x00PING\x00 QMGR",
	} {
		s.send(keys + "\r")
		s.ran("AMQ8", "PING QMGR")
	}
}

func TestNoKeyRunsAnUnfinishedCommand(t *testing.T) {
	s := startShell(t, nil, nil)
	s.enter("def ql(KEEP) replace +")
	s.send("\x1b[3~defpsist(yes)\r")
	s.ran("AMQ8006I", "def ql(KEEP) replace defpsist(yes)")
	s.enter("def ql(KEEP) replace +")
	s.send("\x04")
	s.expect("the unfinished command was not run", "One MQSC command read.")
	if got := s.manager.take(); got != nil {
		t.Errorf("%q ran", got)
	}
}

func TestPasteAtThePagerRunsWhole(t *testing.T) {
	s := startShell(t, nil, nil)
	if err := pty.Setsize(s.keys, &pty.Winsize{Rows: 4, Cols: 80}); err != nil {
		t.Fatal(err)
	}
	s.send("dis ql(*)\r")
	s.expect(morePrompt)
	s.send(pasteStart + "DEFINE QLOCAL(A)\rPING QMGR\r" + pasteEnd)
	s.ran("AMQ8415I", "DEFINE QLOCAL(A)", "PING QMGR")
}

func TestInterruptedIncludeCountsWhatRan(t *testing.T) {
	s := startShell(t, nil, nil, "-e")
	const commands = 1_000_000
	file := filepath.Join(s.dir, "many.mqsc")
	if err := os.WriteFile(file, []byte(strings.Repeat("DEF +\nQL(A)\n", commands)), 0o600); err != nil {
		t.Fatal(err)
	}
	s.send(`\i ` + file + "\r")
	s.expect("AMQ8006I")
	s.send("\x03")
	shown := s.expect("that ran: ", enablePasteMarks)
	ran := len(s.manager.take())
	if ran == commands || !strings.Contains(shown, fmt.Sprintf("that ran: %d\r", ran)) {
		t.Fatalf("%d ran: %q", ran, shown[strings.Index(shown, "that ran"):])
	}
	s.send("\x04")
	s.expect(fmt.Sprintf("%d MQSC commands read.", ran))
}

func TestIncludeTakesQuotesAndHomeAndCompletes(t *testing.T) {
	s := startShell(t, nil, nil)
	if err := os.WriteFile(filepath.Join(s.dir, "my File.mqsc"), []byte("PING QMGR"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.send("\\i '~/my\t")
	s.expect("my File.mqsc")
	s.send("'\r")
	s.ran("AMQ8415I", "PING QMGR")
	s.enter(`\i .`, ". is a directory")
}

func TestWatchOutlastsAnEmptyReplyAndARestart(t *testing.T) {
	_, n := realSession(t)
	s := startShell(t, nil, nil)
	socket := paths.Socket(s.dir, "QM1")
	if err := errors.Join(os.Remove(socket), os.Symlink(paths.Socket(n.DataDir, n.Name), socket)); err != nil {
		t.Fatal(err)
	}
	s.enter("dis ql(LATE)", "AMQ8147E")
	s.send("\\watch 0.1\r")
	s.expect("AMQ8147E", "AMQ8147E")
	n.Stop()
	s.expect("trying again")
	n.Start()
	n.MQSC("DEFINE QLOCAL(LATE)")
	s.expect("QUEUE(LATE)")
}
