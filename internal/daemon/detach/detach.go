// Package detach starts a queue manager in the background. A new child reports its start on a pipe, and a Resident on its socket.
// The start commands use both ends.
package detach

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/paths/spare"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/daemon/services"
	"github.com/qmgrd/qmgrd/internal/ha/standby"
)

// A detached manager is this program again in a session of its own. It writes to a pipe, descriptor 3: "ready", or why
// it is not. Its log goes to errors/qmgrd.log, in bounded files, and what the runtime itself says to errors/qmgrd.out.

const (
	// detachedEnv tells the child that descriptor 3 is the pipe.
	detachedEnv = "QMGRD_DETACHED"
	detachedFD  = 3
	readyWord   = "ready"
	standbyWord = "standby"
	replicaWord = "replica"
	// RestartedDetached is the variable for RestartProcess in a detached process, whose pipe is closed by then.
	RestartedDetached = detachedEnv + "=" + restartedWord
	restartedWord     = "restarted"
	// detachTimeout bounds the wait for a start that replays a long log.
	detachTimeout = 10 * time.Minute
	logName       = "qmgrd.log"
	outName       = "qmgrd.out"
	maxLog        = 16 << 20 // bytes of one of three files
)

// ErrIsStandby is how Detach reports that the new process is the standby instance.
var ErrIsStandby = errors.New("a standby instance was started")

// ErrIsReplica is how Detach reports that the new process is not the active instance of its replicated queue manager.
var ErrIsReplica = errors.New("a replica instance was started")

