package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/chzyer/readline"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/version"
)

// Exit codes: 0 all done and 10 some refused come from mqsc.Result.
const exitNothing = 20

// banner is the first line of a report. Tools go by the second.
const banner = "qmgrd runmqsc: MQSC commands for qmgrd queue managers."

// scriptDoor is how a queue manager is reached: its local socket, or as a client.
type scriptDoor interface {
	// probe sees whether the manager answers at all, before any input is read.
	probe(ctx context.Context) error
	// script sends a script and copies its report to out as it comes to be. wait, when not 0, is how long a reply may take
	// once the script is sent.
	script(ctx context.Context, in io.Reader, out io.Writer, o mqsc.RunOptions, wait time.Duration) (mqsc.Result, error)
	login(user, password string)
	name() string // of the queue manager, once it has answered
	close()
}

// session is one call of the program.
type session struct {
	f      *flags
	in     io.Reader
	out    io.Writer
	err    io.Writer
	dir    string // data directory
	qmgr   string
	door   scriptDoor
	openTT func(context.Context, *session) (lineReader, bool) // nil: never a terminal

	files []*os.File // of -f; standard input then has only the password
	given []input    // in place of all other input, if the session is one of several

	lastDisplay string // the command that \watch repeats
	lastInput   string // what \e opens
	unread      string // a line that was entered at the pager's prompt
	incomplete  bool   // an included file was interrupted
	noPager     bool
	tablesHint  bool // it has been shown
	timing      bool
	unanswered  bool // the last command got no reply

	variables *mqsc.Substitution // of the script that was read last, or nil
}

func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	f, err := parseFlags(args)
	if err != nil {
		fmt.Fprintf(stderr, "runmqsc: %v\n%s", err, usage)
		return exitNothing
	}
	if f.help {
		fmt.Fprint(stdout, usage)
		return 0
	}
	if f.version {
		fmt.Fprintln(stdout, "runmqsc version", version.Version)
		return 0
	}
	s := &session{f: f, in: stdin, out: stdout, err: stderr, openTT: openTerminal}
	return s.run(ctx)
}

func (s *session) run(ctx context.Context) int {
	if what := s.notBuilt(); what != "" {
		return s.refuse(what)
	}
	defer s.closeFiles()
	if err := cmp.Or(s.openFiles(), s.f.vars.Load()); err != nil {
		return s.refuse(err.Error())
	}
	if contexts.SelectsSeveral(s.f.qmgr) {
		return s.runOnSeveral(ctx)
	}
	return s.runOnOne(ctx)
}

func (s *session) runOnOne(ctx context.Context) int {
	if s.f.verify {
		return s.verify(ctx)
	}
	if err := s.open(ctx); err != nil {
		return s.refuse(err.Error())
	}
	defer func() { s.door.close() }() // \connect replaces it
	if err := s.login(ctx); err != nil {
		return s.refuse(err.Error())
	}
	var tt lineReader
	if s.openTT != nil && s.f.mayBeShell() {
		tt, _ = s.openTT(ctx, s)
	}
	if tt != nil {
		defer tt.Close()
	}
	err := s.door.probe(ctx)
	s.qmgr = s.door.name()
	s.start("Starting MQSC for queue manager " + s.qmgr + ".")
	if err != nil {
		if d, ok := s.door.(*door); ok {
			s.qmgr = d.qmgr // in indirect mode, it is the gateway that failed
		}
		return s.unavailable(err)
	}
	if tt != nil {
		return s.interactive(ctx, tt)
	}
	return s.piped(ctx)
}

// open chooses the door.
func (s *session) open(ctx context.Context) error {
	if contexts.Selects(s.f.qmgr) {
		return s.openContext(ctx)
	}
	if s.f.client {
		return s.openClient()
	}
	if err := s.resolve(); err != nil {
		return err
	}
	s.dir = paths.Locate(s.dir, s.qmgr)
	if err := paths.CheckLink(s.dir, s.qmgr); err != nil {
		return err
	}
	s.door = newDoor(paths.Socket(s.dir, s.qmgr), s.qmgr)
	return s.useGateway()
}

// notBuilt names what this version does not do, so that nobody waits for it.
func (s *session) notBuilt() string {
	switch {
	case s.f.verify:
		return ""
	case s.f.ccdt:
		return "-n: editing a client channel definition table is not supported"
	case s.f.zos:
		return "-x: a target on z/OS is not supported"
	}
	return ""
}

// refuse says why nothing could be done.
func (s *session) refuse(why string) int {
	fmt.Fprintf(s.err, "runmqsc: %s\n", why)
	return exitNothing
}

// start writes the start lines.
func (s *session) start(second string) {
	if !s.f.json {
		fmt.Fprintf(s.out, "%s\n%s\n\n\n", banner, second)
	}
}

// resolve finds the data directory and the queue manager.
func (s *session) resolve() error {
	dir, err := paths.DataDir(s.f.data)
	if err != nil {
		return err
	}
	s.dir, s.qmgr = dir, s.f.qmgr
	if s.qmgr == "" {
		s.qmgr = s.f.gateway
	}
	if s.qmgr == "" {
		s.qmgr = os.Getenv("QMGRD_QM")
	}
	if s.qmgr != "" {
		return paths.ValidName(s.qmgr)
	}
	if s.qmgr, err = paths.Default(dir); s.qmgr != "" || err != nil {
		return err
	}
	names, err := paths.List(dir)
	if err != nil {
		return err
	}
	switch len(names) {
	case 1:
		s.qmgr = names[0]
		return nil
	case 0:
		return fmt.Errorf("there is no queue manager in %s: specify the data directory with --data, or run qmgrd create", dir)
	}
	return fmt.Errorf("specify one of the queue managers %s, or set QMGRD_QM", strings.Join(names, ", "))
}

