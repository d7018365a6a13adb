package main

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/creack/pty"
	"pgregory.net/rapid"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// argsVariable makes the test program run as runmqsc with these arguments.
const argsVariable = "RUNMQSC_TEST_ARGS"

func init() {
	if args := os.Getenv(argsVariable); args != "" {
		namesWait = time.Hour // TestMain does not run
		os.Args = append(os.Args[:1], strings.Split(args, "\n")...)
		main()
	}
}

// queues is a queue manager that lists the queues ORDERS and orders, and never answers PING CHANNEL.
type queues struct {
	fakeExec
	silence silence
}

// silence is a reply that does not come before the end of the test.
type silence <-chan struct{}

func (s silence) Wait(context.Context) *attr.Reply { <-s; return nil }

func (q *queues) Submit(ctx context.Context, c *attr.Command) mqsc.Pending {
	if c.Verb != "DISPLAY" {
		if reply := q.fakeExec.Submit(ctx, c); c.Object != "CHANNEL" {
			return reply
		}
		return q.silence
	}
	return done{&attr.Reply{Rows: func(yield func(attr.Row) bool) {
		for _, name := range []string{"ORDERS", "orders"} {
			if strings.HasPrefix(name, strings.TrimSuffix(c.Name, "*")) && !yield(attr.Row{ID: "AMQ8409I", Items: []attr.Item{{Key: "QUEUE", Val: name}}}) {
				return
			}
		}
	}}}
}

// take returns and forgets the commands that have arrived.
func (q *queues) take() (commands []string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	commands, q.got = q.got, nil
	return commands
}

// shell is runmqsc on a pseudo-terminal.
type shell struct {
	t       *testing.T
	dir     string
	manager queues
	cmd     *exec.Cmd
	keys    *os.File

	mu     sync.Mutex
	screen []byte // what expect has not passed yet
}

func startShell(t *testing.T, report io.Writer, check func(*http.Request) int, args ...string) *shell {
	s := startShellOn(t, "xterm", report, check, args...)
	s.expect(enablePasteMarks)
	return s
}

func startShellOn(t *testing.T, term string, report io.Writer, check func(*http.Request) int, args ...string) *shell {
	cmd := exec.Command(testProgram(t))
	cmd.Stdout = report
	return startOnTerminal(t, cmd, term, check, args...)
}

func testProgram(t *testing.T) string {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return self
}

func startOnTerminal(t *testing.T, cmd *exec.Cmd, term string, check func(*http.Request) int, args ...string) *shell {
	s := &shell{t: t, dir: t.TempDir(), manager: queues{silence: t.Context().Done()}, cmd: cmd}
	serve(t, s.dir, "QM1", &s.manager, check)
	s.cmd.Env = []string{"TERM=" + term, "HOME=" + s.dir, "XDG_STATE_HOME=" + s.dir, "GORACE=atexit_sleep_ms=0",
		"PATH=" + os.Getenv("PATH"), `EDITOR=sh "$HOME/editor"`,
		argsVariable + "=" + strings.Join(append(args, "--data", s.dir, "QM1"), "\n")}
	var err error
	if s.keys, err = pty.Start(s.cmd); err != nil {
		t.Fatal(err)
	}
	var copying sync.WaitGroup
	copying.Go(func() { _, _ = io.Copy(s, s.keys) })
	t.Cleanup(func() {
		_ = s.cmd.Process.Kill()
		_ = s.cmd.Wait()
		copying.Wait()
		s.keys.Close()
	})
	return s
}

func (s *shell) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.screen = append(s.screen, p...)
	return len(p), nil
}

func (s *shell) send(keys string) {
	s.t.Helper()
	if _, err := s.keys.WriteString(keys); err != nil {
		s.t.Fatal(err)
	}
}

// expect waits for each text in turn, and returns all that was shown up to the last.
func (s *shell) expect(texts ...string) (shown string) {
	s.t.Helper()
	for deadline := time.Now().Add(time.Minute); len(texts) > 0; time.Sleep(time.Millisecond) {
		s.mu.Lock()
		before, after, found := bytes.Cut(s.screen, []byte(texts[0]))
		if found {
			shown, s.screen, texts = shown+string(before)+texts[0], after, texts[1:]
		}
		s.mu.Unlock()
		if !found && time.Now().After(deadline) {
			s.t.Fatalf("%q is not in %q", texts[0], before)
		}
	}
	return shown
}

