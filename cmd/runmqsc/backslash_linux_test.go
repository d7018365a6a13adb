package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/creack/pty"
)

// enter types a line, and waits for the texts and the next prompt.
func (s *shell) enter(line string, texts ...string) string {
	s.t.Helper()
	s.send(line + "\r")
	return s.expect(append(texts, enablePasteMarks)...)
}

func TestTablesAtATerminal(t *testing.T) {
	s := startShell(t, nil, nil)
	s.enter(`\sort -queue`)
	s.enter("dis ql(*)", "QUEUE\r\norders\r\nORDERS\r\nRows: 2")
	s.enter(`\filter queue lk 'o*'`)
	s.enter("dis ql(*)", "QUEUE\r\norders\r\nRows: 1, hidden: 1")
	s.enter(`\filter curdepth gt 0`)
	s.enter("dis ql(*)", "The reply has no CURDEPTH", `enter \filter alone`)
	s.enter(`\filter curdepth gt abc`, "not a possible value")
	s.enter(`\sort -curdepth`)
	s.enter(`\filter`)
	s.enter("dis ql(*)", "ORDERS\r\norders\r\nRows: 2, unsorted")
	s.enter(`\table off`, "Tables are off.")
	s.enter("dis ql(*)", "AMQ8409I")
	s.enter(`\tree a/b`, `\tree a/b: `)
	s.enter(`\nonsense`, "is not valid")
}

func TestWatchRepeatsOnlyADisplay(t *testing.T) {
	s := startShell(t, nil, nil)
	s.enter(`\watch`, "run one first")
	s.enter("dis ql(O*)", "AMQ8409I")
	s.enter("clear ql(ORDERS)", "AMQ8022I")
	s.manager.take()
	s.send("\\watch 0.1\r")
	s.expect("QUEUE(ORDERS)", "QUEUE(ORDERS)")
	s.send("\x03")
	s.expect(enablePasteMarks)
	if got := s.manager.take(); got != nil {
		t.Errorf("%q ran again", got)
	}
}

func TestEndInAnIncludedFileEndsOnlyTheFile(t *testing.T) {
	s := startShell(t, nil, nil)
	file := filepath.Join(s.dir, "a b.mqsc")
	if err := os.WriteFile(file, []byte("DEFINE QLOCAL(A)\nEND\nDEFINE QLOCAL(B)\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.send(`\i ` + file + "\r")
	s.ran("AMQ8006I", "DEFINE QLOCAL(A)")
	s.send("PING QMGR\r")
	s.ran("AMQ8415I", "PING QMGR")
}

func TestQuestionMarkListsWhatMayFollow(t *testing.T) {
	s := startShell(t, nil, nil)
	s.send("def ql(A) maxd?\r")
	s.ran("MAXDEPTH")
	s.enter("clear ql(ord?", "ORDERS    'orders'")
	s.enter("clear ql(none?", "No names match.")
}

func TestHintNamesTheObjectInAnotherCase(t *testing.T) {
	s := startShell(t, nil, nil)
	var hints strings.Builder
	session := &session{f: &flags{data: s.dir, qmgr: "QM1"}, err: &hints}
	if err := session.open(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer session.door.close()
	if session.hintName("clear ql(orders)"); hints.Len() > 0 {
		t.Errorf("ORDERS exists, but the hint is %q", &hints)
	}
	if session.hintName("clear ql('Orders')"); !strings.Contains(hints.String(), "Did you mean 'orders'?") {
		t.Errorf("the hint is %q", &hints)
	}
}

func TestTableOmitsColumnsThatDoNotFit(t *testing.T) {
	cells := grid{}
	for key, text := range map[string]string{"queue": "漢字漢", "descr": "a long description", "type": "QLOCAL"} {
		cells.add(key).set(0, text)
	}
	each, omitted := cells.layOut([]string{"queue", "descr", "type"}, []int{0, 0}, 20)
	lines := slices.Collect(each)
	if want := []string{"QUEUE   TYPE", "漢字漢  QLOCAL", "漢字漢  QLOCAL"}; omitted != 1 || !slices.Equal(lines, want) {
		t.Errorf("%q, %d omitted", lines, omitted)
	}
}

func TestPagerPausesAfterAScreen(t *testing.T) {
	s := startShell(t, nil, nil)
	if err := pty.Setsize(s.keys, &pty.Winsize{Rows: 4, Cols: 80}); err != nil {
		t.Fatal(err)
	}
	s.send("dis ql(*)\r")
	if shown := s.expect(morePrompt); !strings.Contains(shown, "QUEUE(ORDERS)") || strings.Contains(shown, "QUEUE(orders)") {
		t.Errorf("the first screen is %q", shown)
	}
	s.enter("", "QUEUE(orders)")
}

func TestValueThatNamesAQueueIsCompleted(t *testing.T) {
	s := startShell(t, nil, nil)
	s.send("alter qmgr deadq('o\t")
	s.expect("deadq('orders')")
}

func TestVerifyAtATerminalEditsAndRunsNothing(t *testing.T) {
	s := startShell(t, nil, nil, "-v")
	s.send("def ql(A) maxd\t")
	s.expect("maxdepth(")
	s.send("5)\r")
	s.ran("1 : def ql(A) maxdepth(5)")
}
