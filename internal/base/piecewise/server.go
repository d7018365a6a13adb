package piecewise

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"strconv"
	"sync"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// The limits also count calls whose handler has ended, and whose reply has not been fetched.
const (
	maxCalls = 2048
	// MaxUserCalls leaves most calls to other users, and half of the requests that the HTTP server runs at a time.
	MaxUserCalls = 512
)

// Server runs a handler for the requests that have Header.
type Server struct {
	next  http.Handler
	clock clock.Clock
	known func(*http.Request)

	mu       invariants.Mutex
	calls    map[string]*call // nil after Close
	perUser  map[string]int   // the admitted calls
	drained  chan struct{}    // made by Drain, and closed when the last call ends
	handlers sync.WaitGroup
}

// NewServer returns a server for next, which must call Admit. known is told of each request that belongs to an admitted call.
func NewServer(next http.Handler, c clock.Clock, known func(*http.Request)) *Server {
	return &Server{next: next, clock: c, known: known, calls: map[string]*call{}, perUser: map[string]int{}}
}

// Drain refuses new calls, and waits until those in progress have ended or ctx is over. Their pieces still need the listener.
func (s *Server) Drain(ctx context.Context) {
	s.mu.Lock()
	if s.drained == nil {
		s.drained = make(chan struct{})
	}
	drained, idle := s.drained, len(s.calls) == 0
	s.mu.Unlock()
	if idle {
		return
	}
	select {
	case <-drained:
	case <-ctx.Done():
	}
}

// Close breaks off all calls, and refuses new ones.
func (s *Server) Close() {
	s.mu.Lock()
	calls := s.calls
	s.calls = nil
	if s.drained != nil && len(calls) > 0 {
		close(s.drained)
	}
	s.mu.Unlock()
	for _, c := range calls {
		c.breakOff()
	}
}

// Wait returns when the handlers have ended. Call Close first.
func (s *Server) Wait() { s.handlers.Wait() }

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.Header.Get(Header) {
	case openWhole, openParts:
		s.open(w, r)
	case follows:
		s.follow(w, r)
	default:
		w.Header().Set(Header, "yes")
		s.next.ServeHTTP(w, r)
	}
}

func (s *Server) open(w http.ResponseWriter, r *http.Request) {
	c := newCall(s.clock, r)
	var err error
	c.in, err = readPiece(r, wholeSize)
	c.inEnded, c.received, c.length = r.Header.Get(Header) == openWhole, int64(len(c.in)), int64(len(c.in))
	if err == nil && !c.inEnded {
		c.length, err = strconv.ParseInt(r.Header.Get(lengthHeader), 10, 64)
	}
	if err != nil || c.length < -1 {
		c.cancel()
		http.Error(w, "the opening request is malformed", http.StatusBadRequest)
		return
	}
	inner := r.Clone(context.WithValue(c.ctx, callKey{}, c))
	inner.Body, inner.ContentLength = io.NopCloser(c), c.length
	if !s.start(c, inner) {
		c.cancel()
		http.Error(w, "too many requests are in progress, or the server is ending", http.StatusTooManyRequests)
		return
	}
	p, data := c.firstPiece(r.Context())
	if p.Last && !p.Aborted && p.Trailer == nil {
		s.forget(c)
		maps.Copy(w.Header(), p.Header)
		w.WriteHeader(p.Status)
		_, _ = w.Write(data) // the call is over anyway
		return
	}
	p.ID = c.id
	c.lease.Reset(watchTime)
	s.reply(w, r, c, p, data)
}

// start runs the handler, unless the server takes no more calls.
func (s *Server) start(c *call, r *http.Request) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.calls == nil || s.drained != nil || len(s.calls) >= maxCalls {
		return false
	}
	c.server, c.id, c.lease = s, rand.Text(), s.clock.AfterFunc(leaseTime, func() { s.forget(c) })
	s.calls[c.id] = c
	s.handlers.Go(func() { c.run(s.next, r) })
	return true
}

// charge counts a call for its user until forget, unless the user has too many.
func (s *Server) charge(c *call, user string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.calls[c.id] != c || c.user != nil { // it has ended, or is counted
		return true
	}
	if s.perUser[user] >= MaxUserCalls {
		return false
	}
	c.user = &user
	s.perUser[user]++
	return true
}

// forget ends a call.
func (s *Server) forget(c *call) {
	s.mu.Lock()
	if s.drained != nil && len(s.calls) == 1 && s.calls[c.id] == c {
		close(s.drained)
	}
	delete(s.calls, c.id)
	if c.user != nil {
		if s.perUser[*c.user]--; s.perUser[*c.user] == 0 {
			delete(s.perUser, *c.user)
		}
		c.user = nil
	}
	c.lease.Stop()
	s.mu.Unlock()
	c.breakOff()
}

func (s *Server) follow(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	s.mu.Lock()
	c := s.calls[r.Header.Get(idHeader)]
	if c != nil && (c.watched || r.URL.Path == Path+"watch") {
		c.watched = true
		c.lease.Reset(leaseTime)
	}
	s.mu.Unlock()
	if c == nil || r.Method != http.MethodPost {
		http.Error(w, "no such request is in progress", http.StatusGone)
		return
	}
	s.known(r)
	if !c.enter(r.URL.Path) {
		s.forget(c)
		http.Error(w, "the piece is out of turn", http.StatusConflict)
		return
	}
	switch r.URL.Path {
	case Path + "send":
		s.send(w, r, c)
	case Path + "receive":
		p, data := c.nextPiece(r.Context())
		c.leave(r.URL.Path)
		s.reply(w, r, c, p, data)
	case Path + "watch":
		if !c.watch(r.Context()) {
			w.WriteHeader(http.StatusGone)
		}
		c.leave(r.URL.Path)
	default:
		s.forget(c)
		c.awaitHandler(r.Context())
	}
	if r.Context().Err() != nil {
		s.forget(c)
	}
}

// send takes a piece of the request's body.
func (s *Server) send(w http.ResponseWriter, r *http.Request, c *call) {
	defer c.leave(r.URL.Path)
	query := r.URL.Query()
	data, err := readPiece(r, pieceSize)
	var received int64
	if err == nil {
		received, err = c.accept(r.Context(), query.Get("range"), data, query.Has("last"))
	}
	if err != nil {
		s.forget(c)
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	w.Header().Set(receivedHeader, strconv.FormatInt(received, 10))
}

// reply sends a piece of the reply.
func (s *Server) reply(w http.ResponseWriter, r *http.Request, c *call, p piece, data []byte) {
	description, _ := json.Marshal(p) // its types cannot fail
	h := w.Header()
	h.Set(pieceHeader, string(description))
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Type", "application/octet-stream")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Length", strconv.Itoa(len(data)))
	if p.Last {
		s.forget(c)
	}
	_, err := w.Write(data)
	if err != nil || r.Context().Err() != nil {
		s.forget(c)
	}
}

func readPiece(r *http.Request, limit int64) ([]byte, error) {
	return io.ReadAll(http.MaxBytesReader(nil, r.Body, limit))
}
