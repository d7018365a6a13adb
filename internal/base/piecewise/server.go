package piecewise

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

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
	began time.Time

	mu       invariants.Mutex
	calls    map[string]*call // nil after Close
	perUser  map[string]int   // the admitted calls
	drained  chan struct{}    // made by Drain, and closed when the last call ends
	ended    endedCalls
	sweep    clock.Timer // frees ended on an idle server; nil before the first call has ended
	handlers sync.WaitGroup
}

// NewServer returns a server for next, which must call Admit. known is told of each request that belongs to an admitted call.
func NewServer(next http.Handler, c clock.Clock, known func(*http.Request)) *Server {
	return &Server{next: next, clock: c, known: known, began: c.Now(), calls: map[string]*call{}, perUser: map[string]int{},
		ended: endedCalls{run: rand.Text(), byID: map[string]*endedCall{}}}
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
	if s.sweep != nil {
		s.sweep.Stop()
	}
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
	s.mu.Lock()
	w.Header().Set(runHeader, s.ended.run)
	s.mu.Unlock()
	switch kind := r.Header.Get(Header); {
	case kind == openWhole, kind == openParts, r.Header.Get(openHeader) != "":
		s.open(w, r)
	case kind == follows:
		s.follow(w, r)
	default:
		w.Header().Set(Header, "yes")
		s.next.ServeHTTP(w, r)
	}
}

// refuse answers in place of the handler.
func refuse(w http.ResponseWriter, status int, text string) {
	w.Header().Set(Header, refused)
	w.Header().Set("Cache-Control", "no-store")
	http.Error(w, text, status)
}

func (s *Server) open(w http.ResponseWriter, r *http.Request) {
	described, inner, err := s.readOpening(r)
	if err != nil {
		refuse(w, http.StatusBadRequest, err.Error())
		return
	}
	if known := r.Header.Get(knownHeader); known != "" && serverOf(known) != serverOf(w.Header().Get(runHeader)) {
		described.cancel()
		w.Header().Set(ageHeader, s.clock.Now().Sub(s.began).String())
		refuse(w, http.StatusGone, errGone.Error())
		return
	}
	c, first, err := s.start(described, inner)
	if c != described {
		described.cancel()
	}
	if c != nil {
		first = c.firstPiece(r.Context())
		s.opened(c, first != nil && first.Last, r.Context().Err() != nil)
	}
	switch {
	case err != nil:
		refuse(w, http.StatusTooManyRequests, err.Error())
	case first == nil || first.number != 0:
		refuse(w, http.StatusGone, errGone.Error())
	case first.Last && !first.Aborted && first.Trailer == nil:
		maps.Copy(w.Header(), first.Header)
		if len(first.data) > 0 { // so that the client notices a reply that was cut off
			w.Header().Set("Content-Length", strconv.Itoa(len(first.data)))
		}
		w.WriteHeader(first.Status)
		_, _ = w.Write(first.data) // the call is over anyway
	default:
		named := *first
		named.ID = described.id
		if reply(w, &named) != nil && c != nil && !c.repeats {
			s.forget(c)
		}
	}
}

// start runs the handler of a new call. For a repeated opening it returns the call in progress, or else the last piece if that is kept.
func (s *Server) start(c *call, r *http.Request) (*call, *numbered, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if running := s.calls[c.id]; running != nil {
		running.watches++
		running.setAway(false)
		running.lease.Reset(leaseTime)
		return running, nil, nil
	}
	if ended := s.ended.byID[c.id]; ended != nil {
		return nil, ended.last, nil
	}
	if Repeated(r) && r.Header.Get(againHeader) != s.ended.run {
		return nil, nil, nil
	}
	if s.calls == nil || s.drained != nil || len(s.calls) >= maxCalls {
		return nil, nil, errors.New("too many requests are in progress, or the server is ending")
	}
	c.watches, c.lease = 1, s.clock.AfterFunc(leaseTime, func() { s.forget(c) })
	s.calls[c.id] = c
	s.handlers.Go(func() { c.run(s.next, r) })
	return c, nil, nil
}

// opened notes that an opening request has its reply, or has been cancelled.
func (s *Server) opened(c *call, complete, cancelled bool) {
	s.mu.Lock()
	c.watches--
	if !c.watched && s.calls[c.id] == c {
		c.lease.Reset(watchTime)
	}
	s.mu.Unlock()
	if complete {
		s.forget(c)
	} else if cancelled {
		s.disconnected(c)
	}
}

// disconnected ends a call whose connection has broken, or gives its client time to repeat the request.
func (s *Server) disconnected(c *call) {
	s.mu.Lock()
	ends := !c.repeats || c.user == nil && c.watches == 0
	if ends {
		s.remove(c)
	} else if c.watches == 0 && s.calls[c.id] == c {
		c.watched = false
		c.setAway(true)
		c.lease.Reset(graceTime)
	}
	s.mu.Unlock()
	if ends {
		c.breakOff()
	}
}

