package configure

// In IBM's layout, runmqlsr waits for its queue manager and outlives it. So that endmqlsr can end it meanwhile, it has a socket in
// /var/mqm/sockets, which only the group mqm can enter. Any byte sent there ends it.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

const (
	listenerPollInterval = 200 * time.Millisecond
	listenerRetryPause   = 2 * time.Second // after a refusal, which the queue manager may log
	listenerEndTimeout   = 30 * time.Second
)

// listenersLast reports whether a queue manager is in IBM's layout. If so, root continues as mqm, who controls the sockets.
func listenersLast(e *cli.Env, qm string) (bool, error) {
	dir, err := paths.DataDir("")
	if err != nil || !paths.InMQMLayout(paths.Locate(dir, qm)) {
		return false, err
	}
	if os.Geteuid() == 0 {
		err = e.ActAsOwner(paths.MQMDataDir, "")
	}
	return true, err
}

func listenerSocketPrefix(qm string) string {
	return filepath.Join(paths.MQMSockets, paths.Folder(qm)+".")
}

// keepListening opens the port whenever the queue manager runs, until endmqlsr, a signal or the queue manager's deletion.
func keepListening(ctx context.Context, e *cli.Env, cl *api.Client, addr, backlog string) error {
	signal.Ignore(syscall.SIGPIPE) // the script that started it may have closed its output
	syscall.Umask(0o007)
	socket, err := paths.ListenUnix(listenerSocketPrefix(cl.QM) + url.PathEscape(addr))
	if errors.Is(err, syscall.EADDRINUSE) {
		return cli.WithCode(cli.ExitRefused, fmt.Errorf("AMQ9218E: another runmqlsr of %s already has %s", cl.QM, addr))
	}
	if err != nil {
		return err
	}
	ctx, end := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		defer end()
		awaitEndRequest(socket)
	})
	defer watcher.Wait()
	defer socket.Close()
	for reported := ""; ; {
		err := listenOnce(ctx, e, cl, addr, backlog)
		state, pause := "waiting for queue manager "+cl.QM, listenerPollInterval
		_, missing := qmdir.Find(paths.MQMDataDir, cl.QM)
		failure, refused := errors.AsType[*api.Failure](err)
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(missing, qmdir.ErrNoSuch):
			return missing
		case err == nil, errors.Is(err, qmdir.ErrNotRunning):
		case refused && failure.Status == http.StatusServiceUnavailable: // it is still starting
		case reported == "" && refused: // such as a port that is taken
			return err
		default:
			state, pause = err.Error()+"; trying again", listenerRetryPause
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
		if state != reported || err == nil {
			fmt.Fprintf(e.Stderr, "runmqlsr: %s\n", state)
		}
		reported = state
	}
}

// awaitEndRequest returns when endmqlsr has called or the socket is closed.
func awaitEndRequest(socket *paths.Listener) {
	for asked := false; !asked; {
		conn, err := socket.Accept()
		if err != nil {
			return
		}
		_ = conn.SetDeadline(time.Now().Add(listenerEndTimeout))
		n, _ := conn.Read(make([]byte, 1)) // a second runmqlsr connects and sends nothing
		asked = n > 0
		if asked {
			socket.Close() // before endmqlsr returns, so that a new runmqlsr can follow at once
		}
		conn.Close()
	}
}

// endLastingListeners ends the runmqlsr programs of a queue manager, and returns their number.
func endLastingListeners(ctx context.Context, e *cli.Env, qm string) (ended int, err error) {
	lasting, err := listenersLast(e, qm)
	if err != nil || !lasting {
		return 0, err
	}
	if _, err := os.ReadDir(paths.MQMSockets); errors.Is(err, fs.ErrPermission) { // Glob would hide it
		return 0, err
	}
	sockets, _ := filepath.Glob(listenerSocketPrefix(qm) + "*") // a folder's name has no pattern characters
	for _, name := range sockets {
		switch err := requestEnd(ctx, name); {
		case err == nil:
			ended++
		case !errors.Is(err, syscall.ECONNREFUSED) && !errors.Is(err, fs.ErrNotExist): // otherwise it has already ended
			return ended, err
		}
	}
	return ended, nil
}

func requestEnd(ctx context.Context, socket string) error {
	conn, err := paths.DialUnix(ctx, socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(listenerEndTimeout))
	if _, err := conn.Write([]byte{'\n'}); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, conn)
	return err
}
