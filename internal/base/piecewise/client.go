package piecewise

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

var (
	errSilent  = fmt.Errorf("no reply arrived for %.0f seconds", silenceTime.Seconds())
	errGone    = errors.New("the queue manager has ended the request")
	errDamaged = errors.New("a gateway has lost or changed a part of the exchange")
	errClosed  = errors.New("the reply has been closed")
)

// GatewayError is the status of a reply that did not come from the server.
type GatewayError int

func (e GatewayError) Error() string {
	text := fmt.Sprintf("a gateway returned %d %s", int(e), http.StatusText(int(e)))
	if e == http.StatusRequestEntityTooLarge {
		text += fmt.Sprintf(" (it must accept bodies of %d KiB)", pieceSize>>10)
	}
	return text
}

// RefusedError is the server's reason for not starting a call.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string { return e.Reason }

// Transport sends each request in pieces. Use it only for a server that has answered Offer.
type Transport struct {
	Base  http.RoundTripper
	Clock clock.Clock
	// Run is RunOf the server's latest reply. If it is blank, no piece is repeated.
	Run string
	// Calls keeps track of the calls in progress. It may be nil.
	Calls *Calls
}

// Connections is how many of them one request uses.
const Connections = 3

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	c := &caller{base: t.Base, run: t.Run, req: req, trailer: http.Header{}, pieces: make(chan arrival), sent: make(chan struct{})}
	c.calls, c.chosenID = cmp.Or(t.Calls, new(Calls)), rand.Text()
	defer c.calls.blockIfAbandoned()
	c.init(t.Clock)
	c.ctx, c.fail = context.WithCancelCause(req.Context())
	resp, err := c.open()
	if err != nil || c.id == "" {
		c.Close()
	}
	return resp, err
}

// caller is the client's side of one request, and the body of its reply.
type caller struct {
	base     http.RoundTripper
	req      *http.Request
	calls    *Calls
	chosenID string          // see callID
	id       string          // blank until the first piece has arrived
	run      string          // see Transport
	ctx      context.Context // its cause is the first failure
	fail     context.CancelCauseFunc
	lanes    sync.WaitGroup
	closing  sync.Once

	monitor
	unsent   []byte
	inputErr error         // io.EOF at the end of the body
	sent     chan struct{} // closed when nothing more will be sent
	over     bool          // the last piece has arrived
	heard    time.Time     // when a request of the call last succeeded

	pieces  chan arrival
	current arrival // the unread rest of a piece
	trailer http.Header
}

type arrival struct {
	piece
	data []byte
}

func (c *caller) open() (*http.Response, error) {
	opening, data, whole := c.opening()
	if c.run != "" {
		c.calls.add(c)
	}
	var complete *http.Response
	var run string
	err := c.deliverOpening(opening, data, func(resp *http.Response) (err error) {
		run = RunOf(resp)
		if resp.Header.Get(pieceHeader) != "" {
			return c.readFirst(resp)
		}
		complete = resp
		return c.readComplete(resp)
	})
	switch {
	case err != nil:
		close(c.sent)
		return nil, err
	case c.id == "":
		return complete, nil
	}
	if whole || c.over {
		close(c.sent)
	} else {
		c.lanes.Go(c.send)
	}
	if !c.over {
		offset := int64(c.current.Length)
		c.lanes.Go(func() { c.receive(offset) })
	}
	for c.current.Status == 0 {
		if err := c.advance(); err != nil {
			return nil, err
		}
	}
	return c.response(run)
}

// readFirst reads the first piece of a reply, and begins to watch the call.
func (c *caller) readFirst(resp *http.Response) (err error) {
	var first piece
	_ = json.Unmarshal([]byte(resp.Header.Get(pieceHeader)), &first) // readArrival reports damage
	if c.id == "" && first.ID != "" {
		c.id, c.over = first.ID, first.Last
		if !first.Last { // before the piece's data, which can be slow or fail
			c.lanes.Go(c.watch)
		}
	}
	c.current, err = readArrival(resp, 0)
	if err == nil && c.id == "" {
		return errDamaged
	}
	return err
}

