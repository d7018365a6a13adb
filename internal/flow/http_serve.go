package flow

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/flow/httpmsg"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

const (
	maxWaitingRequests = 256 // of all flows
	timeoutPathWait    = 10 * time.Second
)

// call is an HTTP request that waits for its reply.
type call struct {
	*httpmsg.Request
	reply chan *httpmsg.Reply
}

// callTable holds the waiting requests by identifier, so that any flow can answer them.
type callTable struct {
	memory *membudget.Quota // for the bodies of requests and replies
	mu     invariants.Mutex
	calls  map[mqi.ID]*call
}

func (t *callTable) add(c *call) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.calls) < maxWaitingRequests {
		t.calls[c.ID] = c
	}
	return t.calls[c.ID] != nil
}

func (t *callTable) waiting(id mqi.ID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.calls[id] != nil
}

// answer ends the wait of a request. It reports false if that has already ended.
func (t *callTable) answer(id mqi.ID, r *httpmsg.Reply) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.calls[id]
	if c != nil {
		delete(t.calls, id)
		c.reply <- r
	}
	return c != nil
}

// replyCost is what a reply takes from the quota. Short ones, such as faults, are always possible.
func replyCost(r *httpmsg.Reply) int64 { return max(0, int64(len(r.Body))-16<<10) }

// ServeFlow runs the HTTPINPUT node for a path, on behalf of an authenticated user.
func (e *Engine) ServeFlow(w http.ResponseWriter, r *http.Request, path string, id auth.Identity) {
	reply := e.serve(r, path, id)
	defer e.calls.memory.Add(-replyCost(reply))
	reply.Send(w)
}

func (e *Engine) serve(r *http.Request, path string, id auth.Identity) *httpmsg.Reply {
	in := e.awaitHTTPInput(r.Context(), path)
	switch {
	case in == nil:
		return httpmsg.Fault(http.StatusNotFound, "no running flow serves this path")
	case !id.Admin && !e.qm.Access().IsListed(id, in.flow.httpUsers, in.flow.httpGroups):
		in.flow.logf(zerolog.WarnLevel, in.node, "user %.64q is not in HTTPUSER or HTTPGRP", id.User)
		return httpmsg.Fault(http.StatusForbidden, "user %.64s is not in HTTPUSER or HTTPGRP of the flow", id.User)
	}
	request, err := httpmsg.NewRequest(r, path, id.User)
	if err != nil {
		return httpmsg.Fault(http.StatusBadRequest, "%.200v", err)
	}
	c := &call{request, make(chan *httpmsg.Reply, 1)}
	if c.ID = e.newID(); !e.calls.add(c) {
		return httpmsg.Fault(http.StatusServiceUnavailable, "%d requests are already waiting", maxWaitingRequests)
	}
	return in.exchange(r, c)
}

// httpSwitch is the pause of a deployment.
type httpSwitch struct {
	paths []string // the URLPATHs of the flows that it stops
	done  chan struct{}
}

// concerns reports whether a flow that the deployment stops would take a request from the running node, which may be nil.
func (s *httpSwitch) concerns(path string, running *httpInput) bool {
	return slices.ContainsFunc(s.paths, func(stopped string) bool {
		prefix, generic := strings.CutSuffix(stopped, "*")
		return stopped == path || generic && strings.HasPrefix(path, prefix) && (running == nil || len(stopped) >= len(running.path))
	})
}

// awaitHTTPInput is httpInputFor, but waits for a deployment that may have stopped the path's flow.
func (e *Engine) awaitHTTPInput(ctx context.Context, path string) *httpInput {
	in := e.httpInputFor(path)
	if in != nil && in.path == path {
		return in
	}
	if switched := e.httpSwitch.Load(); switched != nil && switched.concerns(path, in) {
		select {
		case <-switched.done:
		case <-ctx.Done():
		}
	}
	return e.httpInputFor(path)
}

// httpInputFor prefers an exact path, and then the longest that ends in *.
func (e *Engine) httpInputFor(path string) (best *httpInput) {
	for _, f := range e.allFlows() {
		for _, in := range f.httpInputs {
			prefix, generic := strings.CutSuffix(in.path, "*")
			switch {
			case f.status() != "RUNNING":
			case in.path == path:
				return in
			case generic && strings.HasPrefix(path, prefix) && (best == nil || len(in.path) > len(best.path)):
				best = in
			}
		}
	}
	return best
}

// exchange reads a request, gives it to a thread and returns its reply.
func (in *httpInput) exchange(r *http.Request, c *call) *httpmsg.Reply {
	f, calls := in.flow, &in.flow.engine.calls
	ctx, cancel := context.WithTimeout(r.Context(), time.Duration(in.node.Int("CLNTWAIT"))*time.Second)
	defer cancel()
	fault := in.readBody(ctx, r, c)
	defer calls.memory.Add(-int64(cap(c.Body)))
	if fault == nil {
		if reply := in.submit(ctx, in.requests, c); reply != nil {
			return reply
		}
		fault = httpmsg.Fault(http.StatusGatewayTimeout, "flow %s did not reply within CLNTWAIT(%s) seconds", f.graph.Name, in.node.Get("CLNTWAIT"))
		if r.Context().Err() != nil {
			fault = httpmsg.Fault(http.StatusServiceUnavailable, "the queue manager is stopping")
		} else if in.node.wired("TIMEOUT") {
			ctx, cancel := context.WithTimeout(r.Context(), timeoutPathWait)
			defer cancel()
			if reply := in.submit(ctx, in.timeouts, c); reply != nil {
				return reply
			}
		}
	}
	calls.answer(c.ID, fault) // unless a reply has just arrived
	return <-c.reply
}

// submit returns nil if ctx ends before there is a reply.
func (in *httpInput) submit(ctx context.Context, threads chan<- *call, c *call) *httpmsg.Reply {
	for stopped := in.flow.running.Done(); ; threads, stopped = nil, nil {
		select {
		case threads <- c:
		case <-stopped:
			in.flow.engine.calls.answer(c.ID, httpmsg.Fault(http.StatusServiceUnavailable, "flow %s is stopping", in.flow.graph.Name))
		case reply := <-c.reply:
			return reply
		case <-ctx.Done():
			return nil
		}
	}
}

// readBody returns a fault, or nil. Either way the capacity of c.Body has been taken from the quota.
func (in *httpInput) readBody(ctx context.Context, r *http.Request, c *call) *httpmsg.Reply {
	quota := in.flow.engine.calls.memory
	limit := min(in.node.Int("MAXMSGL"), int(quota.Size/2))
	for err := error(nil); r.ContentLength <= int64(limit) && len(c.Body) <= limit; {
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil || ctx.Err() != nil {
			return httpmsg.Fault(http.StatusRequestTimeout, "the body did not arrive")
		}
		if len(c.Body) == cap(c.Body) {
			size := min(2*len(c.Body)+4096, limit+1)
			if !quota.Add(int64(size - cap(c.Body))) {
				return httpmsg.Fault(http.StatusServiceUnavailable, "the waiting requests have used up their memory")
			}
			c.Body = append(make([]byte, 0, size), c.Body...)
		}
		var n int
		n, err = r.Body.Read(c.Body[len(c.Body):cap(c.Body)])
		c.Body = c.Body[:len(c.Body)+n]
	}
	return httpmsg.Fault(http.StatusRequestEntityTooLarge, "the body is longer than %d bytes", limit)
}
