package main

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func (s *shell) echoes() bool {
	state, err := unix.IoctlGetTermios(int(s.keys.Fd()), unix.TCGETS)
	if err != nil {
		s.t.Fatal(err)
	}
	return state.Lflag&unix.ECHO != 0
}

// terminate sends SIGTERM, and returns the exit code.
func terminate(t *testing.T, cmd *exec.Cmd) int {
	limit, cancel := context.WithTimeout(t.Context(), 3*testnet.Timeout)
	defer cancel()
	defer context.AfterFunc(limit, func() { _ = cmd.Process.Kill() })()
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait()
	return cmd.ProcessState.ExitCode()
}

func TestSIGTERMAtAPromptRestoresTheTerminal(t *testing.T) {
	for _, c := range []struct{ term, flag string }{{"xterm", "-e"}, {"xterm", "-v"}, {"dumb", "-e"}} {
		s := startShellOn(t, c.term, nil, nil, c.flag)
		s.expect("QM1> ")
		s.send("CLEAR QLOCAL(W)")
		s.expect("(W)")
		code := terminate(t, s.cmd)
		if ran := s.manager.take(); code != 10 || !s.echoes() || ran != nil {
			t.Errorf("%v: exit code %d, echo %v, ran %q", c, code, s.echoes(), ran)
		}
	}
}

// stalledInput gives its text, and then cancels the run instead of ending.
type stalledInput struct {
	text    *strings.Reader
	cancel  func()
	release <-chan struct{}
}

func (in stalledInput) Read(p []byte) (int, error) {
	if in.text.Len() == 0 {
		in.cancel()
		<-in.release
	}
	return in.text.Read(p)
}

func TestCancellationEndsTheWaitForAPipe(t *testing.T) {
	dir, manager := t.TempDir(), &queues{}
	serve(t, dir, "QM1", manager, nil)
	for _, flags := range [][]string{nil, {"-v"}, {"-u", "app"}} {
		ctx, cancel := context.WithCancel(t.Context())
		in := stalledInput{strings.NewReader("CLEAR QLOCAL(W)"), cancel, t.Context().Done()}
		code := run(ctx, append(flags, "--data", dir, "QM1"), in, io.Discard, io.Discard)
		if ran := manager.take(); code != exitNothing || ran != nil {
			t.Errorf("%v: exit code %d, ran %q", flags, code, ran)
		}
	}
}

func TestSIGTERMEndsAWriteToAFullPipe(t *testing.T) {
	testtier.Long(t)
	cmd := exec.Command(testProgram(t))
	cmd.Env = append(os.Environ(), argsVariable+"=-v")
	cmd.Stdin = strings.NewReader(strings.Repeat("X\n", 20_000))
	report, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	_, _ = bufio.NewReader(report).ReadString('X')
	if code := terminate(t, cmd); code != exitNothing {
		t.Errorf("exit code %d", code)
	}
}

func TestCtrlZWithoutJobControlCarriesOn(t *testing.T) {
	s := startShell(t, nil, nil)
	s.send("PING \x1aQMGR\r")
	s.ran("AMQ8415I", "PING QMGR")
}

// startJob runs a script with job control, in which $0 is runmqsc.
func startJob(t *testing.T, script string, args ...string) *shell {
	s := startOnTerminal(t, exec.Command("/bin/sh", "-mc", script, testProgram(t)), "xterm", nil, args...)
	t.Cleanup(func() { // the job would outlive its shell if SIGHUP is ignored, as under nohup
		job, err := unix.IoctlGetUint32(int(s.keys.Fd()), unix.TIOCGPGRP)
		if err == nil && job > 1 {
			_ = syscall.Kill(-int(job), syscall.SIGKILL)
		}
	})
	return s
}

func TestCtrlZSuspendsTheWholePipeline(t *testing.T) {
	s := startJob(t, `"$0" | cat; echo suspended; read line; fg`)
	s.expect("QM1> ")
	s.send("PING \x1a")
	s.expect("suspended")
	if !s.echoes() {
		t.Error("the terminal is still raw")
	}
	s.send("\r")
	s.expect(enablePasteMarks, "QM1> PING ")
	s.send("QMGR\r")
	s.expect("AMQ8415I")
}

func TestPasswordStaysHiddenAfterASuspension(t *testing.T) {
	s := startJob(t, `"$0"; stty echo; fg`, "-u", "app")
	s.expect(passwordPrompt)
	s.send("\x1a")
	s.expect(passwordPrompt)
	if s.echoes() {
		t.Error("the echo is on")
	}
}