// ran waits for a reply and the next prompt, and checks what the queue manager received.
func (s *shell) ran(reply string, commands ...string) {
	s.t.Helper()
	s.expect(reply, enablePasteMarks)
	if got := s.manager.take(); !slices.Equal(got, commands) {
		s.t.Fatalf("the queue manager received %q, want %q", got, commands)
	}
}

func TestTabAtATerminalNeverChoosesBetweenCases(t *testing.T) {
	s := startShell(t, nil, nil)
	s.send("clear ql(ord\t")
	s.expect("ORDERS    'orders'")
	s.send("\x7f\x7f\x7f'o\t")
	s.expect("clear ql('orders')")
	s.send("\r")
	s.ran("AMQ8022I", "clear ql('orders')")
}

func TestPastedScriptRunsAsFromAPipe(t *testing.T) {
	s := startShell(t, nil, nil)
	blanks := rapid.StringMatching(`[ \t]{1,3}`)
	command := rapid.Custom(func(t *rapid.T) string {
		return rapid.SampledFrom([]string{"", "\t", "* remark\t\n"}).Draw(t, "start") + "DEFINE" + blanks.Draw(t, "gap") +
			"QLOCAL(" + rapid.StringMatching(`[oO]RD|'[oO]rd'`).Draw(t, "name") + ")" + blanks.Draw(t, "gap") +
			rapid.SampledFrom([]string{"", "+\n\t", "-\t\r\n"}).Draw(t, "continuation") +
			"DESCR('" + rapid.StringMatching(`[ab\té漢;\x01\x0c]{0,5}`).Draw(t, "text") + "')" +
			rapid.SampledFrom([]string{"\n", " \t\t\t\n", "\r\n", ";\t"}).Draw(t, "end")
	})
	rapid.Check(t, func(rt *rapid.T) {
		script := strings.Join(rapid.SliceOfN(command, 1, 3).Draw(rt, "script"), "") + "\nPING QMGR\n"
		call(script, "--data", s.dir, "QM1")
		piped := s.manager.take()
		s.send(pasteStart + script + pasteEnd)
		s.ran("AMQ8415I", piped...)
	})
}

func TestPasteWithoutMarksKeepsItsTabs(t *testing.T) {
	s := startShell(t, nil, nil)
	s.send("DEFINE QLOCAL(A)\tDESCR('a\tb') \t\t\r")
	s.ran("AMQ8006I", "DEFINE QLOCAL(A)\tDESCR('a\tb')")
}

func TestContinuedCommandIsOneHistoryEntry(t *testing.T) {
	s := startShell(t, nil, nil)
	s.send("def ql(X) +\rmaxdepth(5)\r")
	s.ran("AMQ8006I", "def ql(X) maxdepth(5)")
	s.send("\x1b[A\r")
	s.ran("AMQ8006I", "def ql(X) maxdepth(5)")
}

func TestCtrlCEndsTheWaitAndNotTheSession(t *testing.T) {
	s := startShell(t, nil, nil)
	s.send("PING CHANNEL(SILENT)\r")
	for len(s.manager.take()) == 0 {
		time.Sleep(time.Millisecond)
	}
	s.send("\x03")
	s.ran("interrupted")
	s.send("PING QMGR\r")
	s.ran("AMQ8415I", "PING QMGR")
	s.send("\x04")
	s.expect("2 MQSC commands read.")
}

func TestCtrlCStopsAPastedScript(t *testing.T) {
	s := startShell(t, nil, nil)
	s.send(pasteStart + "PING CHANNEL(SILENT)\rCLEAR QLOCAL(ORDERS)\r" + pasteEnd)
	for len(s.manager.take()) == 0 {
		time.Sleep(time.Millisecond)
	}
	s.send("\x03")
	s.expect("One MQSC command read.")
	if got := s.manager.take(); got != nil {
		t.Errorf("%q ran after Ctrl-C", got)
	}
}

