package testnet

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/qmgrd/qmgrd/internal/daemon"
)

// childFlag makes the test binary run a queue manager. Without Main, the binary rejects it as an unknown flag.
const childFlag = "-testnet.node"

// forking is held while a child process is started.
var forking sync.Mutex

// StartProcess starts a command. Until a child executes its program, it holds the listeners of every node in this process.
// A test that runs beside such nodes must use this function, or their restart can find its port in use.
func StartProcess(cmd *exec.Cmd) error {
	forking.Lock()
	defer forking.Unlock()
	return cmd.Start()
}

// CombinedOutput runs a command as cmd.CombinedOutput does, but starts it with StartProcess.
func CombinedOutput(cmd *exec.Cmd) (string, error) {
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := StartProcess(cmd); err != nil {
		return "", err
	}
	err := cmd.Wait()
	return out.String(), err
}

// awaitForks returns once the children that were being started have released this process's closed sockets.
func awaitForks() {
	forking.Lock()
	defer forking.Unlock()
}

// Main runs the tests, or a queue manager if this process is the child of a Node.
func Main(m *testing.M) {
	RunChild()
	os.Exit(m.Run())
}

// RunChild runs a queue manager and exits if this process is the child of a Node. It is for a TestMain that cannot
// call Main.
func RunChild() {
	if len(os.Args) != 5 || os.Args[1] != childFlag {
		return
	}
	imitateLimit()
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // ends with Node.Stop or with the parent
		cancel()
	}()
	restart := func() error { return daemon.CatchStopSignals().RestartProcess() }
	if err := serve(ctx, os.Args[2], os.Args[3], os.Args[4], Options{}, os.Stderr, func() { fmt.Println("ready") }, restart); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func (n *Node) spawn(ready chan<- struct{}) {
	n.t.Helper()
	self, err := os.Executable()
	n.check(err)
	cmd := exec.Command(self, childFlag, n.Name, n.DataDir, n.Addr)
	if n.opt.Release != "" {
		cmd = exec.Command(Released(n.t, n.opt.Release), "start", n.Name, "--data", n.DataDir, "--listen", n.Addr)
	}
	cmd.Env, cmd.Stderr = append(childEnviron(), n.opt.Env...), &n.log
	n.limitMemory(cmd)
	stdin, err := cmd.StdinPipe()
	n.check(err)
	stdout, err := cmd.StdoutPipe()
	n.check(err)
	n.check(StartProcess(cmd))
	n.process, n.stop = cmd.Process, func() { stdin.Close() }
	if n.opt.Release != "" {
		n.stop = func() { n.Signal(syscall.SIGTERM) }
	}
	var watching sync.WaitGroup
	if n.opt.MemoryLimit > 0 {
		watching.Go(func() { n.watchMemory(cmd.Process.Pid) })
	}
	go func() {
		if bufio.NewScanner(stdout).Scan() {
			close(ready)
		}
		err := cmd.Wait()
		watching.Wait()
		n.exited <- err
	}()
}

// Signal sends a signal to the node's process.
func (n *Node) Signal(sig os.Signal) {
	n.t.Helper()
	if n.process == nil {
		n.t.Fatalf("%s has no process: set Options.Process", n.Name)
	}
	n.paused.Store(sig == syscall.SIGSTOP)
	if err := n.process.Signal(sig); !errors.Is(err, os.ErrProcessDone) {
		n.check(err)
	}
}

// Kill ends the node's process with SIGKILL and waits until it is gone.
func (n *Node) Kill() {
	n.t.Helper()
	if n.Running() {
		n.Signal(os.Kill)
		<-n.exited
		n.stop = nil
	}
}

// PeakMemory returns the child's highest resident set size in MiB. It needs Linux.
func (n *Node) PeakMemory() int {
	n.t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.process.Pid))
	n.check(err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib int
	_, err = fmt.Sscan(rest, &kib)
	n.check(err)
	return kib >> 10
}

// Pid returns the id of the child process.
func (n *Node) Pid() int { return n.process.Pid }
