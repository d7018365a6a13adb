package httpcall

import (
	"errors"
	"net/http"
	"time"
)

// Fate says whether a try has reached the service.
type Fate uint8

// The fates of a try.
const (
	Unsent   Fate = iota // the service has got nothing of the request
	Answered             // its response is complete
	Unknown              // it may have acted on the request
)

// The causes with which the context of a call ends.
var (
	ErrTimeout = errors.New("no complete response within TIMEOUT")
	ErrOverdue = errors.New("the call was cancelled for a waiting request, because the deadline of its aggregation had passed")
)

// Result is how one try has ended. Retries, dead letters and the status of a node depend on nothing else.
type Result struct {
	Fate     Fate
	Response *Response // nil unless it was answered
	Err      error     // why it was not
	Address  string    // the host and port of the service; blank if the request was refused
	Repeated bool      // the service may have got the request before
	ResentAt time.Time // when Send began a second try, because a reused connection broke; zero if it did not

	refused    bool // this node or queue manager will never send the request
	repeatable bool // the request may take effect twice
}

// Succeeded reports whether the service has answered with 2xx.
func (r Result) Succeeded() bool { return r.Fate == Answered && r.Response.Succeeded() }

// Failed reports whether the service has given no answer, or one that is a failure. A 409 to a repeated request can mean that the service
// is still working on the earlier try, whose result is then unknown.
func (r Result) Failed() bool {
	return r.Fate != Answered || r.Response.IsFailure() || r.Repeated && r.Response.Status == http.StatusConflict
}

// MayRetry reports whether another try can succeed, and cannot make the request take effect twice against the user's will.
// A proxy also answers 503 when it has given up waiting, so only Retry-After shows that the service has refused the request.
func (r Result) MayRetry() bool {
	if r.Fate != Answered {
		return r.Fate == Unsent && !r.refused
	}
	_, asksForPause := r.Response.RetryAfter(time.Time{})
	status := r.Response.Status
	return status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable && (r.repeatable || asksForPause)
}

// Reply returns the response, or else one that stands for the missing answer.
func (r Result) Reply() *Response {
	if r.Fate == Answered {
		return r.Response
	}
	return Unanswered(r.Err)
}
