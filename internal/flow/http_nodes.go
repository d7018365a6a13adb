package flow

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/flow/httpmsg"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// httpInput is an HTTPINPUT node.
type httpInput struct {
	flow               *flow
	node               *node
	path               string
	requests, timeouts chan *call
}

func newHTTPInput(f *flow, n *node) *httpInput {
	return &httpInput{f, n, n.Get("URLPATH"), make(chan *call), make(chan *call)}
}

func (f *flow) checkPaths(found *graph.Findings, others []*flow) {
	for _, in := range f.httpInputs {
		for _, other := range others {
			if other.status() != "STOPPING" && slices.ContainsFunc(other.httpInputs, func(o *httpInput) bool { return o.path == in.path }) {
				found.Errorf(in.node.Name, "flow %s already serves URLPATH(%s)", other.graph.Name, in.path)
			}
		}
	}
}

func (in *httpInput) start() {
	for range 1 + in.flow.graph.Instances {
		in.flow.spawn(in.node, roleBase, func(w *worker) { in.serve(w, in.requests, "OUT") })
	}
	if in.node.wired("TIMEOUT") {
		in.flow.spawn(in.node, roleTimeout, func(w *worker) { in.serve(w, in.timeouts, "TIMEOUT") })
	}
}

func (in *httpInput) serve(w *worker, calls <-chan *call, terminal string) {
	for {
		select {
		case c := <-calls:
			in.process(w, c, terminal)
		case <-in.flow.running.Done():
			return
		}
	}
}

func (in *httpInput) process(w *worker, c *call, terminal string) {
	w.awaitSpy()
	w.setBusy()
	defer w.finish()
	w.uncounted++
	err := w.complete(in.route(w, c, terminal))
	if err == nil {
		return
	}
	w.backout(err)
	failed := in.node
	if e, ok := errors.AsType[*exception](err); ok {
		failed = e.node
	}
	in.flow.engine.calls.answer(c.ID, httpmsg.Fault(http.StatusInternalServerError, "flow %s: %s", in.flow.title(), placeOf(failed, err)))
}

func (in *httpInput) route(w *worker, c *call, terminal string) error {
	n := in.node
	root, local, err := c.Trees(n.Get("DOMAIN"), in.flow.clock.Now())
	if err = cmp.Or(err, w.begin("", false), w.admit(len(c.Body))); err != nil {
		return err
	}
	w.request, w.traceContext, w.origin = c.ID, c.TraceContext(), originOfWebRequest(c.Request)
	return w.routeOnce(n, terminal, assembly{root, local, esql.NewRoot()})
}

// routeOnce runs the paths of an input that no queue would bring back. An error goes to CATCH, and after a backout to FAILURE.
func (w *worker) routeOnce(n *node, terminal string, a assembly) error {
	_, err := w.track(a)
	if err == nil {
		err = w.catch(n, "CATCH", a, w.propagate(n, terminal, a))
	}
	if err != nil && n.wired("FAILURE") && w.aborted() == nil {
		w.backout(err)
	}
	return w.catch(n, "FAILURE", a, err)
}

// complete commits the work of routeOnce, unless that has failed. After an error the caller must back out.
func (w *worker) complete(err error) error {
	if err == nil {
		err = w.accountGot()
	}
	if err == nil {
		err = w.commit()
	}
	return err
}

// pendingReply is sent when its unit of work ends.
type pendingReply struct {
	id mqi.ID
	*httpmsg.Reply
}

// replyHTTP is the HTTPREPLY node.
func (n *node) replyHTTP(w *worker, a assembly) error {
	id, err := httpmsg.Identifier(a.local)
	if id = cmp.Or(id, w.request); err == nil && id.IsZero() {
		id, err = message.ID(a.root, "Properties", "ReplyIdentifier")
	}
	switch {
	case err != nil || id.IsZero():
		return errors.New("LocalEnvironment.Destination.HTTP.RequestIdentifier is missing or damaged")
	case w.flow.engine.calls.waiting(id):
		if err := w.holdReply(n, id, a); err != nil {
			return err
		}
	case w.persistent || n.wired("FAILURE"):
		return bip(3143, "no HTTP request with the identifier %X is waiting", id[:])
	default:
		w.replyDropped()
	}
	return n.passThrough(w, a)
}

// holdReply replaces an earlier reply to the same request, as when an error path follows a reply.
func (w *worker) holdReply(n *node, id mqi.ID, a assembly) error {
	// A later failure of the earlier messages' commit would send an error status, and leave the retry of this message no request to answer.
	if err := w.settle(); err != nil {
		return err
	}
	reply, err := httpmsg.NewReply(a.root, a.local, w.writeOptions())
	if err != nil {
		return err
	}
	if len(reply.Omitted) > 0 {
		w.flow.logf(zerolog.WarnLevel, n, "a flow cannot set these HTTP headers: %q", reply.Omitted)
	}
	quota := w.flow.engine.calls.memory
	if !quota.Add(replyCost(reply)) {
		return fmt.Errorf("the HTTP reply does not fit in the %d MiB for requests and replies", quota.Size>>20)
	}
	if i := slices.IndexFunc(w.replies, func(held pendingReply) bool { return held.id == id }); i >= 0 {
		quota.Add(-replyCost(w.replies[i].Reply))
		w.replies = slices.Delete(w.replies, i, i+1)
	}
	w.replies = append(w.replies, pendingReply{id, reply})
	w.sent(true)
	return nil
}

// sendReplies sends the HTTP replies of a unit of work that has ended. After a backout, no client is told of a success.
func (w *worker) sendReplies(committed bool) {
	calls := &w.flow.engine.calls
	for _, r := range w.replies {
		if (committed || r.Status >= http.StatusBadRequest) && calls.answer(r.id, r.Reply) {
			continue
		}
		if calls.memory.Add(-replyCost(r.Reply)); committed {
			w.replyDropped()
		}
	}
	w.replies = nil
}

// withRequest restores the identifier of the HTTP request that started an aggregation.
func (a assembly) withRequest(id mqi.ID) assembly {
	if !id.IsZero() {
		a.local = a.local.Clone()
		httpmsg.SetIdentifier(a.local, id)
	}
	return a
}
