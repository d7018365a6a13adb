package controller

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

const (
	// inheritedVariable passes the process to the next run of the program: the two process IDs, and the two descriptors.
	inheritedVariable = "QMGRD_CONTROLLER"
	// killedCode is what a shell reports after SIGKILL.
	killedCode = 128 + 9
)

// Process is the amqzxma0 of one queue manager. The zero value has not been started. A nil Process does nothing.
type Process struct {
	mu       invariants.Turn
	pid      int // 0 unless it runs
	lifeline *os.File
	signals  *os.File
	ending   atomic.Bool
	relaying sync.WaitGroup
}

// Start starts the process, or adopts the one that KeepAcrossExec has left. It calls stop for each SIGINT or SIGTERM that the process gets.
func (p *Process) Start(qm string, stop func(os.Signal)) error {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.adopt() {
		if err := p.spawn(qm); err != nil {
			return err
		}
	}
	p.relaying.Go(func() { p.relay(stop) })
	return nil
}

func (p *Process) adopt() bool {
	inherited := os.Getenv(inheritedVariable)
	os.Unsetenv(inheritedVariable)
	var parent, pid, lifeline, signals int
	if _, err := fmt.Sscan(inherited, &parent, &pid, &lifeline, &signals); err != nil || parent != os.Getpid() || pid <= 0 {
		return false
	}
	syscall.CloseOnExec(lifeline)
	syscall.CloseOnExec(signals)
	p.pid, p.lifeline, p.signals = pid, os.NewFile(uintptr(lifeline), "lifeline"), os.NewFile(uintptr(signals), "signals")
	return true
}

func (p *Process) spawn(qm string) error {
	lifeline, childsEnd, err := newLifeline()
	if err != nil {
		return err
	}
	defer childsEnd.Close()
	signals, output, err := os.Pipe()
	if err != nil {
		return errors.Join(err, lifeline.Close())
	}
	// It has no directory that could keep a volume busy, no passwords in its environment, and none of a terminal's signals.
	cmd := &exec.Cmd{Path: "/proc/self/exe", Args: []string{Name, "-m", qm}, Dir: "/", Env: []string{childVariable + "=1", "GOMAXPROCS=1"},
		Stdin: childsEnd, Stdout: output, SysProcAttr: &syscall.SysProcAttr{Setpgid: true}}
	err = cmd.Start()
	output.Close()
	if err != nil {
		return errors.Join(err, lifeline.Close(), signals.Close())
	}
	p.pid, p.lifeline, p.signals = cmd.Process.Pid, lifeline, signals
	_ = cmd.Process.Release() // end collects it by its ID, as it must after an exec
	if _, err := io.ReadFull(signals, make([]byte, 1)); err != nil {
		p.end()
		return errors.New("it ended before it was ready")
	}
	if err := errors.Join(killOnClose(childsEnd, p.pid), killOnClose(lifeline, os.Getpid())); err != nil {
		p.end()
		return err
	}
	return nil
}

func (p *Process) relay(stop func(os.Signal)) {
	for number := make([]byte, 1); ; stop(syscall.Signal(number[0])) {
		if _, err := io.ReadFull(p.signals, number); err != nil {
			break
		}
	}
	if !p.ending.Load() { // the lifeline cannot kill the first process of a container
		os.Exit(killedCode)
	}
}

// KeepAcrossExec lets the process outlive an exec of the program, and returns the variables that the program then needs.
func (p *Process) KeepAcrossExec() []string {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pid == 0 {
		return nil
	}
	for _, f := range []*os.File{p.lifeline, p.signals} {
		_, _ = unix.FcntlInt(f.Fd(), unix.F_SETFD, 0) // cannot fail on an open descriptor
	}
	return []string{fmt.Sprintf("%s=%d %d %d %d", inheritedVariable, os.Getpid(), p.pid, p.lifeline.Fd(), p.signals.Fd())}
}

// End ends the process, if it runs, and lets the caller live.
func (p *Process) End() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pid != 0 {
		p.end()
	}
}

func (p *Process) end() {
	p.ending.Store(true)
	_, _ = unix.FcntlInt(p.lifeline.Fd(), unix.F_SETFL, 0) // undoes killOnClose, and cannot fail on an open descriptor
	_ = syscall.Kill(p.pid, syscall.SIGKILL)               // it may have ended
	p.relaying.Wait()
	for {
		if _, err := syscall.Wait4(p.pid, nil, 0, nil); !errors.Is(err, syscall.EINTR) {
			break
		}
	}
	p.lifeline.Close()
	p.signals.Close()
	p.pid = 0
}
