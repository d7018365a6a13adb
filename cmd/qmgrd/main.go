// Command qmgrd makes, runs, inspects and ends queue managers, and puts and gets messages. Called by the name of one
// of the MQ programs it stands in for (crtmqm, strmqm, amqsput …), it takes that program's flags and exit codes.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	_ "time/tzdata" // the container image has no zone files

	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/systemd"
	"github.com/qmgrd/qmgrd/internal/textfile"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

// Exit codes of qmgrd's own commands (interface.md §1).
const (
	exitDone    = 0
	exitRefused = 10
	exitNothing = 20
)

func main() { os.Exit(run(context.Background(), os.Args, os.Stdin, os.Stdout, os.Stderr)) }

// env is what a command may touch of the outside.
type env struct {
	ctx    context.Context
	stdin  io.Reader
	stdout io.Writer
	stderr io.Writer
	owner  string // the user that root has become; see actAsOwner

	terminal *bool // whether stdout is one; see escapeOnTerminal
}

// run is main with everything injected.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	e := &env{ctx: ctx, stdin: stdin, stdout: stdout, stderr: stderr}
	defer e.flush()
	name := filepath.Base(args[0])
	if prog, ok := programs[name]; ok {
		if wantsHelp(name, args[1:]) {
			fmt.Fprintf(e.stdout, "usage: %s\n\n%s\n%s", usages[name], helpOf(name), helpEnvironment)
			return exitDone
		}
		return e.exit(name, prog.run(e, args[1:]))
	}
	if len(args) > 1 && args[1] == "start" && systemd.IsJournal(stderr) {
		e.stderr = systemd.Journal{W: stderr}
	}
	root := e.root()
	nameArgs(root)
	root.SetArgs(args[1:])
	cmd, err := root.ExecuteContextC(ctx)
	return e.exit("qmgrd", withoutAdvice(cmd.CommandPath(), err))
}

// exitError carries an exit code. A nil err was reported already.
type exitError struct {
	code  int
	err   error
	usage bool // show the usage line of an MQ name behind it
}

func (e *exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit code %d", e.code)
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

// withCode gives an error its exit code; nil stays nil.
func withCode(code int, err error) error {
	if err == nil {
		return nil
	}
	return &exitError{code: code, err: err}
}

// exit reports an error and returns the code.
func (e *env) exit(name string, err error) int {
	if err == nil {
		return exitDone
	}
	code := exitNothing
	if errors.As(err, new(*api.Failure)) {
		code = exitRefused
	}
	var x *exitError
	if errors.As(err, &x) {
		code = x.code
		if x.err == nil {
			return code
		}
	}
	text := e.withOwnerHint(withoutAdvice(name, err).Error())
	usage, mq := usages[name]
	if mq {
		text = inMQWords.Replace(text)
	}
	fmt.Fprintf(e.stderr, "%s: %s\n", name, textfile.EscapeLines(text))
	if mq && x != nil && x.usage {
		fmt.Fprintf(e.stderr, "usage: %s\n", usage)
	}
	return code
}

// withoutAdvice removes the advice to create or start a queue manager from the error of a command that stops or
// deletes one.
func withoutAdvice(command string, err error) error {
	if !errors.Is(err, qmdir.ErrNoSuch) && !errors.Is(err, qmdir.ErrNotRunning) {
		return err
	}
	switch command {
	case "endmqm", "dltmqm", "qmgrd stop", "qmgrd delete":
		text, _, _ := strings.Cut(err.Error(), "; ")
		return &rewordedError{text, err}
	}
	return err
}

// rewordedError replaces the text of an error and keeps its exit code.
type rewordedError struct {
	text string
	err  error
}

func (e *rewordedError) Error() string { return e.text }
func (e *rewordedError) Unwrap() error { return e.err }

// inMQWords makes hints of who came by an MQ name name MQ programs.
var inMQWords = strings.NewReplacer("qmgrd start --", "qmgrd start --", "qmgrd create ", "crtmqm ", "qmgrd start ", "strmqm ", "set QMGRD_QM", "set QMGRD_QM or create a default with crtmqm -q")

// codeOf finds the MQ program's exit code of a daemon error: existing, missing, running, stopped, badly named.
func codeOf(err error, codes map[error]int, other int) int {
	for _, k := range []error{qmdir.ErrExists, qmdir.ErrNoSuch, qmdir.ErrRunning, qmdir.ErrNotRunning,
		qmdir.ErrBadName, daemon.ErrScript, qmdir.ErrBadOption} {
		if c, ok := codes[k]; ok && errors.Is(err, k) {
			return c
		}
	}
	return other
}
