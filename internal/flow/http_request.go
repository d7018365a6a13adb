package flow

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/flowdef/message"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// The HTTPREQ node. As a step it waits for the response. As a leg it queues the request (http_leg.go), and its senders call (http_send.go).

// caller is an HTTPREQ node.
type caller struct {
	flow       *flow
	node       *node
	id         mqi.ID // the CorrelId of its requests
	output     graph.Location
	client     *httpcall.Client // set when the flow starts
	*callState                  // likewise

	beforeAggrReq bool // see leadsToAggrReq
}

func newCaller(f *flow, n *node) *caller {
	c := &caller{flow: f, node: n, id: httpcall.NodeID(f.graph.Name, n.Name), output: n.location("OUTLOC")}
	n.caller, n.in = c, either(n.IsLeg(), c.enqueue, c.callAndWait)
	return c
}

// connect gives the node its client, of the engine that will run it.
func (c *caller) connect(found *graph.Findings) {
	e, n := c.flow.engine, c.node
	places, _ := n.Places() // the flow would not start without them
	c.client = httpcall.NewClient(httpcall.Node{
		Flow: c.flow.graph.Name, Name: n.Name, Places: places, Method: n.Get("METHOD"),
		CertLabel: n.Get("CERTLABL"), Credentials: n.Get("CREDS"),
		Timeout:  time.Duration(n.Int("TIMEOUT")) * time.Second,
		MaxCalls: n.Int("MAXCALLS"), MaxLength: c.maxLength(), Repeat: n.Yes("REPEAT"),
	}, e.opt.HTTP, c.flow.clock)
	if err := c.client.CheckCredentials(); err != nil {
		found.Warnf("CREDS", n.Name, "its calls will fail: %v", err)
	}
}

func (c *caller) maxLength() int {
	return min(c.node.Int("MAXMSGL"), c.flow.engine.budget.calls.LongestBody())
}

// newRequest builds a request with its key, and with the trace context of the input message.
func (c *caller) newRequest(w *worker, a assembly) (*httpcall.Request, error) {
	r, err := c.client.NewRequest(a.root, a.local, w.writeOptions())
	if err != nil {
		return nil, err
	}
	c.setKey(w, r)
	r.SetTraceContext(w.traceContext)
	if w.input != nil { // a queue manager that records no spans has not looked for a context
		parent, state := message.UserProperty(w.input, "traceparent"), message.UserProperty(w.input, "tracestate")
		r.SetTraceContext(trace.Context{Parent: parent, State: state})
	}
	return r, nil
}

// callAndWait is the node as a step. The call is outside the unit of work.
func (c *caller) callAndWait(w *worker, a assembly) error {
	mark := w.memory.Mark()
	request, err := c.newRequest(w, a)
	if err != nil {
		return err
	}
	var result httpcall.Result
	w.idle(func(ctx context.Context) { result = c.callOnce(ctx, w, request) })
	if !request.OnlyReads() && result.Fate != httpcall.Unsent {
		w.hadEffect = true
		w.unrepeatable = w.unrepeatable || w.transactional
	}
	if result.Fate != httpcall.Answered {
		return cmp.Or(w.interrupted(), callException(result))
	}
	response := result.Response
	if !response.Succeeded() && !c.node.wired("ERROR") {
		return bip(3162, "the web service answered with status %d, and the ERROR terminal is not wired", response.Status)
	}
	out, err := c.withResponse(w, a, response)
	if err != nil {
		return err
	}
	written := message.Ensure(out.local, "WrittenDestination", "HTTP")
	written.Clear()
	written.AppendValue("RequestURL", esql.Char(request.URL))
	written.AppendValue("StatusCode", esql.Char(strconv.Itoa(response.Status)))
	if response.Succeeded() && (!request.OnlyReads() || !c.node.wired("OUT")) { // the call has delivered the message, and is no mere lookup
		w.sent(false)
	}
	w.memory.Restore(mark)
	return w.propagate(c.node, either(response.Succeeded(), "OUT", "ERROR"), out)
}

// callOnce waits for a turn, which is no part of TIMEOUT, and then makes one try.
func (c *caller) callOnce(ctx context.Context, w *worker, request *httpcall.Request) httpcall.Result {
	turn, err := c.share.Take(ctx, httpcall.Always)
	if err == nil {
		defer turn.End()
		err = turn.Start(ctx, httpcall.Always)
	}
	if err != nil {
		return httpcall.Result{Err: err}
	}
	c.health.calling.Add(1)
	defer c.health.calling.Add(-1)
	ctx, _, cancel := c.client.Limit(ctx, request)
	defer cancel()
	began := c.flow.clock.Now()
	result := c.client.Send(ctx, c.share, request, func(_ context.Context, n int) error { return w.memory.Reserve(int64(n)) })
	if c.flow.abort.Err() == nil {
		c.noteTry(result, began)
	}
	return result
}

// callException nests the numbers that IBM's integration products use for a call without an answer.
func callException(result httpcall.Result) error {
	cause := result.Err
	inner := bip(either(errors.Is(cause, httpcall.ErrTimeout), 3151, 3150), "%v", cause)
	outcome := either(result.Fate == httpcall.Unsent, "was not called", "did not answer")
	middle, outer := bip(3152, "the HTTP request failed"), bip(3162, "the web service %s: %v", outcome, cause)
	outer.Cause, middle.Cause = middle, inner
	return outer
}

// withResponse builds the output assembly. An unsuccessful response replaces the message, whatever OUTLOC says.
func (c *caller) withResponse(w *worker, in assembly, response *httpcall.Response) (assembly, error) {
	tree, err := response.Tree(in.root, c.node.Get("DOMAIN"))
	out := assembly{tree, in.local.Clone(), in.exceptions}
	if err != nil || !response.Succeeded() || c.output.Tree == "Root" && len(c.output.Path) == 0 {
		return out, err
	}
	out.root = in.root.Clone()
	if earlier := out.root.Child("HTTPResponseHeader"); earlier != nil {
		earlier.Detach()
	}
	message.InsertHeader(out.root, "HTTPResponseHeader")
	if err := w.memory.Assign(out.root.Child("HTTPResponseHeader"), tree.Child("HTTPResponseHeader")); err != nil {
		return out, err
	}
	return out, w.assignAt(out, c.output, tree.Last())
}
