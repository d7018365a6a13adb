package services

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
)

// Host implements hosted.ServiceHost: it runs the programs of SERVICE objects as children of this process.
// No lock is held while a file is opened or a program started.
type Host struct {
	SharedDir bool // another host may start the queue manager next

	log      *zerolog.Logger
	dir      string
	clk      clock.Clock
	mu       invariants.Mutex
	servers  map[string]*exec.Cmd // nil while it is being started
	helpers  map[*exec.Cmd]bool   // STOPCMDs under way
	staying  map[string]bool      // servers that outlive the queue manager
	stopping map[string]bool      // servers whose STOPCMD was started
	ending   bool
	children sync.WaitGroup // STOPCMDs, and servers that do not stay

	InstallPath func() string // may be nil
	// BeforeStart is called before a program starts, so that one started with the queue manager waits for it instead of
	// finding no socket.
	BeforeStart func()
}

// serviceGrace is how long the programs of services may take to end before they are killed.
const serviceGrace = 5 * time.Second

// New returns the host for the queue manager in dir. Set its exported fields before the first call.
func New(log *zerolog.Logger, dir string, clk clock.Clock) *Host {
	return &Host{log: log, dir: dir, clk: clk, servers: map[string]*exec.Cmd{}, helpers: map[*exec.Cmd]bool{},
		staying: map[string]bool{}, stopping: map[string]bool{}, BeforeStart: func() {}}
}

var errEnding = errors.New("the queue manager is ending")

// reserve takes a server's place, so that it is not started twice.
func (h *Host) reserve(s hosted.ServiceSpec) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ending {
		return errEnding
	}
	if !s.Server {
		return nil
	}
	if c, ok := h.servers[s.Name]; ok && c != nil {
		return fmt.Errorf("service %s is already running as process %d", s.Name, c.Process.Pid)
	} else if ok {
		return fmt.Errorf("service %s is being started", s.Name)
	}
	h.servers[s.Name], h.staying[s.Name], h.stopping[s.Name] = nil, s.Stays, false
	h.countServer(s, 1)
	return nil
}

// countServer adjusts what stopAll waits for.
func (h *Host) countServer(s hosted.ServiceSpec, delta int) {
	if !s.Stays {
		h.children.Add(delta)
	}
}

// Start runs STARTCMD with STARTARG.
func (h *Host) Start(s hosted.ServiceSpec) (int, error) {
	h.BeforeStart()
	if err := h.reserve(s); err != nil {
		return 0, err
	}
	cmd, err := h.command(s, s.StartCmd, s.StartArg)
	if err == nil {
		err = cmd.Start()
	}
	h.mu.Lock()
	if s.Server {
		delete(h.servers, s.Name)
	}
	switch {
	case !s.Server:
	case err != nil:
		h.countServer(s, -1)
	default:
		h.servers[s.Name] = cmd
		h.noteChildren()
		if h.ending { // it came too late for stopAll
			_ = terminate(cmd.Process)
		}
	}
	h.mu.Unlock()
	if err != nil {
		closeOutputs(cmd)
		h.log.Error().Str(obs.FieldAMQ, "AMQ5032E").Str("service", s.Name).Err(err).
			Msgf("service %s cannot start %s", s.Name, s.StartCmd)
		return 0, err
	}
	h.log.Info().Str(obs.FieldAMQ, "AMQ5028I").Str("service", s.Name).Int("pid", cmd.Process.Pid).
		Msgf("service %s started as process %d", s.Name, cmd.Process.Pid)
	go h.wait(s, cmd)
	return cmd.Process.Pid, nil
}

// wait collects the child; it ends with it. The program of a SERVTYPE(COMMAND) service is its own master: it may outlive
// the queue manager, and this goroutine with it.
func (h *Host) wait(s hosted.ServiceSpec, cmd *exec.Cmd) {
	_ = cmd.Wait() // the exit code below says the same
	closeOutputs(cmd)
	exit := cmd.ProcessState.ExitCode()
	h.log.Info().Str(obs.FieldAMQ, "AMQ5029I").Str("service", s.Name).Int("exit", exit).
		Msgf("the program of service %s ended, exit code %d", s.Name, exit)
	if !s.Server {
		return
	}
	h.mu.Lock()
	if h.servers[s.Name] == cmd {
		delete(h.servers, s.Name)
		h.noteChildren()
	}
	h.mu.Unlock()
	if s.Ended != nil {
		s.Ended(exit)
	}
	h.countServer(s, -1)
}

// Stop runs STOPCMD; a server without one is sent SIGTERM.
func (h *Host) Stop(s hosted.ServiceSpec) error {
	h.mu.Lock()
	server := h.servers[s.Name]
	h.mu.Unlock()
	if s.StopCmd == "" {
		if server == nil {
			return fmt.Errorf("service %s has no STOPCMD and no running program", s.Name)
		}
		return terminate(server.Process)
	}
	h.mu.Lock()
	if h.ending {
		h.mu.Unlock()
		return errEnding
	}
	h.children.Add(1)
	h.mu.Unlock()
	cmd, err := h.command(s, s.StopCmd, s.StopArg)
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		h.children.Done()
		closeOutputs(cmd)
		return err
	}
	h.mu.Lock()
	h.helpers[cmd], h.stopping[s.Name] = true, true
	h.mu.Unlock()
	go func() {
		defer h.children.Done()
		_ = cmd.Wait()
		closeOutputs(cmd)
		h.mu.Lock()
		delete(h.helpers, cmd)
		h.mu.Unlock()
	}()
	return nil
}