// Detach starts prog with args and returns when the manager it runs is ready. shared says that it may become a standby instance.
func Detach(ctx context.Context, dataDir, qm, prog string, args []string, shared bool) error {
	dir, err := qmdir.Find(dataDir, qm)
	if err != nil {
		return err
	}
	mode := os.O_TRUNC
	if up, err := qmdir.Locked(dir); err != nil {
		return err
	} else if up && shared {
		mode = 0 // the active instance has the file open
	} else if up {
		return fmt.Errorf("%w: %s", qmdir.ErrRunning, qm)
	}
	outFile := filepath.Join(dir, qmdir.ErrorsDir, outName)
	if err := spare.Do(dir, func() error { return os.MkdirAll(filepath.Dir(outFile), 0o750) }); err != nil {
		return err
	}
	out, err := spare.Use(dir, func() (*os.File, error) {
		return os.OpenFile(outFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY|mode, 0o640)
	})
	if err != nil {
		return err
	}
	defer out.Close()
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	defer r.Close()
	cmd := exec.Command(prog, args...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.ExtraFiles = []*os.File{w}
	cmd.Env = append(os.Environ(), detachedEnv+"=1")
	cmd.Dir = "/"
	services.Detach(cmd)
	err = cmd.Start()
	w.Close()
	if err != nil {
		return err
	}
	return awaitReady(ctx, cmd, r, outFile)
}

// awaitReady reads what the child says. A child that ends without a word has its log shown.
func awaitReady(ctx context.Context, cmd *exec.Cmd, r *os.File, logFile string) error {
	ctx, cancel := context.WithTimeout(ctx, detachTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { r.Close() })
	defer stop()
	// The word comes in a line of its own: whoever else has the pipe open then is not waited for.
	in := bufio.NewReader(r)
	said, err := in.ReadString('\n')
	if strings.TrimSpace(said) == readyWord && ctx.Err() == nil {
		return cmd.Process.Release()
	}
	if strings.TrimSpace(said) == standbyWord && ctx.Err() == nil {
		return errors.Join(ErrIsStandby, cmd.Process.Release())
	}
	if strings.TrimSpace(said) == replicaWord && ctx.Err() == nil {
		return errors.Join(ErrIsReplica, cmd.Process.Release())
	}
	if err == nil {
		var rest []byte
		rest, err = io.ReadAll(in)
		said += string(rest)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("the queue manager (process %d) is not ready yet; see %s", cmd.Process.Pid, logFile)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	_ = cmd.Wait() // its code is the failure that said tells
	if msg := strings.TrimSpace(said); msg != "" {
		return newDetachError(cmd.ProcessState.ExitCode(), msg)
	}
	tail, _ := os.ReadFile(logFile)
	return &DetachError{Code: cmd.ProcessState.ExitCode(), Text: fmt.Sprintf("the queue manager ended before it was "+
		"ready (%s); %s says:\n%s", cmd.ProcessState, logFile, last(tail, 2048))}
}

func last(b []byte, n int) string {
	if len(b) > n {
		b = b[len(b)-n:]
	}
	return strings.ToValidUTF8(string(b), "?")
}

// DetachError is what a detached start failed with.
type DetachError struct {
	Code int
	Text string
	kind error

	denied bool // the cause is EACCES
}

func (e *DetachError) Error() string { return e.Text }

// Is lets a detached failure be told like one in the foreground.
func (e *DetachError) Is(target error) bool {
	if target == syscall.EACCES {
		return e.denied
	}
	return target != nil && target == e.kind
}

// deniedMark follows the code of a failure whose cause is EACCES.
const deniedMark = ",denied"

// failures are what a detached start may fail with that a command wants to tell, by the code it is written with.
var failures = map[string]error{"running": qmdir.ErrRunning, "script": daemon.ErrScript, "missing": qmdir.ErrNoSuch,
	"name": qmdir.ErrBadName, "store": qmdir.ErrStore, "third": standby.ErrThird}

// newDetachError takes what Failed wrote apart: a code, a colon, the text.
func newDetachError(exit int, said string) *DetachError {
	if code, text, ok := strings.Cut(said, ": "); ok {
		code, denied := strings.CutSuffix(code, deniedMark)
		if kind, ok := failures[code]; ok {
			return &DetachError{exit, text, kind, denied}
		}
		if code == otherFailure {
			return &DetachError{Code: exit, Text: text, denied: denied}
		}
	}
	return &DetachError{Code: exit, Text: said}
}

const otherFailure = "other"

// Detached is the parent's end of a detached start; nil when this process was not started that way.
type Detached struct{ pipe *os.File }

// NewDetached takes the pipe over.
func NewDetached() *Detached {
	value := os.Getenv(detachedEnv)
	if value == "" {
		return nil
	}
	os.Unsetenv(detachedEnv)
	if value == restartedWord {
		return &Detached{} // writes to a nil file fail
	}
	// The programs of services must not have it: the parent would wait for them.
	syscall.CloseOnExec(detachedFD)
	return &Detached{os.NewFile(detachedFD, "detached")}
}

// Log is where a detached manager's log goes.
func (d *Detached) Log(dataDir, qm string) (io.WriteCloser, error) {
	name := DetachedLog(dataDir, qm)
	return spare.Use(paths.Dir(dataDir, qm), func() (*obs.Rotating, error) { return obs.OpenRotating(maxLog, name, name+".1", name+".2") })
}

// DetachedLog returns the log file of a detached queue manager.
func DetachedLog(dataDir, qm string) string {
	return filepath.Join(paths.Dir(dataDir, qm), qmdir.ErrorsDir, logName)
}

// Ready tells the parent that it may return.
func (d *Detached) Ready() { d.say(readyWord) }

// Standby tells the parent that it may return, and that this process waits as the standby instance.
func (d *Detached) Standby() { d.say(standbyWord) }

// Replica tells the parent that it may return, and that this process is a replica.
func (d *Detached) Replica() { d.say(replicaWord) }

// Failed tells the parent why it must not.
func (d *Detached) Failed(err error) {
	code := otherFailure
	for c, kind := range failures {
		if errors.Is(err, kind) {
			code = c
		}
	}
	if errors.Is(err, syscall.EACCES) {
		code += deniedMark
	}
	d.say(code + ": " + err.Error())
}

func (d *Detached) say(text string) {
	_, _ = io.WriteString(d.pipe, text+"\n") // the parent may have gone
	d.pipe.Close()
}

// AbsArgs makes the paths of flags absolute, for a child that runs elsewhere.
func AbsArgs(names []string) ([]string, error) {
	out := make([]string, len(names))
	for i, n := range names {
		abs, err := filepath.Abs(n)
		if err != nil {
			return nil, err
		}
		out[i] = abs
	}
	return out, nil
}