// readComplete checks a reply to the opening that is not a piece. It is the handler's whole reply, or a refusal.
func (c *caller) readComplete(resp *http.Response) error {
	if c.run == "" {
		return nil
	}
	body := resp.Body
	if RunOf(resp) == "" {
		if resp.StatusCode < http.StatusInternalServerError && !Repeated(resp.Request) {
			return nil // the gateway has passed nothing on
		}
		body.Close()
		return GatewayError(resp.StatusCode)
	}
	defer body.Close()
	data, err := io.ReadAll(body) // now, while the request can be repeated
	switch {
	case err != nil:
		return err
	case resp.Header.Get(Header) != refused && c.id == "":
		resp.Body = io.NopCloser(bytes.NewReader(data))
		return nil
	case resp.Header.Get(ageHeader) != "" && c.id == "":
		age, _ := time.ParseDuration(resp.Header.Get(ageHeader)) // 0 lets nothing run twice
		return &restartedError{run: RunOf(resp), age: age}
	case resp.StatusCode == http.StatusGone, c.id != "":
		return errGone
	case Repeated(resp.Request): // an earlier attempt may have started the call
		return errors.New(strings.TrimSpace(string(data)))
	}
	return &RefusedError{strings.TrimSpace(string(data))}
}

func (c *caller) response(run string) (*http.Response, error) {
	status := c.current.Status
	resp := &http.Response{Status: fmt.Sprint(status, " ", http.StatusText(status)), StatusCode: status, Header: http.Header{},
		Body: c, ContentLength: -1, Trailer: c.trailer, Request: c.req}
	maps.Copy(resp.Header, c.current.Header)
	resp.Header.Set(runHeader, run)
	if resp.Header.Get("Content-Encoding") != "gzip" { // which Base has asked for
		return resp, nil
	}
	plain, err := gzip.NewReader(c)
	if err != nil {
		return nil, err
	}
	resp.Header.Del("Content-Encoding")
	resp.Body = struct {
		io.Reader
		io.Closer
	}{plain, c}
	return resp, nil
}

// advance waits for the next piece. It fails after the last.
func (c *caller) advance() error {
	if c.current.Aborted {
		return io.ErrUnexpectedEOF
	}
	if c.current.Last {
		maps.Copy(c.trailer, c.current.Trailer)
		return io.EOF
	}
	next, ok := <-c.pieces
	if !ok && errors.Is(context.Cause(c.ctx), io.EOF) { // of a connection, which the reader would take for the end of the reply
		return io.ErrUnexpectedEOF
	}
	if !ok {
		return context.Cause(c.ctx)
	}
	c.current = next
	return nil
}

func (c *caller) Read(p []byte) (int, error) {
	defer c.calls.blockIfAbandoned()
	for len(c.current.data) == 0 {
		if err := c.advance(); err != nil {
			return 0, err
		}
	}
	n := copy(p, c.current.data)
	c.current.data = c.current.data[n:]
	return n, nil
}

// Close ends a call that is not over. What has been read of the request's body is sent first, because it may be an acknowledgement.
func (c *caller) Close() error {
	c.closing.Do(func() {
		defer c.calls.remove(c)
		if c.req.Body != nil {
			c.req.Body.Close()
		}
		c.mu.Lock()
		openingCancelled := c.id == "" && c.run != "" && c.req.Context().Err() != nil
		early := c.id != "" && !c.over || openingCancelled
		c.mu.Unlock()
		if early {
			select {
			case <-c.sent:
			case <-c.clock.After(goodbyeTime):
			}
			c.sendClose()
		}
		c.fail(errClosed)
		c.lanes.Wait()
	})
	return nil
}

// sendClose tells the server to end the call.
func (c *caller) sendClose() {
	ctx, cancel := context.WithCancel(context.WithoutCancel(c.ctx))
	defer cancel()
	defer c.clock.AfterFunc(goodbyeTime, cancel).Stop()
	_ = c.tell(ctx, "close") // otherwise the lease ends the call
}

