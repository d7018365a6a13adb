package piecewise

import (
	"cmp"
	"errors"
	"net/http"
	"time"
)

const (
	maxAttempts = 8
	firstPause  = 25 * time.Millisecond // before the third attempt. It doubles, to 1.6 seconds in all
)

// ErrMisrouted is for the error of a base transport whose request has reached the wrong server. Such a request is not repeated.
var ErrMisrouted = errors.New("the request has reached another server")

// Repeated reports whether a request repeats one that may have arrived.
func Repeated(r *http.Request) bool { return r.Header.Get(againHeader) != "" }

// RunOf returns the value for Transport.Run. It is blank for a reply of a gateway, or of a server that cannot repeat pieces.
func RunOf(resp *http.Response) string { return resp.Header.Get(runHeader) }

// deliver sends a request, and passes its reply to read. If the server can repeat pieces, it tries again while either step fails in a way
// that may pass.
func (c *caller) deliver(r *http.Request, data []byte, read func(*http.Response) error) error {
	if c.run == "" {
		return c.exchange(r, data, silenceTime, read)
	}
	began := c.clock.Now()
	limit := answerTime + (silenceTime-answerTime)*time.Duration(min(len(data), pieceSize))/pieceSize
	for attempt, pause := 1, time.Duration(0); ; attempt, pause = attempt+1, max(2*pause, firstPause) {
		err := c.exchange(r, data, limit, read)
		if err == nil {
			c.mu.Lock()
			c.heard = c.clock.Now()
			c.mu.Unlock()
			return nil
		}
		if attempt == maxAttempts || !mayPass(err) || r.Context().Err() != nil {
			return err
		}
		select {
		case <-c.clock.After(pause):
		case <-r.Context().Done():
			return err
		}
		c.mu.Lock()
		now := c.clock.Now()
		limit = silenceTime - min(now.Sub(began), now.Sub(c.heard))
		c.mu.Unlock()
		if limit <= 0 {
			return err
		}
		r = r.Clone(r.Context())
		r.Header.Set(againHeader, cmp.Or(r.Header.Get(knownHeader), c.run))
	}
}

// restartedError is the refusal of an opening that was meant for an earlier server.
type restartedError struct {
	run string
	age time.Duration
}

func (*restartedError) Error() string { return errGone.Error() }

// deliverOpening is deliver for the opening. If the server had restarted before the first attempt, it opens the call on the new one.
func (c *caller) deliverOpening(r *http.Request, data []byte, read func(*http.Response) error) error {
	for again := false; ; again = true {
		began := c.clock.Now()
		err := c.deliver(r, data, read)
		restarted, ok := errors.AsType[*restartedError](err)
		if !ok {
			return err
		}
		if again || restarted.age <= c.clock.Now().Sub(began) {
			return errGone
		}
		r = r.Clone(r.Context())
		r.Header.Set(knownHeader, restarted.run)
	}
}

// mayPass reports whether another attempt could succeed.
func mayPass(err error) bool {
	if status, ok := errors.AsType[GatewayError](err); ok {
		return status >= http.StatusInternalServerError
	}
	return err != errGone && !errors.Is(err, ErrMisrouted) && !errors.As(err, new(*RefusedError)) &&
		!errors.As(err, new(*restartedError))
}
