package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/mq"
)

// Exit codes of qmgrd's own commands (interface.md §1).
const (
	ExitDone    = 0
	ExitRefused = 10
	ExitNothing = 20
)

// The exit codes of the MQ programs (interface.md §1, from general knowledge). 71 is everything else that failed, as
// those programs report unexpected errors.
const exitUnexpected = 71

// ExitError carries an exit code. A nil Err was reported already.
type ExitError struct {
	Code      int
	Err       error
	ShowUsage bool // of an MQ program
}

func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Err.Error()
}

func (e *ExitError) Unwrap() error { return e.Err }

// WithCode gives an error its exit code; nil stays nil.
func WithCode(code int, err error) error {
	if err == nil {
		return nil
	}
	return &ExitError{Code: code, Err: err}
}

// Exit ends a command that has printed its report with a code; for 0 it is nil.
func Exit(code int) error {
	if code == ExitDone {
		return nil
	}
	return &ExitError{Code: code}
}

// Interrupted reports whether the queue manager went away during a request.
func Interrupted(err error) bool {
	if link, ok := errors.AsType[*adminsock.LinkError](err); ok {
		return link.Outcome != ""
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}

// UsageError is a wrong command line; the MQ programs end with 36 then [?].
func UsageError(err error) error { return &ExitError{Code: 36, Err: err, ShowUsage: true} }

// Report prints the error of the named program, if there is one, and returns the exit code.
func (e *Env) Report(name string, err error) int {
	code := ExitNothing
	switch exit, hasCode := errors.AsType[*ExitError](err); {
	case err == nil:
		return ExitDone
	case hasCode && exit.Err == nil:
		return exit.Code
	case hasCode:
		code = exit.Code
	case errors.As(err, new(*api.Failure)):
		code = ExitRefused
	}
	columns, _ := screenSize(e.Stderr)
	fmt.Fprint(e.Stderr, textwrap.Each(name+": "+textfile.EscapeLines(withOtherCase(e.withOwnerHint(err), err)), columns))
	e.hintRemedy(err)
	if missing, ok := errors.AsType[*qmdir.NoSuchError](err); ok {
		if hint := contexts.ForgottenAt(missing.Name); hint != "" {
			e.Hint("%s", hint)
		}
	}
	if hinted, ok := errors.AsType[*hintedError](err); ok {
		e.Hint("%s", hinted.hint)
	}
	return code
}

// withOwnerHint explains a lack of permission that root would not expect.
func (e *Env) withOwnerHint(err error) string {
	if e.owner != "" && errors.Is(err, syscall.EACCES) {
		return err.Error() + " (the command acts as user " + e.owner + ", who owns the data)"
	}
	return err.Error()
}

// WithHint adds a sentence that follows the error at a terminal.
func WithHint(err error, hint string) error { return &hintedError{err, hint} }

type hintedError struct {
	error
	hint string
}

func (e *hintedError) Unwrap() error { return e.error }

// Reword replaces the text of an error, and keeps its exit code.
func Reword(text string, err error) error { return &rewordedError{text: text, err: err} }

type rewordedError struct {
	text string
	err  error
}

func (e *rewordedError) Error() string { return e.text }

func (e *rewordedError) Unwrap() error { return e.err }

// UnreachableCodes are for the programs that exit with 20 if the queue manager cannot be reached.
var UnreachableCodes = map[error]int{qmdir.ErrNotRunning: ExitNothing, qmdir.ErrNoSuch: ExitNothing, qmdir.ErrBadName: ExitNothing}

// amqIDs are the message identifiers that scripts look for in what these programs say.
var amqIDs = []struct {
	err error
	id  string
}{{qmdir.ErrExists, "AMQ8110E"}, {qmdir.ErrNoSuch, "AMQ8118E"}, {qmdir.ErrNotRunning, "AMQ8146E"},
	{qmdir.ErrRunning, "AMQ8137E"}, {qmdir.ErrBadName, "AMQ8158E"}, {fs.ErrPermission, "AMQ8135E"}}

// Coded gives a program's error its exit code and its message identifier.
func Coded(err error, codes map[error]int) error {
	if err == nil {
		return nil
	}
	code := codeOf(err, codes, exitUnexpected)
	if errors.Is(err, qmdir.ErrBadOption) || errors.Is(err, daemon.ErrScript) { // its cause concerns a file, not the queue manager
		return WithCode(code, err)
	}
	for _, m := range amqIDs {
		if errors.Is(err, m.err) {
			return WithCode(code, fmt.Errorf("%s: %w", m.id, err))
		}
	}
	return WithCode(code, err)
}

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

// ReasonOf returns the MQI reason code of an error, or 0.
func ReasonOf(err error) mqi.RC {
	if refusal, ok := errors.AsType[*adminsock.Refusal](err); ok {
		return mqi.RC(refusal.RC)
	}
	if failure, ok := errors.AsType[*mq.Error](err); ok {
		return mqi.RC(failure.Reason)
	}
	return 0
}