// readInput copies the request's body to unsent. Nothing waits for it, because a read of standard input cannot be interrupted.
// It closes the body, so that a caller that writes to a pipe does not wait for a call that has failed.
func (c *caller) readInput() {
	defer c.req.Body.Close()
	defer c.calls.blockIfAbandoned()
	buffer := make([]byte, 32<<10)
	for err := error(nil); err == nil && c.ctx.Err() == nil; {
		var n int
		n, err = c.req.Body.Read(buffer)
		c.change(func() { c.unsent, c.inputErr = append(c.unsent, buffer[:n]...), err })
		c.mu.Lock()
		c.await(c.ctx, 0, func() bool { return len(c.unsent) < 2*pieceSize })
		c.mu.Unlock()
	}
}

// send passes the request's body on.
func (c *caller) send() {
	defer close(c.sent)
	for offset := int64(0); ; {
		c.mu.Lock()
		c.await(c.ctx, 0, func() bool { return len(c.unsent) > 0 || c.inputErr != nil })
		data, inputErr := c.unsent[:min(len(c.unsent), pieceSize)], c.inputErr
		last := inputErr == io.EOF && len(data) == len(c.unsent)
		c.mu.Unlock()
		if len(data) == 0 && !last {
			c.fail(inputErr) // if it is nil, the call has failed already
			return
		}
		query := url.Values{"range": {rangeOf(offset, len(data))}}
		if last {
			query.Set("last", "yes")
		}
		var accepted int64 // less than all if the handler is busy
		err := c.follow(c.ctx, "send", query, data, func(resp *http.Response) error {
			received, err := strconv.ParseInt(resp.Header.Get(receivedHeader), 10, 64)
			accepted = received - offset
			if err != nil || accepted < 0 || accepted > int64(len(data)) {
				return errDamaged
			}
			return nil
		})
		if err != nil {
			c.failUnlessGone(err)
			return
		}
		offset += accepted
		c.change(func() { c.unsent = c.unsent[accepted:] })
		if last && accepted == int64(len(data)) {
			return
		}
	}
}

// receive fetches the reply, one piece ahead of its reader.
func (c *caller) receive(offset int64) {
	defer close(c.pieces)
	for number := 1; ; number++ {
		var next arrival
		err := c.follow(c.ctx, "receive", url.Values{"number": {strconv.Itoa(number)}}, nil, func(resp *http.Response) (err error) {
			next, err = readArrival(resp, offset)
			return err
		})
		if err != nil {
			c.fail(err)
			return
		}
		offset += int64(next.Length)
		if next.Last {
			c.change(func() { c.over = true })
		}
		select {
		case c.pieces <- next:
		case <-c.ctx.Done():
			return
		}
		if next.Last {
			return
		}
	}
}

// watch keeps the call alive, also while nobody reads the reply.
func (c *caller) watch() {
	for {
		if err := c.tell(c.ctx, "watch"); err != nil {
			c.failUnlessGone(err)
			return
		}
	}
}

// failUnlessGone leaves the outcome to the reply if the server has ended the call, or its last piece has arrived.
func (c *caller) failUnlessGone(err error) {
	c.mu.Lock()
	over := c.over
	c.mu.Unlock()
	if !over && err != errGone {
		c.fail(err)
	}
}

func readArrival(resp *http.Response, offset int64) (a arrival, err error) {
	defer resp.Body.Close()
	err = json.Unmarshal([]byte(resp.Header.Get(pieceHeader)), &a.piece)
	if err != nil || a.Offset != offset || a.Length < 0 || a.Length > bulkSize {
		return a, errDamaged
	}
	data := bytes.NewBuffer(make([]byte, 0, a.Length+bytes.MinRead))
	_, err = data.ReadFrom(io.LimitReader(resp.Body, int64(a.Length)+1))
	if err == nil && data.Len() != a.Length {
		err = errDamaged
	}
	a.data = data.Bytes()
	return a, err
}
