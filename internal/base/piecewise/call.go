package piecewise

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

var (
	errBrokenOff = errors.New("the client has gone")
	errOutOfTurn = errors.New("the piece is out of turn")
	errLostPiece = errors.New("a piece of the request was lost, repeated or changed")
)

type callKey struct{}

// Admit says that the sender of a request has logged in as a user. Only then may a call outlast its opening request. It reports
// false if that user has MaxUserCalls already, or if the call has ended; the handler must then change nothing.
// Like Bulk, it does nothing for a request that is not in pieces.
func Admit(r *http.Request, user string) bool {
	c, ok := r.Context().Value(callKey{}).(*call)
	if !ok {
		return true
	}
	admitted := c.server.charge(c, user)
	c.change(func() { c.admitted = admitted })
	return admitted
}

// Bulk lets a long reply use more memory for fewer round trips.
func Bulk(r *http.Request) {
	if c, ok := r.Context().Value(callKey{}).(*call); ok {
		c.change(func() { c.outLimit = bulkSize })
	}
}

// call is the server's side of one request. The handler uses it as the body and as the http.ResponseWriter.
type call struct {
	id      string
	server  *Server
	repeats bool    // its pieces can be repeated
	user    *string // to whom the call is charged; the server's lock guards it
	lease   clock.Timer
	watched bool            // the client has sent a watch; the server's lock guards it
	watches int             // the watches and openings in progress; likewise
	ctx     context.Context // of the handler
	cancel  context.CancelFunc
	header  http.Header // the handler's own

	monitor
	admitted bool
	away     bool            // the client has graceTime to return
	broken   bool            // no more pieces pass
	busy     map[string]bool // the paths that have a request in progress

	in           []byte // not yet read by the handler
	received     int64
	length       int64 // announced, or -1
	inEnded      bool
	starved      bool // the handler has waited for input
	readDeadline time.Time

	begun    bool // the handler has set the status
	next     piece
	taken    int       // the number of next
	latest   *numbered // the piece before it
	out      []byte
	outLimit int
	flushed  bool // the next piece should not wait for more
}

func newCall(clk clock.Clock, opening *http.Request) *call {
	c := &call{header: http.Header{}, busy: map[string]bool{}, outLimit: pieceSize}
	c.init(clk)
	c.ctx, c.cancel = context.WithCancel(context.WithoutCancel(opening.Context()))
	return c
}

func (c *call) run(handler http.Handler, r *http.Request) {
	defer c.cancel()
	defer func() {
		aborted := recover() != nil // the handler logs its own panics
		c.WriteHeader(http.StatusOK)
		c.change(func() { c.next.Last, c.next.Aborted, c.next.Trailer = true, aborted, trailerOf(c.header) })
	}()
	handler.ServeHTTP(c, r)
}

func trailerOf(h http.Header) http.Header {
	if h.Get("Trailer") == "" {
		return nil
	}
	trailer := http.Header{}
	for name := range strings.SplitSeq(h.Get("Trailer"), ",") {
		for _, value := range h.Values(strings.TrimSpace(name)) {
			trailer.Add(strings.TrimSpace(name), value)
		}
	}
	return trailer
}

// breakOff is what a broken connection is to an ordinary request.
func (c *call) breakOff() {
	c.change(func() { c.broken = true })
	c.cancel()
}

func (c *call) setAway(away bool) { c.change(func() { c.away = away }) }

// Read returns what has arrived, even if the call has been broken off since: it may be an acknowledgement.
func (c *call) Read(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.changed.Broadcast()
	for {
		deadline, left := c.readDeadline, time.Duration(0)
		if !deadline.IsZero() {
			left = deadline.Sub(c.clock.Now())
		}
		switch {
		case !deadline.IsZero() && left <= 0:
			return 0, os.ErrDeadlineExceeded
		case len(c.in) > 0:
			n := copy(p, c.in)
			c.in = c.in[n:]
			return n, nil
		case c.inEnded:
			return 0, io.EOF
		case c.broken || c.next.Last:
			return 0, errBrokenOff
		}
		c.starved = true
		c.changed.Broadcast()
		c.await(context.Background(), left, func() bool {
			return len(c.in) > 0 || c.inEnded || c.broken || c.next.Last || !c.readDeadline.Equal(deadline)
		})
	}
}

func (c *call) Header() http.Header { return c.header }

func (c *call) WriteHeader(status int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.begun {
		c.begun, c.next.Status, c.next.Header = true, status, c.header.Clone()
	}
}

