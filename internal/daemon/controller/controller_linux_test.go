package controller

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

const ownerVariable = "TEST_CONTROLLER_OWNER"

func TestMain(m *testing.M) {
	if os.Getenv(ownerVariable) == "" {
		os.Exit(m.Run())
	}
	if err := own(); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// own stands in for the queue manager. It prints the ID of its amqzxma0 and each signal, and takes commands from standard input.
func own() error {
	var p Process
	if err := p.Start("QM1", func(s os.Signal) { fmt.Println(s) }); err != nil {
		return err
	}
	fmt.Println(p.pid)
	var command string
	_, _ = fmt.Scanln(&command) // the end of the input means end
	if command == "exec" {
		return syscall.Exec("/proc/self/exe", os.Args, append(os.Environ(), p.KeepAcrossExec()...))
	}
	p.End()
	return nil
}

type owner struct {
	*exec.Cmd
	t      *testing.T
	input  io.WriteCloser
	output *bufio.Reader
	child  int
}

func startOwner(t *testing.T) *owner {
	o := &owner{Cmd: exec.CommandContext(t.Context(), "/proc/self/exe"), t: t}
	o.Env = append(os.Environ(), ownerVariable+"=1")
	var err error
	o.input, err = o.StdinPipe()
	o.check(err)
	output, err := o.StdoutPipe()
	o.check(err)
	o.output = bufio.NewReader(output)
	o.check(o.Start())
	_, err = fmt.Fscanln(o.output, &o.child)
	o.check(err)
	return o
}

func (o *owner) check(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *owner) expect(want any) {
	o.t.Helper()
	if got, _ := o.output.ReadString('\n'); got != fmt.Sprintln(want) {
		o.t.Fatalf("got %q, want %v", got, want)
	}
}

func (o *owner) childFile(name string) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", o.child, name)) // blank once it has gone
	return string(text)
}

// A replica re-executes its program when it loses the active role.
func TestTheProcessOutlivesAnExec(t *testing.T) {
	o := startOwner(t)
	for range 2 {
		fmt.Fprintln(o.input, "exec")
		o.expect(o.child)
		o.check(syscall.Kill(o.child, syscall.SIGTERM))
		o.expect(syscall.SIGTERM)
	}
	if got := o.childFile("comm") + o.childFile("cmdline"); got != "amqzxma0\namqzxma0\x00-m\x00QM1\x00" {
		t.Errorf("the process is %q", got)
	}
	o.input.Close()
	o.check(o.Wait())
	if o.childFile("comm") != "" {
		t.Error("the process is left")
	}
}

func TestKillingTheProcessKillsAStoppedOwner(t *testing.T) {
	o := startOwner(t)
	fmt.Fprintln(o.input, "exec")
	o.expect(o.child)
	o.check(o.Process.Signal(syscall.SIGSTOP))
	_, err := syscall.Wait4(o.Process.Pid, nil, syscall.WUNTRACED, nil)
	o.check(err)
	o.check(syscall.Kill(o.child, syscall.SIGKILL))
	if err := o.Wait(); fmt.Sprint(err) != "signal: killed" {
		t.Errorf("the owner ended with %v", err)
	}
}