func TestEditingStaysOutOfARedirectedReport(t *testing.T) {
	var report bytes.Buffer
	s := startShell(t, &report, nil)
	s.expect("QM1> ")
	s.send("PING QMGX\x7fR\rEND\r")
	if err := s.cmd.Wait(); err != nil || !strings.Contains(report.String(), "1 : PING QMGR\nAMQ8415I") ||
		strings.ContainsAny(report.String(), "\x1b\b\r>") {
		t.Errorf("%v: %q", err, &report)
	}
}

func requirePassword(r *http.Request) int {
	if _, password, _ := r.BasicAuth(); password != "s3cret" {
		return http.StatusUnauthorized
	}
	return 0
}

func TestPasswordPromptIsOnTheTerminalInEveryMode(t *testing.T) {
	script := filepath.Join(t.TempDir(), "script.mqsc")
	if err := os.WriteFile(script, []byte("PING QMGR\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for term, flags := range map[string][]string{"xterm": {"--json"}, "vt100": {"-f", script}, "dumb": nil} {
		var report bytes.Buffer
		s := startShellOn(t, term, &report, requirePassword, append(flags, "-u", "app")...)
		s.expect(passwordPrompt)
		s.send("s3cret\rPING QMGR\rEND\r")
		shown := s.expect("\n")
		err := s.cmd.Wait()
		if text := report.String(); err != nil || shown != "\r\n" || !strings.Contains(text, "AMQ8415I") ||
			strings.Contains(text, passwordPrompt) || strings.ContainsAny(text, "\x00\x1b") {
			t.Errorf("%v: %v, screen %q, report %q", flags, err, shown, text)
		}
	}
}

func TestPasswordAtATerminalIsNotShown(t *testing.T) {
	s := startShellOn(t, "xterm", nil, requirePassword, "-u", "app")
	if shown := s.expect(passwordPrompt); strings.Contains(shown, enablePasteMarks) {
		t.Error("a pasted password would have marks around it")
	}
	s.send("s3cret\r")
	if shown := s.expect("QM1> "); strings.Contains(shown, "s3cret") {
		t.Errorf("the screen shows %q", shown)
	}
	s.send("PING QMGR\r")
	s.ran("AMQ8415I", "PING QMGR")
}

func TestDumbTerminalHidesOnlyThePassword(t *testing.T) {
	s := startShellOn(t, "dumb", nil, requirePassword, "-u", "app")
	s.expect(passwordPrompt)
	s.send("s3cret\r")
	if shown := s.expect("QM1> "); strings.Contains(shown, "s3cret") {
		t.Errorf("the screen shows %q", shown)
	}
	s.send("ping qmgr\r")
	s.expect("ping qmgr", "AMQ8415I")
}

func TestStoppedQueueManagerIsReportedInOneLine(t *testing.T) {
	s := startShell(t, nil, nil)
	if err := os.Remove(paths.Socket(s.dir, "QM1")); err != nil {
		t.Fatal(err)
	}
	s.send("PING QMGR\r")
	if shown := s.expect("AMQ8146E", enablePasteMarks); strings.Contains(shown, s.dir) || strings.Contains(shown, "http") {
		t.Errorf("the screen shows %q", shown)
	}
}

func TestPromptShowsTheCurrentTime(t *testing.T) {
	s := startShell(t, nil, nil, "-p", "[+MQ_TIME+]> ")
	prompt := func() string {
		shown := s.expect("]> ")
		return shown[strings.LastIndexByte(shown, '['):]
	}
	first := prompt()
	testnet.Eventually(t, "another time in the prompt", func() bool {
		s.enter("")
		return prompt() != first
	})
}

// The test's shell would wait for the names longer than expect waits for the echo.
func TestTypingGoesOnWhileNamesDoNotArrive(t *testing.T) {
	asked, done := make(chan struct{}, 1), make(chan struct{})
	defer close(done)
	s := startShell(t, nil, func(r *http.Request) int {
		if r.URL.Query().Has("json") {
			asked <- struct{}{}
			<-done
		}
		return 0
	})
	s.send("clear ql(ORD\t")
	<-asked
	s.send("X)")
	s.expect("clear ql(ORDX)")
	s.send("\r")
	s.ran("AMQ8022I", "clear ql(ORDX)")
}