// Write waits for as long as the client keeps the call alive, because its own reader may be slow. It also waits while the client is away.
func (c *call) Write(p []byte) (written int, err error) {
	c.WriteHeader(http.StatusOK)
	c.mu.Lock()
	defer c.mu.Unlock()
	for written < len(p) {
		c.await(context.Background(), 0, func() bool { return len(c.out) < c.outLimit && !c.away || c.broken })
		if c.broken {
			return written, errBrokenOff
		}
		n := min(len(p)-written, c.outLimit-len(c.out))
		c.out = append(c.out, p[written:written+n]...)
		written += n
		if len(c.out) == c.outLimit {
			c.changed.Broadcast()
		}
	}
	return written, nil
}

// The next three are for http.ResponseController.

func (c *call) FlushError() (err error) {
	c.WriteHeader(http.StatusOK)
	c.change(func() {
		c.flushed = len(c.out) > 0 || c.next.Status != 0
		if c.broken {
			err = errBrokenOff
		}
	})
	return err
}

func (c *call) SetReadDeadline(t time.Time) error {
	c.change(func() { c.readDeadline = t })
	return nil
}

func (c *call) EnableFullDuplex() error { return nil }

// enter reports false if the path has a request already, unless that may be a repetition.
func (c *call) enter(path string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.busy[path]
	c.busy[path] = true
	return !was || c.repeats
}

func (c *call) leave(path string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.busy, path)
}

// due reports whether the next piece cannot grow. The caller holds mu.
func (c *call) due() bool { return c.next.Last || c.broken || len(c.out) >= c.outLimit }

// firstPiece answers the opening request. It returns nil if ctx has ended, or the client has had that piece.
func (c *call) firstPiece(ctx context.Context) *numbered {
	c.mu.Lock()
	defer c.mu.Unlock()
	ready := func() bool { return c.due() || c.starved || c.taken > 0 }
	c.await(ctx, 0, func() bool { return ready() || c.admitted })
	c.await(ctx, holdTime, func() bool { return ready() || c.flushed })
	c.await(ctx, lingerTime, ready)
	if ctx.Err() != nil {
		return nil
	}
	c.broken = c.broken || !c.admitted
	return c.take(0)
}

// nextPiece returns the piece with a number, or nil if that is out of turn. A call that repeats nothing gets the next one.
func (c *call) nextPiece(ctx context.Context, number int) *numbered {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.repeats {
		number = c.taken
	}
	c.await(ctx, holdTime, func() bool { return c.due() || c.flushed || c.taken != number })
	return c.take(number)
}

// take returns the next piece or the latest one again, or nil if the number is that of neither. The caller holds mu.
func (c *call) take(number int) *numbered {
	if number == c.taken {
		p := &numbered{c.next, number, c.out}
		p.Length = len(p.data)
		if c.broken && !p.Last {
			p.Last, p.Aborted = true, true
		}
		c.next.Status, c.next.Header, c.next.Offset = 0, nil, p.Offset+int64(p.Length)
		c.out, c.flushed, c.latest, c.taken = nil, false, p, number+1
		c.changed.Broadcast()
	}
	if c.latest == nil || c.latest.number != number {
		return nil
	}
	return c.latest
}

// lastPiece returns nil unless the last piece has been taken.
func (c *call) lastPiece() *numbered {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.latest == nil || !c.latest.Last {
		return nil
	}
	return c.latest
}

// accept adds the new bytes of a piece to the body, unless the handler leaves no room for them in time.
// It returns the length of the body so far.
func (c *call) accept(ctx context.Context, claimedRange string, data []byte, last bool) (int64, error) {
	from, _, _ := strings.Cut(claimedRange, "-")
	start, _ := strconv.ParseInt(from, 10, 64) // the range is compared below
	end := start + int64(len(data))
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case claimedRange != rangeOf(start, len(data)), start > c.received,
		!c.repeats && (start < c.received || c.inEnded),
		c.length >= 0 && (end > c.length || last && end < c.length):
		return 0, errLostPiece
	}
	hasRoom := func() bool { return len(c.in) < pieceSize || end <= c.received }
	c.await(ctx, holdTime, func() bool { return hasRoom() || c.broken })
	if hasRoom() && !c.broken && !c.inEnded && end >= c.received {
		c.in, c.received, c.inEnded = append(c.in, data[c.received-start:]...), end, last
		c.changed.Broadcast()
	}
	return c.received, nil
}

func rangeOf(offset int64, length int) string {
	return fmt.Sprintf("%d-%d", offset, offset+int64(length))
}

// watch keeps a request open, so that the end of the client's process is noticed at once. It reports whether the call goes on.
func (c *call) watch(ctx context.Context) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.await(ctx, holdTime, func() bool { return c.broken })
	return !c.broken
}

// awaitHandler lets a client know that its messages are back on their queue.
func (c *call) awaitHandler(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.await(ctx, holdTime, func() bool { return c.next.Last })
}
