package piecewise

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"sync"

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

// Transport sends each request in pieces. Use it only for a server that has answered Offer.
type Transport struct {
	Base  http.RoundTripper
	Clock clock.Clock
}

// Connections is how many of them one request uses.
const Connections = 3

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	c := &caller{base: t.Base, req: req, trailer: http.Header{}, pieces: make(chan arrival), sent: make(chan struct{})}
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
	base    http.RoundTripper
	req     *http.Request
	id      string
	ctx     context.Context // its cause is the first failure
	fail    context.CancelCauseFunc
	lanes   sync.WaitGroup
	closing sync.Once

	monitor
	unsent   []byte
	inputErr error         // io.EOF at the end of the body
	sent     chan struct{} // closed when nothing more will be sent
	over     bool          // the last piece has arrived

	pieces  chan arrival
	current arrival // the unread rest of a piece
	trailer http.Header
}

type arrival struct {
	piece
	data []byte
}

func (c *caller) open() (*http.Response, error) {
	opening, whole := c.opening()
	resp, err := c.exchange(opening)
	if err != nil {
		return nil, err
	}
	if resp.Header.Get(pieceHeader) == "" { // complete, or refused by a gateway
		return resp, nil
	}
	var first piece
	_ = json.Unmarshal([]byte(resp.Header.Get(pieceHeader)), &first) // readArrival reports damage
	c.id, c.over = first.ID, first.Last
	if c.id != "" && !c.over { // before the piece's data, which can be slow or fail
		c.lanes.Go(c.watch)
	}
	c.current, err = readArrival(resp, 0)
	if err != nil {
		close(c.sent)
		return nil, err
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
	return c.response()
}

// opening returns the first request, which has the body if that is short and at hand.
func (c *caller) opening() (_ *http.Request, whole bool) {
	if c.req.Body == nil {
		c.inputErr = io.EOF
	} else {
		go c.readInput()
	}
	limit := gatherTime
	if c.req.GetBody != nil { // it is in memory
		limit = 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.await(c.ctx, limit, func() bool { return c.inputErr != nil || len(c.unsent) > wholeSize })
	r := c.req.Clone(c.req.Context())
	r.Body, r.GetBody, r.ContentLength, r.Close = nil, nil, 0, false
	if c.inputErr != io.EOF || len(c.unsent) > wholeSize {
		length := c.req.ContentLength
		if length == 0 { // with a body, net/http takes that for unknown
			length = -1
		}
		r.Header.Set(Header, openParts)
		r.Header.Set(lengthHeader, strconv.FormatInt(length, 10))
		return r, false
	}
	r.Header.Set(Header, openWhole)
	setBody(r, c.unsent)
	return r, true
}

func setBody(r *http.Request, data []byte) {
	if len(data) > 0 {
		r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data)), nil }
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(data)), int64(len(data))
	}
}

func (c *caller) response() (*http.Response, error) {
	status := c.current.Status
	resp := &http.Response{Status: fmt.Sprint(status, " ", http.StatusText(status)), StatusCode: status, Header: c.current.Header,
		Body: c, ContentLength: -1, Trailer: c.trailer, Request: c.req}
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
		if c.req.Body != nil {
			c.req.Body.Close()
		}
		c.mu.Lock()
		early := c.id != "" && !c.over
		c.mu.Unlock()
		if early {
			select {
			case <-c.sent:
			case <-c.clock.After(goodbyeTime):
			}
			ctx, cancel := context.WithCancel(context.WithoutCancel(c.ctx))
			defer cancel()
			defer c.clock.AfterFunc(goodbyeTime, cancel).Stop()
			_, _ = c.tell(ctx, "close", nil, nil) // otherwise the lease ends the call
		}
		c.fail(errClosed)
		c.lanes.Wait()
	})
	return nil
}

// readInput copies the request's body to unsent. Nothing waits for it, because a read of standard input cannot be interrupted.
// It closes the body, so that a caller that writes to a pipe does not wait for a call that has failed.
func (c *caller) readInput() {
	defer c.req.Body.Close()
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
		reply, err := c.tell(c.ctx, "send", query, data)
		if err != nil {
			c.failUnlessGone(err)
			return
		}
		switch reply.Get(receivedHeader) {
		case strconv.FormatInt(offset+int64(len(data)), 10):
			offset += int64(len(data))
			c.change(func() { c.unsent = c.unsent[len(data):] })
			if last {
				return
			}
		case strconv.FormatInt(offset, 10): // the handler is busy
		default:
			c.fail(errDamaged)
			return
		}
	}
}

// receive fetches the reply, one piece ahead of its reader.
func (c *caller) receive(offset int64) {
	defer close(c.pieces)
	for {
		resp, err := c.follow(c.ctx, "receive", nil, nil)
		var next arrival
		if err == nil {
			next, err = readArrival(resp, offset)
		}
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
		if _, err := c.tell(c.ctx, "watch", nil, nil); err != nil {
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
