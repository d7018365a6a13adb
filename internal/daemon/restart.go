package daemon

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/qmgrd/qmgrd/internal/store"
)

// startEnvironment is the environment before the daemon removed systemd's variables and the passwords from it.
var startEnvironment = os.Environ()

// StopSignals catches SIGINT and SIGTERM.
type StopSignals struct {
	C    chan os.Signal
	seen chan os.Signal // is never read, so it shows a signal that is still on its way from C to the daemon
}

// CatchStopSignals catches them until Release.
func CatchStopSignals() StopSignals {
	s := StopSignals{C: make(chan os.Signal, 4), seen: make(chan os.Signal, 1)}
	signal.Notify(s.seen, os.Interrupt, syscall.SIGTERM)
	signal.Notify(s.C, os.Interrupt, syscall.SIGTERM)
	return s
}

// Release lets the signals end the process again.
func (s StopSignals) Release() {
	signal.Stop(s.C)
	signal.Stop(s.seen)
}

// Caught reports whether a signal has come.
func (s StopSignals) Caught() bool { return len(s.seen) > 0 }

// ErrStopSignalled is why RestartProcess returns after a signal.
var ErrStopSignalled = errors.New("a signal has asked the process to stop")

// restartedVariable holds the id of a process that RestartProcess has replaced.
const restartedVariable = "QMGRD_RESTARTED"

func wasRestarted() bool { return os.Getenv(restartedVariable) == strconv.Itoa(os.Getpid()) }

// RestartProcess replaces the process with a new run of its program, under the same process id. variables, as NAME=value,
// replace those that the process started with. It returns only if it fails, or if a stop signal has come.
func (s StopSignals) RestartProcess(variables ...string) error {
	if s.Release(); s.Caught() {
		return ErrStopSignalled
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	environment := slices.Clone(startEnvironment)
	variables = append(variables, restartedVariable+"="+strconv.Itoa(os.Getpid()))
	for _, variable := range variables {
		name, _, _ := strings.Cut(variable, "=")
		environment = slices.DeleteFunc(environment, func(v string) bool { return strings.HasPrefix(v, name+"=") })
	}
	return syscall.Exec(self, os.Args, append(environment, variables...))
}

// reapChildren collects the service programs that ended after RestartProcess. The caller has started no process yet.
func reapChildren() {
	for {
		if pid, _ := syscall.Wait4(-1, nil, syscall.WNOHANG, nil); pid <= 0 {
			return
		}
	}
}

// signalMode is what a signal asks for: SIGINT quiesces, and SIGTERM or a second signal ends at once. Only a third preempts, because
// users repeat Ctrl-C, and timeout(1) signals both the process and its group.
func signalMode(s os.Signal, n int) store.StopMode {
	switch {
	case n > 2:
		return store.Preempt
	case n == 1 && s == os.Interrupt:
		return store.Quiesce
	}
	return store.Immediate
}

// signalAdvice says what the last of some signals does, and what another would do.
func signalAdvice(signals int, mode store.StopMode) string {
	switch {
	case mode == store.Preempt:
		return "the shutdown is preemptive, and discards the NPMCLASS(HIGH) messages"
	case mode == store.Quiesce:
		return "the shutdown waits for applications; a second signal makes it immediate, and still keeps the NPMCLASS(HIGH) messages"
	case signals == 1:
		return "the shutdown is immediate, and keeps the NPMCLASS(HIGH) messages; a third signal would discard them"
	}
	return "the shutdown is immediate, and keeps the NPMCLASS(HIGH) messages; one more signal would discard them"
}

// ForwardSignals turns signals into stop requests until ctx ends.
func ForwardSignals(ctx context.Context, sigs <-chan os.Signal) <-chan StopRequest {
	out := make(chan StopRequest)
	go func() {
		for n := 1; ; n++ {
			select {
			case <-ctx.Done():
				return
			case s := <-sigs:
				select {
				case out <- StopRequest{Mode: signalMode(s, n), Why: s.String(), Signals: n}:
				case <-ctx.Done():
					return
				}
			}
		}
	}()
	return out
}