// unavailable reports a manager that cannot be reached, in the form that monitors know.
func (s *session) unavailable(err error) int {
	m := attr.Message{ID: "AMQ8146E", Inserts: []string{s.qmgr}}
	var no *refusedError
	switch {
	case errors.Is(err, os.ErrNotExist) && !s.f.client && !s.exists():
		m.ID = "AMQ8118E"
		defer s.hintContext()
	case errors.Is(err, os.ErrPermission):
		m.ID = "AMQ8135E"
	case errors.As(err, &no) && no.id != "":
		m.ID = no.id
	}
	if no != nil && no.id == "" && s.context() != "" {
		no.id = m.ID
	}
	if s.f.json && no != nil && no.id != "" {
		return s.broken(err)
	}
	if s.f.json {
		return s.refuse(m.ID + ": " + m.Text())
	}
	if no != nil && no.unreachable { // monitors test for AMQ9202E
		fmt.Fprintln(s.out, mqsc.MessageLine(attr.Message{ID: "AMQ9202E", Inserts: []string{"Check the address and the listener."}}, plainIDs()))
	}
	fmt.Fprintf(s.out, "%s\n\n", no.withoutAdvice(mqsc.MessageLine(m, plainIDs())))
	if s.context() == "" { // as IBM's runmqsc does
		mqsc.WriteSummary(s.out, mqsc.Result{})
	}
	if no != nil && no.text != "" {
		fmt.Fprintf(s.err, "runmqsc: %s\n", no.text)
	}
	return exitNothing
}

// hintContext tells a terminal if the name of a missing queue manager is that of a context.
func (s *session) hintContext() {
	f, isFile := s.err.(*os.File)
	if hint := contexts.ForgottenAt(s.qmgr); hint != "" && isFile && readline.IsTerminal(int(f.Fd())) {
		fmt.Fprintln(s.err, hint)
	}
}

// withoutAdvice removes AMQ8146E's advice to start the queue manager if a refusal gives the cause. A replica, for example, is running.
func (e *refusedError) withoutAdvice(message string) string {
	if e == nil {
		return message
	}
	return strings.Replace(message, ": start it and try again", "", 1)
}

func (s *session) exists() bool {
	_, err := os.Stat(paths.Dir(s.dir, s.qmgr))
	return err == nil
}

// verify checks a script here.
func (s *session) verify(ctx context.Context) int {
	if s.namesOnlyAFile() {
		return s.refuse(fmt.Sprintf("%s is a file, not a queue manager; to verify it, use runmqsc -v -f %[1]s", s.f.qmgr))
	}
	second := "Starting MQSC verification."
	if s.f.qmgr != "" {
		second = "Starting MQSC for queue manager " + s.f.qmgr + "."
	}
	s.start(second)
	if s.openTT != nil && s.f.mayBeShell() {
		s.door, s.qmgr = verifier{s.f.qmgr}, s.f.qmgr
		if tt, ok := s.openTT(ctx, s); ok {
			defer tt.Close()
			return s.interactive(ctx, tt)
		}
	}
	res, err := s.runInputs(ctx, func(in input, o mqsc.RunOptions) (res mqsc.Result, err error) {
		script := s.withVariables(in.text)
		err = s.variables.Report(s.out, func(report io.Writer) (err error) {
			res, err = verifier{s.f.qmgr}.script(ctx, script, report, o, 0)
			return err
		})
		return res, err
	})
	if err != nil {
		return s.refuse(err.Error())
	}
	return res.ExitCode()
}

// namesOnlyAFile reports whether the argument is the name of a file, and of no queue manager or context.
func (s *session) namesOnlyAFile() bool {
	info, err := os.Stat(s.f.qmgr)
	if err != nil || info.IsDir() {
		return false
	}
	if contexts.Selects(s.f.qmgr) {
		_, err := contexts.Load(s.f.qmgr)
		return err != nil
	}
	dir, err := paths.DataDir(s.f.data)
	if err != nil || paths.ValidName(s.f.qmgr) != nil {
		return true
	}
	info, err = os.Stat(paths.Dir(paths.Locate(dir, s.f.qmgr), s.f.qmgr))
	return err != nil || !info.IsDir()
}

// plainIDs reports the environment of a script that knows message ids without severity letters, as they were before 9.1.
func plainIDs() bool { return os.Getenv("AMQ_DIAGNOSTIC_MSG_SEVERITY") == "0" }

// piped sends each input as one script.
func (s *session) piped(ctx context.Context) int {
	res, err := s.runInputs(ctx, func(in input, o mqsc.RunOptions) (mqsc.Result, error) {
		return s.script(ctx, s.withSources(mqsc.UntilEnd(in.text), in.file), o)
	})
	if err != nil {
		return s.broken(err)
	}
	return res.ExitCode()
}

// broken reports a run that stopped in the middle.
func (s *session) broken(err error) int {
	m := attr.Message{ID: "AMQ8145E", Inserts: []string{s.qmgr}}
	if adminsock.ClosedByPeer(err) {
		err = errors.New("the queue manager closed the connection; it may have stopped or switched over")
	}
	var no *refusedError
	switch {
	case errors.Is(err, errNoReply):
		m.ID = "AMQ8416E"
	case errors.As(err, &no) && no.id != "":
		m.ID = no.id
	}
	if s.f.json {
		return s.refuse(m.ID + ": " + no.withoutAdvice(m.Text()) + ": " + err.Error())
	}
	fmt.Fprintln(s.out, no.withoutAdvice(mqsc.MessageLine(m, plainIDs())))
	fmt.Fprintf(s.err, "runmqsc: %v\n", err)
	return exitNothing
}
