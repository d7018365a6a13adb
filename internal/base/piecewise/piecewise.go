// Package piecewise carries one HTTP request and its reply in a series of short, ordinary requests. A reverse proxy with default settings
// reads a whole request before it passes it on, limits its size, buffers the reply, drops trailers and closes silent connections. None of
// that disturbs the pieces, so handlers and callers can stream in both directions as they do on a socket.
//
// The client opens a call with the request's own method, path and credentials. A reply that is complete at once comes back as it is.
// Otherwise the client gets a secret identifier, and keeps three kinds of request going below [Path]: send, receive and watch.
// The server answers each within [holdTime]. If a call fails, either end breaks it off, which the other sees as a broken connection.
//
// # Repeating a piece
//
// Every request of a call may arrive twice, or lose its reply, without changing the result:
//
//   - The client chooses the call's identifier. An opening with a known identifier does not run the handler again, but gets the same reply.
//     The server remembers a call for [keepTime] after its end.
//   - A piece of the request names its range of bytes, and the server takes only the bytes that it lacks.
//   - The pieces of the reply are numbered. The server keeps the latest one, until the client asks for the next.
//   - A broken connection ends the call only if no watch follows within [graceTime]. Meanwhile the handler's writes wait, so it
//     stops at the first result that it cannot report. A process that ends on purpose closes its [Calls] first.
//
// The client repeats a request after a broken connection, a damaged reply, a gateway's 5xx or [answerTime] of silence. It gives up after
// [maxAttempts], or when the server has answered nothing for [silenceTime].
//
// Every reply of the server has [runHeader]. It tells the server's replies from a gateway's, says that the server can repeat pieces, and
// changes whenever the server has lost its memory of calls, as at a restart. Every opening carries the value that the client knew
// before the first attempt, because a gateway may repeat it too. A server that has started since then refuses the call, which may have run
// already, and says how long ago it started. If that was before the first attempt, no earlier server can have run the call, and the
// client opens it again with the new value. This relies on one server of a queue manager having ended before the next starts.
//
// A server that has had to forget calls early, beyond [maxEnded], refuses only the client's own repetitions, which are marked.
// So a gateway must not repeat an opening after [keepTime], or after maxEnded other calls have ended.
//
// Release 0.10.0 has no such header, and repeats nothing in either role. A repeatable opening looks to it like a piece of an unknown call,
// which it refuses.
//
// [Server] holds the calls in progress. Package web serves them, and adminsock is their client.
package piecewise

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

const (
	// Header says what a request is for. Its values follow.
	Header = "Qmgrd-Pieces"
	// Offer asks whether the server has this package. If so, the reply has Header too.
	Offer = "offer"

	openWhole = "whole" // opens a call, and has its whole body
	openParts = "parts" // opens a call whose body follows. lengthHeader has its length, or -1
	follows   = "next"  // belongs to the call in idHeader
	refused   = "no"    // in a reply: it is not the handler's

	runHeader    = "Qmgrd-Run"
	againHeader  = "Qmgrd-Again"  // in a repeated request: the runHeader that the client knew
	knownHeader  = "Qmgrd-Known"  // in an opening: the same, from the first attempt on
	ageHeader    = "Qmgrd-Age"    // in the refusal of an opening for an earlier server: how long ago this one started
	openHeader   = "Qmgrd-Open"   // openWhole or openParts: the request opens the call in idHeader, whose pieces can be repeated
	queryHeader  = "Qmgrd-Query"  // the length of a long query, which begins the body of an opening
	methodHeader = "Qmgrd-Method" // GET, if the opening is a POST only because of its long query

	idHeader       = "Qmgrd-Call"
	lengthHeader   = "Qmgrd-Length"
	receivedHeader = "Qmgrd-Received" // the bytes of the request's body that the server has
	pieceHeader    = "Qmgrd-Piece"    // a piece in JSON

	// Path is followed by send, receive, watch or close.
	Path = "/qmgrd/pieces/"
)

const (
	wholeSize = 64 << 10  // of a body in the opening request, which is read before the login
	pieceSize = 256 << 10 // nginx accepts 1 MiB
	bulkSize  = 4 << 20   // see Bulk

	holdTime    = 10 * time.Second // the longest that the server keeps a request waiting
	answerTime  = 12 * time.Second // the client repeats a short request whose reply has not begun
	graceTime   = 3 * time.Second  // the server waits for a client whose connection has broken
	silenceTime = 40 * time.Second // the client gives up on a request that makes no progress
	leaseTime   = 45 * time.Second // the server gives up on a client that sends no request
	watchTime   = 15 * time.Second // or no first watch, without which a broken connection goes unnoticed
	goodbyeTime = 2 * time.Second  // for each of the two steps of an early close

	// These let a short exchange complete in its opening request.
	gatherTime = 5 * time.Millisecond  // the client waits for the end of its body
	lingerTime = 50 * time.Millisecond // the server waits for the end of a reply that has been flushed
)

// piece describes a part of a reply.
type piece struct {
	ID      string      `json:"id,omitempty"`
	Status  int         `json:"status,omitempty"` // once, with Header
	Header  http.Header `json:"header,omitempty"`
	Offset  int64       `json:"offset"`
	Length  int         `json:"length"`
	Last    bool        `json:"last,omitempty"`
	Trailer http.Header `json:"trailer,omitempty"`
	Aborted bool        `json:"aborted,omitempty"` // the last piece of an incomplete reply
}

// numbered is a piece of a reply with its data.
type numbered struct {
	piece
	number int
	data   []byte
}

// monitor guards the state of a call, and lets goroutines wait for it to change.
type monitor struct {
	clock   clock.Clock
	mu      invariants.Mutex
	changed sync.Cond
}

func (m *monitor) init(c clock.Clock) { m.clock, m.changed.L = c, &m.mu }

// change applies f, and wakes the waiters.
func (m *monitor) change(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
	m.changed.Broadcast()
}

// await waits until ready, or ctx ends, or a limit other than 0 has passed. The caller holds mu.
func (m *monitor) await(ctx context.Context, limit time.Duration, ready func() bool) {
	if ready() {
		return
	}
	over := false
	end := func() { m.change(func() { over = true }) }
	defer context.AfterFunc(ctx, end)()
	if limit > 0 {
		defer m.clock.AfterFunc(limit, end).Stop()
	}
	for !ready() && !over {
		m.changed.Wait()
	}
}
