package portchannel

import (
	"context"
	"errors"
	"net"
	"os"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
)

var errHungUp = errors.New("the client has disconnected")

// Input is what a client sends. One goroutine at a time may use it, and must set the socket's deadline before each Read.
type Input struct {
	Conn  net.Conn
	ahead []byte // what watch has read
}

// Read implements io.Reader.
func (in *Input) Read(p []byte) (int, error) {
	if len(in.ahead) == 0 {
		return in.Conn.Read(p)
	}
	n := copy(p, in.ahead)
	in.ahead = in.ahead[n:]
	return n, nil
}

// untilHangUp returns a context for a login whose client has sent nothing more so far. It ends if the client disconnects while the
// login waits in auth.Await, unless the client sends something first. The caller must call release.
func (in *Input) untilHangUp(ctx context.Context) (_ context.Context, release func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	policy := func(wait func()) bool {
		if len(in.ahead) == 0 {
			defer in.watch(cancel)()
		}
		wait()
		return true
	}
	return auth.WithWaitPolicy(ctx, policy), func() { cancel(nil) }
}

// watch reads one byte in the background. Only a read can tell data from the end of a TLS connection.
func (in *Input) watch(cancel context.CancelCauseFunc) (stop func()) {
	_ = in.Conn.SetReadDeadline(time.Time{}) // fails only if the socket is closed, which the read reports
	done := make(chan struct{})
	go func() {
		defer close(done)
		next := make([]byte, 1)
		n, err := in.Conn.Read(next)
		in.ahead = next[:n]
		if n == 0 && err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			cancel(errHungUp)
		}
	}()
	return func() {
		_ = in.Conn.SetReadDeadline(time.Unix(1, 0))
		<-done
	}
}