// charge counts a call for its user until forget. It reports false if the user has too many, or if the call has ended:
// only a call that has been charged is remembered, so no other may take effect.
func (s *Server) charge(c *call, user string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.user != nil {
		return true
	}
	if s.calls[c.id] != c || s.perUser[user] >= MaxUserCalls {
		return false
	}
	c.user = &user
	s.perUser[user]++
	return true
}

// forget ends a call.
func (s *Server) forget(c *call) {
	s.mu.Lock()
	s.remove(c)
	s.mu.Unlock()
	c.breakOff()
}

// remove takes a call out of those in progress. The caller holds mu.
func (s *Server) remove(c *call) {
	c.lease.Stop()
	if s.calls[c.id] != c {
		return
	}
	delete(s.calls, c.id)
	if s.drained != nil && len(s.calls) == 0 {
		close(s.drained)
	}
	if c.user == nil {
		return
	}
	if s.perUser[*c.user]--; s.perUser[*c.user] == 0 {
		delete(s.perUser, *c.user)
	}
	if !c.repeats {
		return
	}
	s.ended.add(&endedCall{id: c.id, at: s.clock.Now(), last: c.lastPiece()})
	if s.sweep == nil {
		s.sweep = s.clock.AfterFunc(keepTime, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.ended.expire(s.clock.Now())
		})
	}
	s.sweep.Reset(keepTime)
}

// find returns the call of a later request, and renews its lease. If the call has ended, it returns the last piece if that is kept.
// It does not find a call before that has been admitted, because anyone can choose an identifier.
func (s *Server) find(id string, isWatch bool) (*call, *numbered) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ended := s.ended.byID[id]; ended != nil {
		return nil, ended.last
	}
	c := s.calls[id]
	if c == nil || c.user == nil {
		return nil, nil
	}
	if isWatch {
		c.setAway(false)
		c.watched = true
		c.watches++
	}
	if c.watched {
		c.lease.Reset(leaseTime)
	}
	return c, nil
}

func (s *Server) follow(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	step, isStep := strings.CutPrefix(r.URL.Path, Path)
	number, _ := strconv.Atoi(r.URL.Query().Get("number")) // without one, it is out of turn
	var c *call
	var p *numbered
	if isStep && r.Method == http.MethodPost {
		c, p = s.find(r.Header.Get(idHeader), step == "watch")
	}
	switch {
	case c != nil:
		s.known(r)
		s.serveStep(w, r, c, step, number)
	case p != nil && step == "receive" && p.number == number:
		s.known(r)
		_ = reply(w, p) // the client can ask again
	default:
		refuse(w, http.StatusGone, "no such request is in progress")
	}
}

// serveStep answers a later request of a call in progress.
func (s *Server) serveStep(w http.ResponseWriter, r *http.Request, c *call, step string, number int) {
	if !c.enter(step) {
		s.reject(w, c, errOutOfTurn)
		return
	}
	var p *numbered
	switch step {
	case "send":
		s.send(w, r, c)
	case "receive":
		p = c.nextPiece(r.Context(), number)
		if p == nil {
			s.reject(w, c, errOutOfTurn)
		}
	case "watch":
		if !c.watch(r.Context()) {
			w.WriteHeader(http.StatusGone)
		}
		s.mu.Lock()
		c.watches--
		s.mu.Unlock()
	default:
		s.forget(c)
		c.awaitHandler(r.Context())
	}
	c.leave(step)
	if p != nil && p.Last {
		s.forget(c)
	}
	// A gateway may close its connection as soon as it has the whole reply, so a cancellation counts only before that is written.
	if r.Context().Err() != nil || p != nil && reply(w, p) != nil {
		s.disconnected(c)
	}
}

// reject refuses a piece. That ends a call whose pieces cannot be repeated.
func (s *Server) reject(w http.ResponseWriter, c *call, err error) {
	if !c.repeats {
		s.forget(c)
	}
	refuse(w, http.StatusConflict, err.Error())
}

// send takes a piece of the request's body.
func (s *Server) send(w http.ResponseWriter, r *http.Request, c *call) {
	query := r.URL.Query()
	data, err := readPiece(r, pieceSize)
	var received int64
	if err == nil {
		received, err = c.accept(r.Context(), query.Get("range"), data, query.Has("last"))
	}
	if err != nil {
		s.reject(w, c, err)
		return
	}
	w.Header().Set(receivedHeader, strconv.FormatInt(received, 10))
}

// reply sends a piece of the reply.
func reply(w http.ResponseWriter, p *numbered) error {
	description, _ := json.Marshal(p.piece) // its types cannot fail
	h := w.Header()
	h.Set(pieceHeader, string(description))
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Type", "application/octet-stream")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Length", strconv.Itoa(len(p.data)))
	_, err := w.Write(p.data)
	return err
}

func readPiece(r *http.Request, limit int64) ([]byte, error) {
	return io.ReadAll(http.MaxBytesReader(nil, r.Body, limit))
}
