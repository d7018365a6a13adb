// Package piecewise carries one HTTP request and its reply in a series of short, ordinary requests. A reverse proxy with default settings
// reads a whole request before it passes it on, limits its size, buffers the reply, drops trailers and closes silent connections. None of
// that disturbs the pieces, so handlers and callers can stream in both directions as they do on a socket.
//
// The client opens a call with the request's own method, path and credentials. A reply that is complete at once comes back as it is.
// Otherwise the client gets a secret identifier, and keeps three kinds of request going below [Path]: send, receive and watch.
// The server answers each within [holdTime]. Nothing is repeated after a failure: either end then breaks the call off, which the other
// sees as it would a broken connection.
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
