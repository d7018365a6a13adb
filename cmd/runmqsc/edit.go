package main

// \e, which runs commands from an editor.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

// edit opens a file, or else the last command, in the user's editor, and runs what was saved.
func (s *session) edit(ctx context.Context, tt lineReader, file string, total mqsc.Result) (mqsc.Result, error) {
	if tt.InScript() {
		return total, errors.New(`\e cannot be part of pasted text`)
	}
	if file == "" {
		return s.editLast(ctx, tt, total)
	}
	name, err := filepath.Abs(expandPath(file)) // so that the editor cannot take it for an option
	if err != nil {
		return total, err
	}
	saved, err := s.runEditor(ctx, name)
	if !saved {
		return total, err
	}
	s.timed(func() { total, err = s.include(ctx, tt, name, total) })
	return total, err
}

func (s *session) editLast(ctx context.Context, tt lineReader, total mqsc.Result) (mqsc.Result, error) {
	dir, err := os.MkdirTemp("", "runmqsc") // private, also for the editor's swap files
	if err != nil {
		return total, err
	}
	defer os.RemoveAll(dir)
	name := filepath.Join(dir, "command.mqsc")
	if err := os.WriteFile(name, []byte(s.lastInput), 0o600); err != nil {
		return total, err
	}
	if err := os.Chtimes(name, time.Time{}, time.Now().Add(-time.Minute)); err != nil { // a quick save must change the time
		return total, err
	}
	saved, err := s.runEditor(ctx, name)
	if !saved {
		return total, err
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return total, err
	}
	var join mqsc.Joiner
	var commands []*mqsc.Source
	lines := strings.Split(strings.TrimRight(strings.ReplaceAll(string(text), "\r\n", "\n"), "\n"), "\n")
	for _, line := range lines {
		commands = append(commands, join.Add(line).Commands...)
	}
	switch {
	case join.Pending():
		s.keepForEditor(lines, commands)
		return total, errors.New(`the last command is unfinished, so nothing was run; \e opens the text again`)
	case len(commands) == 0:
		return total, nil
	}
	remember(tt, lines, commands)
	return s.runCommands(ctx, tt, lines, commands, total), nil
}

// keepForEditor keeps the text for \e. Like the history it omits a password, because the text is written to a file.
func (s *session) keepForEditor(lines []string, commands []*mqsc.Source) {
	s.lastInput = strings.Join(lines, "\n") + "\n"
	if holdsPassword(lines, commands) {
		s.lastInput = ""
	}
}

// runEditor reports whether the editor has saved the file. Leaving without saving must not repeat a command.
func (s *session) runEditor(ctx context.Context, name string) (saved bool, err error) {
	before, _ := os.Stat(name) // the editor may create it
	editor := cmp.Or(os.Getenv("VISUAL"), os.Getenv("EDITOR"), "vi")
	cmd := exec.CommandContext(ctx, "sh", "-c", "exec "+editor+` "$1"`, "sh", name)
	if err := s.runOnTerminal(cmd); err != nil {
		return false, fmt.Errorf("the editor %s failed, so nothing was run: %w; VISUAL or EDITOR chooses another", editor, err)
	}
	after, err := os.Stat(name)
	saved = err == nil && (before == nil || !after.ModTime().Equal(before.ModTime()) || after.Size() != before.Size())
	if !saved {
		fmt.Fprintln(s.err, "Nothing was saved, so nothing was run.")
	}
	return saved, nil
}

// runOnTerminal leaves the terminal to another program until that ends.
func (s *session) runOnTerminal(cmd *exec.Cmd) error {
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // it must restore the terminal
	cmd.Stdin, cmd.Stdout, cmd.Stderr = s.in, s.out, s.err
	if terminal, ok := s.in.(*os.File); ok && s.screen() == nil { // the report goes to a pipe or a file, and the program must not
		cmd.Stdout = terminal
	}
	keys := make(chan os.Signal, 1) // these keys are for the program
	interrupt.Notify(keys, os.Interrupt, syscall.SIGQUIT)
	defer interrupt.Stop(keys)
	return cmd.Run()
}