// Lacks looks for STARTCMD where Start would.
func (h *Host) Lacks(s hosted.ServiceSpec) bool {
	env, err := h.environment()
	if err != nil {
		return false // Start reports the error
	}
	prog := strings.TrimSpace(h.replaceInserts(s.StartCmd, s.Name, env))
	if strings.Contains(prog, "/") && !filepath.IsAbs(prog) {
		prog = filepath.Join(h.dir, prog)
	}
	_, err = exec.LookPath(prog)
	return errors.Is(err, os.ErrNotExist) || errors.Is(err, exec.ErrNotFound)
}

func (h *Host) command(s hosted.ServiceSpec, prog, arg string) (*exec.Cmd, error) {
	env, err := h.environment()
	if err != nil {
		return nil, err
	}
	for _, text := range []*string{&prog, &arg, &s.Stdout, &s.Stderr} {
		*text = h.replaceInserts(*text, s.Name, env)
	}
	if prog = strings.TrimSpace(prog); prog == "" {
		return nil, fmt.Errorf("service %s does not specify a program", s.Name)
	}
	args, err := splitArgs(arg)
	if err != nil {
		return nil, fmt.Errorf("service %s: %w", s.Name, err)
	}
	cmd := exec.Command(prog, args...)
	cmd.Dir = h.dir
	cmd.Env = cmd.Environ()
	for name, value := range env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if s.Stays {
		Detach(cmd)
	}
	out, err := output("STDOUT", s.Stdout)
	if err != nil {
		return cmd, err
	}
	cmd.Stdout, cmd.Stderr = out, out
	if s.Stderr != s.Stdout {
		cmd.Stderr = nil
		if out, err = output("STDERR", s.Stderr); err != nil {
			return cmd, err
		}
		cmd.Stderr = out
	}
	return cmd, nil
}

// output opens a service's file for appending; a blank name is /dev/null. It never waits: a pipe that nobody reads is
// refused.
func output(what, name string) (*os.File, error) {
	if strings.TrimSpace(name) == "" {
		name = os.DevNull
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY|syscall.O_NONBLOCK, 0o640)
	if errors.Is(err, syscall.ENXIO) {
		return nil, fmt.Errorf("%s: %s is a pipe with no reader", what, name)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	// The program must not find it in that mode.
	raw, err := f.SyscallConn()
	if err == nil {
		var serr error
		if err = raw.Control(func(fd uintptr) { serr = syscall.SetNonblock(int(fd), false) }); err == nil {
			err = serr
		}
	}
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("%s: %s: %w", what, name, err)
	}
	return f, nil
}

func closeOutputs(cmd *exec.Cmd) {
	if cmd == nil {
		return
	}
	for _, w := range []any{cmd.Stdout, cmd.Stderr} {
		if f, ok := w.(*os.File); ok && f != nil {
			f.Close()
		}
	}
}

// splitArgs splits at blanks; double quotes keep them.
func splitArgs(s string) ([]string, error) {
	var out []string
	var cur strings.Builder
	inWord, inQuote := false, false
	for _, r := range s {
		switch {
		case r == '"':
			inQuote, inWord = !inQuote, true
		case !inQuote && (r == ' ' || r == '\t'):
			if inWord {
				out, inWord = append(out, cur.String()), false
				cur.Reset()
			}
		default:
			cur.WriteRune(r)
			inWord = true
		}
	}
	if inQuote {
		return nil, fmt.Errorf("unclosed double quote in %q", s)
	}
	if inWord {
		out = append(out, cur.String())
	}
	return out, nil
}

// SignalAll asks the servers to end, except those that stay.
func (h *Host) SignalAll() {
	h.signal(false)
	h.signal(true)
}

// signal sends SIGTERM to the servers that have had a STOPCMD, or to the others.
func (h *Host) signal(stopping bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ending = true
	for name, c := range h.servers {
		if c != nil && !h.staying[name] && h.stopping[name] == stopping {
			_ = terminate(c.Process)
		}
	}
}

// StopAll ends the servers that do not stay. STOPCMDs get serviceGrace to do their work, then their servers get SIGTERM.
// Whatever still runs after another serviceGrace is killed.
func (h *Host) StopAll() {
	h.signal(false)
	gone := make(chan struct{})
	go func() { h.children.Wait(); close(gone) }()
	for _, escalate := range []func(){func() { h.signal(true) }, h.killAll} {
		select {
		case <-gone:
			return
		case <-h.clk.After(serviceGrace):
			escalate()
		}
	}
	<-gone
}

func (h *Host) killAll() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for name, c := range h.servers {
		if c != nil && !h.staying[name] {
			h.log.Warn().Str(obs.FieldAMQ, "AMQ5029I").Str("service", name).Int("pid", c.Process.Pid).
				Msgf("the program of service %s did not end within %v and was killed", name, 2*serviceGrace)
			_ = c.Process.Kill()
		}
	}
	for c := range h.helpers {
		_ = c.Process.Kill()
	}
}
