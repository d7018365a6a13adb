package flowrun

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/hostport"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/flow"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/flowdef/place"
)

// Service answers one call of an HTTPREQ node to its URL, or to a path below that. The longest URL that matches is chosen.
// Several with one URL answer in turn, and the last one repeats.
type Service struct {
	URL             *url.URL
	Silent, Refuses bool
	Status          int
	Body            []byte
	After           time.Duration
}

var errRefused = errors.New("connection refused")

// derivedKey matches an Idempotency-Key that a node has derived from the identifiers of its message.
var derivedKey = lazy.Regexp(`[0-9a-f]{48}`)

// transport stands in for the network of one HTTPREQ node.
type transport struct {
	*runner
	name    string // of the flow and the node
	timeout time.Duration
}

func (r *runner) transportOf(flowName, node string) http.RoundTripper {
	n := r.nodeOf(flowName, node)
	return &transport{r, flowName + " " + node, time.Duration(n.Int("TIMEOUT")) * time.Second}
}

func (r *runner) nodeOf(flow, node string) graph.Node {
	return graph.NodeOf(r.qm.Definitions(graph.Key(flow, node), graph.ClassNode)[0])
}

// checkServices reports those that no HTTPREQ node could call.
func (r *runner) checkServices() (errs []error) {
	var nodes []*place.Rules
	for _, def := range r.qm.Definitions("*", graph.ClassNode) {
		if n := graph.NodeOf(def); n.Type == "HTTPREQ" {
			if rules, err := n.Places(); err == nil { // START FLOW reports an error
				nodes = append(nodes, rules)
			}
		}
	}
	for _, s := range r.Services {
		if !slices.ContainsFunc(nodes, func(rules *place.Rules) bool { return rules.NamesServer(s.URL) }) {
			errs = append(errs, fmt.Errorf("the scripts define no HTTPREQ node whose URL or ALLOW has the server of %s", s.URL))
		}
	}
	return errs
}

// RoundTrip takes a turn before and after its wait, because the senders of legs run beside each other and the threads of flows.
func (t *transport) RoundTrip(request *http.Request) (*http.Response, error) {
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return nil, err
	}
	header := http.Header{}
	for _, name := range slices.Sorted(maps.Keys(request.Header)) {
		for _, value := range request.Header[name] {
			if name != "User-Agent" || value != "" { // net/http would omit it
				header.Add(name, value)
			}
		}
	}
	id := flow.RequestID(request.Context())
	turnName, call := fmt.Sprintf("%s %x", t.name, id[:]), request.Method+" "+request.URL.String()
	t.awaitTurn(turnName, false)
	t.begin(call, header, body)
	w, err := t.answer(request, header, body)
	t.awaitTurn(turnName, false)
	t.end(call, w, err)
	if err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: w.status, Header: w.header, Body: io.NopCloser(w), ContentLength: int64(w.Len())}, nil
}

// begin adds a call to the transcript, and makes the run last until its timeout.
func (t *transport) begin(call string, header http.Header, body []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	shown := header.Clone()
	if strings.HasPrefix(shown.Get("User-Agent"), "qmgrd/") { // it has the number of the release
		shown.Del("User-Agent")
	}
	if key := shown.Get(httpcall.KeyHeader); len(key) == 48 && derivedKey().MatchString(key) && !t.ids.pattern.MatchString(key) &&
		t.keys[key] == 0 {
		t.keys[key] = len(t.keys) + 1
	}
	t.addLocked(&entry{head: fmt.Sprintf("%s%s (call of %s)", call, describeHeader(shown), t.name), lines: bodyLines(body)})
	t.calls, t.lastDue = append(t.calls, call), max(t.lastDue, t.clock.elapsed()+t.timeout)
}

// maskKeysLocked numbers the keys of the calls so far, wherever a text has them.
func (r *runner) maskKeysLocked(text string) string {
	if len(r.keys) == 0 {
		return text
	}
	return derivedKey().ReplaceAllStringFunc(text, func(key string) string {
		if number := r.keys[key]; number > 0 {
			return fmt.Sprintf("<key%d>", number)
		}
		return key
	})
}

func (t *transport) end(call string, w *response, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := slices.Index(t.calls, call)
	t.calls = slices.Delete(t.calls, i, i+1)
	switch {
	case err == nil:
		t.addLocked(&entry{head: fmt.Sprintf("%s status=%d", call, w.status)})
	case errors.Is(err, errRefused):
		t.addLocked(&entry{head: call + " refused"})
	default:
		t.addLocked(&entry{head: call + " timed out"})
	}
}

// answer waits for the service of a URL. Without one, an HTTPINPUT node of the run answers a call to /flows on loopback,
// and any other call gets no answer.
func (t *transport) answer(request *http.Request, header http.Header, body []byte) (*response, error) {
	ctx, w := request.Context(), &response{header: http.Header{}, status: http.StatusOK}
	i := t.nextService(request.URL)
	if i < 0 || !t.Services[i].Refuses {
		httptrace.ContextClientTrace(ctx).GotConn(httptrace.GotConnInfo{}) // so that the request counts as sent
	}
	if i < 0 && hostport.IsLoopback(request.URL.Hostname()) && strings.HasPrefix(request.URL.Path, "/flows/") {
		inner := request.Clone(ctx)
		inner.Header, inner.Body = header, io.NopCloser(bytes.NewReader(body))
		t.serve(w, inner)
		return w, context.Cause(ctx)
	}
	if i < 0 {
		t.noteUnmatched(request.URL)
	}
	due := make(chan struct{})
	switch {
	case i < 0 || t.Services[i].Silent:
	case t.Services[i].Refuses:
		return nil, errRefused
	default:
		s := t.Services[i]
		w.status, w.Buffer = s.Status, *bytes.NewBuffer(s.Body)
		t.schedule(event{t.clock.elapsed() + s.After, len(t.Inputs) + len(t.BackEnds) + i, func() error {
			close(due)
			return nil
		}})
	}
	select {
	case <-due:
	case <-ctx.Done():
	}
	return w, context.Cause(ctx)
}

// noteUnmatched says once for each node that no option plays the service which it calls. A misspelled URL would look like a timeout.
func (t *transport) noteUnmatched(u *url.URL) {
	t.mu.Lock()
	defer t.mu.Unlock()
	start := "No --reply, --silent or --refuse matches the call of " + t.name + " to "
	if !slices.ContainsFunc(t.Notes, func(note string) bool { return strings.HasPrefix(note, start) }) {
		t.Notes = append(t.Notes, start+u.Scheme+"://"+u.Host+u.EscapedPath()+", so it gets no answer.")
	}
}

// nextService returns the index of the service whose turn it is, or -1.
func (r *runner) nextService(u *url.URL) int {
	var matching []int
	longest := 0
	for i, s := range r.Services {
		switch length := len(strings.TrimSuffix(s.URL.Path, "/")); {
		case !place.IsBelow(u, s.URL) || length < longest:
		case length > longest:
			matching, longest = []int{i}, length
		default:
			matching = append(matching, i)
		}
	}
	if len(matching) == 0 {
		return -1
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	name := r.Services[matching[0]].URL.String()
	r.answered[name]++
	return matching[min(r.answered[name], len(matching))-1]
}

// serve gives a web request to the flows, as an administrator's.
func (r *runner) serve(w *response, request *http.Request) {
	r.engine.ServeFlow(w, request, strings.TrimPrefix(request.URL.Path, "/flows"), auth.System(user))
}
