package main

// The terminal: line editing and the history file.

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/chzyer/readline"

	"github.com/qmgrd/qmgrd/internal/base/ctxio"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// lineReader is what the interactive loop needs of a terminal.
type lineReader interface {
	ReadLine(prompt string) (string, error) // errInterrupt with what was typed so far, io.EOF
	Remember(line string)                   // puts a line into the history
	Plain() bool                            // has no completion and no history
	InScript() bool                         // the last line came with others, as in a paste
	Close() error
}

var errInterrupt = errors.New("interrupted")

func isTerminal(in io.Reader) bool {
	f, ok := in.(*os.File)
	return ok && readline.IsTerminal(int(f.Fd()))
}

// openTerminal returns the terminal of standard input, if that is one. Its input ends with ctx.
func openTerminal(ctx context.Context, s *session) (lineReader, bool) {
	if !isTerminal(s.in) {
		return nil, false
	}
	file, in, out := s.in.(*os.File), ctxio.NewReader(ctx, s.in), s.out
	if os.Getenv("TERM") == "dumb" {
		return &plainTerminal{in: bufio.NewReader(in), out: out}, true
	}
	t := &terminal{fd: int(file.Fd()), screen: out, input: newPasteReader(in)}
	if f, ok := out.(*os.File); !ok || !isTerminal(f) { // the report goes to a pipe or a file, and editing must not
		screen, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0)
		if err != nil {
			return &plainTerminal{in: bufio.NewReader(in), out: s.err}, true
		}
		t.screen, t.opened = screen, screen
	}
	t.keys, t.names = newKeyWatcher(t.input), s.namesUntil
	cfg := &readline.Config{Prompt: s.prompt(), HistoryFile: historyFile(), DisableAutoSaveHistory: true,
		InterruptPrompt: "^C", EOFPrompt: "", HistoryLimit: 1000,
		Stdin: readline.NewCancelableStdin(t.keys), Stdout: t.screen, ForceUseInteractive: true,
		FuncMakeRaw: t.enterRaw, FuncExitRaw: t.exitRaw, FuncGetWidth: t.width, FuncFilterInputRune: t.filter,
		AutoComplete: t, Listener: t}
	rl, err := readline.NewEx(cfg)
	if err != nil {
		return &plainTerminal{in: bufio.NewReader(in), out: out}, true
	}
	t.rl = rl
	_ = os.Chmod(cfg.HistoryFile, 0o600) // readline rewrites a long history with mode 0644; there may be none
	return t, true
}

// filter makes Ctrl-C drop the line while completions are listed, where readline would only close the list. It passes a pasted control
// character on as a completion, which is the only way to make readline insert one.
func (t *terminal) filter(r rune) (rune, bool) {
	if r == 0 {
		t.ended.Store(true)
	}
	if r == readline.CharCtrlZ {
		t.suspend()
		r = readline.CharBell
	}
	t.deleting = r == deleteKey
	if t.deleting {
		r = readline.CharBell // changes no text; OnChange does
	}
	control, pasted := pastedControl(r)
	if (pasted || r == readline.CharInterrupt) && t.rl.Operation.IsInCompleteMode() {
		t.rl.Operation.ExitCompleteMode(true)
	}
	if t.insert = nil; pasted {
		t.insert, r = []rune{control}, readline.CharTab
	}
	return r, true
}

// Do implements readline.AutoCompleter.
func (t *terminal) Do(line []rune, pos int) ([][]rune, int) {
	if t.insert != nil {
		return [][]rune{t.insert}, 0
	}
	ctx, cancel := context.WithTimeout(t.keys.lastTab(), namesWait)
	defer cancel()
	t.completer = completer{list: t.list, expired: ctx.Err,
		names: func(object, prefix string) mqsc.NameList { return t.names(ctx, object, prefix) }}
	return t.completer.complete(t.pending, line, pos)
}

// width is the terminal's width, or 80 if it has none, as a new pseudo-terminal.
func (t *terminal) width() int {
	if w, _, err := readline.GetSize(t.fd); err == nil && w > 0 {
		return w
	}
	return 80
}

// list prints names in columns above the line that is being edited.
func (t *terminal) list(names mqsc.NameList) { fmt.Fprint(t.rl.Stdout(), columns(names, t.width())) }

func (t *terminal) enterRaw() error {
	state, err := readline.MakeRaw(t.fd)
	if err == nil {
		t.cooked.Store(state)
		fmt.Fprint(t.screen, enablePasteMarks)
	}
	return err
}

func (t *terminal) exitRaw() error {
	state := t.cooked.Swap(nil)
	if state == nil {
		return nil
	}
	fmt.Fprint(t.screen, disablePasteMarks)
	return readline.Restore(t.fd, state)
}

// historyFile is where commands are kept between sessions, "" when there is no place for it.
func historyFile() string {
	dir := os.Getenv("XDG_STATE_HOME")
	if dir == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return ""
		}
		dir = filepath.Join(home, ".local", "state")
	}
	dir = filepath.Join(dir, "runmqsc") // not qmgrd: that is a data directory
	if os.MkdirAll(dir, 0o700) != nil {
		return ""
	}
	name := filepath.Join(dir, "history")
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600) // readline would make it for all to read
	if err != nil {
		return ""
	}
	f.Close()
	return name
}

// terminal edits lines.
type terminal struct {
	rl        *readline.Instance
	fd        int // of the input
	input     *pasteReader
	keys      *keyWatcher
	names     func(ctx context.Context, object, prefix string) mqsc.NameList
	screen    io.Writer
	opened    *os.File // the screen, if it is not standard output
	cooked    atomic.Pointer[readline.State]
	completer completer
	pending   string      // the command's earlier lines
	insert    []rune      // the pasted character that is being inserted
	deleting  bool        // the last key was Delete
	ended     atomic.Bool // the input has ended
}

func (t *terminal) ReadLine(prompt string) (string, error) {
	if prompt != continuation {
		t.pending = ""
	}
	t.rl.SetPrompt(prompt)
	line, err := t.rl.Readline()
	if t.ended.Load() { // readline returns what was typed as if Enter had followed
		return "", io.EOF
	}
	if errors.Is(err, readline.ErrInterrupt) {
		return line, errInterrupt
	}
	// An empty line makes readline leave a recalled entry. Otherwise Remember would store that entry's last edit, not its argument.
	_ = t.rl.SaveHistory("")
	t.pending += strings.TrimRight(strings.TrimRight(line, " "), "+-") + " "
	return line, err
}

func (t *terminal) Remember(line string) { _ = t.rl.SaveHistory(line) } // without a history it goes on
func (t *terminal) InScript() bool       { return t.input.several.Load() }
func (t *terminal) Plain() bool          { return false }

func (t *terminal) Close() error {
	if t.opened != nil {
		defer t.opened.Close()
	}
	return t.rl.Close()
}

// plainTerminal is a terminal that cannot edit.
type plainTerminal struct {
	in  *bufio.Reader
	out io.Writer
}

func (t *plainTerminal) ReadLine(prompt string) (string, error) {
	fmt.Fprint(t.out, prompt)
	line, err := t.in.ReadString('\n')
	if err != nil {
		return "", err
	}
	return strings.TrimRight(line, "\r\n"), nil
}

func (t *plainTerminal) Remember(string) {}
func (t *plainTerminal) InScript() bool  { return t.in.Buffered() > 0 }
func (t *plainTerminal) Plain() bool     { return true }
func (t *plainTerminal) Close() error    { return nil }
