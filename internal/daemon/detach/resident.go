package detach

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/paths/spare"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

const (
	residentSocket = "start.sock"
	// residentEnv holds the descriptor of that socket, for the program that Outlive runs.
	residentEnv       = "QMGRD_RESIDENT"
	startWord         = "start"
	noAutoStartWord   = "start -ns"
	requestTimeout    = 10 * time.Second
	signalCheckMillis = 100
)

// Resident is a container's main process, which outlives endmqm. It runs the queue manager again when strmqm asks,
// so the options, the environment and the log stay the container's.
type Resident struct {
	dir    string
	socket *os.File // listens while the queue manager runs too, because strmqm can come as soon as the lock is free
}

// NewResident also reports whether Outlive has run this program. The caller must then call AwaitStart.
func NewResident(dir string) (r *Resident, stopped bool) {
	fd, err := strconv.Atoi(os.Getenv(residentEnv))
	os.Unsetenv(residentEnv)
	if err != nil {
		return &Resident{dir: dir}, false
	}
	syscall.CloseOnExec(fd)
	return &Resident{dir: dir, socket: os.NewFile(uintptr(fd), residentSocket)}, true
}

// Listen opens the socket, and drops the requests that came during this start. The caller holds the queue manager's lock.
func (r *Resident) Listen() error {
	r.socket.Close()
	r.socket = nil
	name := filepath.Join(r.dir, residentSocket)
	l, err := spare.Listen(r.dir, name)
	if err != nil {
		return err
	}
	defer l.Abandon()
	if err := os.Chmod(name, 0o600); err != nil {
		return err
	}
	r.socket, err = l.File()
	return err
}

// Listening reports whether the process can outlive its queue manager.
func (r *Resident) Listening() bool { return r.socket != nil }

// Idle returns when a request is waiting or a signal has come. Calling it before Outlive keeps a signal that follows endmqm
// from arriving while the program has no handlers.
func (r *Resident) Idle(signals daemon.StopSignals) {
	for !signals.Caught() {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(r.socket.Fd()), Events: unix.POLLIN}}, signalCheckMillis)
		if n > 0 || err != nil && !errors.Is(err, unix.EINTR) {
			return
		}
	}
}

// Outlive runs the program again in this process, which releases whatever a preemptive stop has left.
// It returns nil if a signal has asked the process to end instead.
func (r *Resident) Outlive(signals daemon.StopSignals, variables ...string) error {
	fd, err := syscall.Dup(int(r.socket.Fd())) // the copy survives exec
	if err != nil {
		return err
	}
	defer syscall.Close(fd)
	err = signals.RestartProcess(append(variables, residentEnv+"="+strconv.Itoa(fd))...)
	if errors.Is(err, daemon.ErrStopSignalled) {
		return nil
	}
	return err
}

// StartRequest is a command that waits for the outcome of a start.
type StartRequest struct {
	*Detached
	NoAutoStart bool
}

// AwaitStart returns the next request, or nil if a signal comes first.
func (r *Resident) AwaitStart(signals <-chan os.Signal) (*StartRequest, error) {
	l, err := net.FileListener(r.socket)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	var request *StartRequest
	accepted := make(chan error, 1)
	go func() {
		var err error
		request, err = acceptRequest(l)
		accepted <- err
	}()
	select {
	case err := <-accepted:
		return request, err
	case <-signals:
		l.Close()
		<-accepted
		return nil, nil
	}
}

func acceptRequest(l net.Listener) (*StartRequest, error) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return nil, err
		}
		_ = conn.SetReadDeadline(time.Now().Add(requestTimeout))
		line, _ := bufio.NewReader(conn).ReadSlice('\n') // after an error, it is no request
		if word := strings.TrimSpace(string(line)); word == startWord || word == noAutoStartWord {
			reply, err := conn.(*net.UnixConn).File()
			conn.Close()
			return &StartRequest{&Detached{reply}, word == noAutoStartWord}, err
		}
		conn.Close()
	}
}

// DialResident returns nil unless the queue manager in dir has stopped and has a Resident.
func DialResident(ctx context.Context, dir string) net.Conn {
	if running, err := qmdir.Locked(dir); running || err != nil {
		return nil
	}
	conn, err := paths.DialUnix(ctx, filepath.Join(dir, residentSocket))
	if err != nil {
		return nil
	}
	return conn
}

// AskResident is Detach for a connection from DialResident.
func AskResident(conn net.Conn, dir, qm string, noAutoStart bool) error {
	word := startWord
	if noAutoStart {
		word = noAutoStartWord
	}
	_ = conn.SetDeadline(time.Now().Add(detachTimeout))
	fmt.Fprintln(conn, word) // the read reports a failure
	reply, err := io.ReadAll(conn)
	switch said := strings.TrimSpace(string(reply)); {
	case said == readyWord:
		return nil
	case said != "":
		return newDetachError(1, said)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errors.New("the queue manager is not ready yet; see the container's log")
	}
	if running, _ := qmdir.Locked(dir); running { // another request came first
		return fmt.Errorf("%w: %s", qmdir.ErrRunning, qm)
	}
	return daemon.ErrCancelled
}
