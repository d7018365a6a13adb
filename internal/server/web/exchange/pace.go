package exchange

import (
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/qmgrd/qmgrd/internal/auth/peercred"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// A request must make progress: a body of which nothing comes, and a reply of which nothing is taken, for PaceTimeout
// ends with its connection, so that broken peers cannot keep the slots. The sender of a stream may be idle where nothing is
// half said (between two messages, or at the keyboard), as long as not too many are.

const (
	MaxRequests = 1024 // at a time
	PaceTimeout = time.Minute
	MaxIdle     = MaxRequests / 2 // streams that may be idle for as long as they like
)

// pacedBody is a request's body with a deadline for each read.
type pacedBody struct {
	io.ReadCloser
	rc      *http.ResponseController
	clk     clock.Clock
	timeout time.Duration
	idle    *atomic.Int64 // reads without a deadline, of all requests

	patient atomic.Bool // the next read may take as long as it likes
	always  bool        // so may every one
	over    bool        // the body has ended: what is read now is not ours to bound

	mu    invariants.Mutex
	ended bool
}

// Read implements io.Reader.
func (b *pacedBody) Read(p []byte) (int, error) {
	if b.over {
		return b.ReadCloser.Read(p)
	}
	at := b.clk.Now().Add(b.timeout)
	if b.patient.Swap(false) || b.always {
		if b.idle.Add(1) <= MaxIdle {
			at = time.Time{}
		}
		defer b.idle.Add(-1)
	}
	b.mu.Lock()
	if !b.ended {
		_ = b.rc.SetReadDeadline(at) // where there is none the reads are not of a connection
	}
	b.mu.Unlock()
	n, err := b.ReadCloser.Read(p)
	b.over = err != nil
	return n, err
}

// end makes the read under way, and every later one, return.
func (b *pacedBody) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ended = true
	_ = b.rc.SetReadDeadline(b.clk.Now())
}

// Pacer sets the deadlines of all requests of a server.
type Pacer struct {
	Clock   clock.Clock
	Timeout time.Duration
	Idle    atomic.Int64 // streams whose sender is idle
}

// Pace bounds how long the reads of r's body and the writes of its reply may wait. The handler must write to the result.
func (p *Pacer) Pace(rw http.ResponseWriter, r *http.Request) http.ResponseWriter {
	w := &tracked{ResponseWriter: rw, rc: http.NewResponseController(rw), clk: p.Clock, timeout: p.Timeout}
	_ = w.rc.SetWriteDeadline(time.Time{}) // the last request on this connection left one
	if r.Body != nil && r.Body != http.NoBody {
		w.body = &pacedBody{ReadCloser: r.Body, rc: w.rc, clk: p.Clock, timeout: p.Timeout, idle: &p.Idle}
		r.Body = w.body
	}
	return w
}

// Begun reports whether a part of the reply has been written.
func Begun(w http.ResponseWriter) bool {
	t, ok := w.(*tracked)
	return ok && t.begun
}

// pauseTimeout is how long a local reader, such as a pager, may take nothing.
const pauseTimeout = 24 * time.Hour

// AllowLocalPause lets the reader of one reply take nothing for pauseTimeout, if it is on this machine.
func AllowLocalPause(w http.ResponseWriter, r *http.Request) {
	if t, ok := w.(*tracked); ok && !Audited(r) {
		t.timeout = pauseTimeout
	}
}

// EndBody makes the current and all later reads of a request's body return.
func EndBody(r *http.Request) {
	if b, ok := r.Body.(*pacedBody); ok {
		b.end()
	}
}

// AllowIdle lets every read of a request's body wait for its sender.
func AllowIdle(r *http.Request) {
	if b, ok := r.Body.(*pacedBody); ok {
		b.always = true
	}
}

// AllowIdleOnce lets the next read of a request's body wait for its sender.
func AllowIdleOnce(r *http.Request) {
	if b, ok := r.Body.(*pacedBody); ok {
		b.patient.Store(true)
	}
}

// tracked knows whether a reply has begun.
type tracked struct {
	http.ResponseWriter
	begun   bool
	rc      *http.ResponseController
	clk     clock.Clock
	timeout time.Duration
	body    *pacedBody
}

func (t *tracked) WriteHeader(code int) {
	t.begun = true
	t.ResponseWriter.WriteHeader(code)
}

// Unwrap is for http.ResponseController.
func (t *tracked) Unwrap() http.ResponseWriter { return t.ResponseWriter }

// bound sets the deadline of a write.
func (t *tracked) bound() {
	if t.rc != nil {
		_ = t.rc.SetWriteDeadline(t.clk.Now().Add(t.timeout))
	}
}

// FlushError is for http.ResponseController.
func (t *tracked) FlushError() error {
	t.begun = true
	t.bound()
	invariants.Blocking("a write of a reply")
	return http.NewResponseController(t.ResponseWriter).Flush()
}

// PaceBytes of a reply must be taken within each PaceTimeout.
const PaceBytes = 32 << 10

// Write renews the deadline as the reader makes progress.
func (t *tracked) Write(p []byte) (written int, err error) {
	t.begun = true
	invariants.Blocking("a write of a reply")
	for {
		t.bound()
		n, err := t.ResponseWriter.Write(p[written:min(written+PaceBytes, len(p))])
		if written += n; err != nil || written == len(p) {
			return written, err
		}
	}
}

// LimitUnsent keeps the kernel from accepting megabytes that the peer is not reading, so that writes show its progress.
func LimitUnsent(c net.Conn) {
	tcp, ok := peercred.Socket(c).(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil { // the connection also works without the limit
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, PaceBytes) })
	}
}

// EndReads ends the reading of a request's body when ch is closed, so that a stream whose sender is idle does not
// outlive what it is for. The caller must call the result.
func EndReads(w http.ResponseWriter, ch <-chan struct{}) (stop func()) {
	done := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		select {
		case <-done:
		case <-ch:
			if t, ok := w.(*tracked); ok && t.body != nil {
				t.body.end()
				return
			}
			// Where it cannot be set the connection is cut a little later.
			_ = http.NewResponseController(w).SetReadDeadline(time.Unix(1, 0))
		}
	}()
	return func() {
		close(done)
		<-ended
	}
}
