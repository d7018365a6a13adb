package flow

import (
	"cmp"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
)

// StoppedReaders implements diagnosis.Flows.
func (e *Engine) StoppedReaders() map[string]string {
	readers := map[string]string{}
	for _, d := range e.qm.Definitions("*", graph.ClassFlow) {
		if e.flow(d.Name).active() {
			continue
		}
		for _, node := range e.parts(d.Name, graph.ClassNode) {
			if node.Get("NTYPE") == "MQINPUT" && !node.Yes("BROWSE") {
				queue := e.baseQueue(node.Get("QNAME"))
				readers[queue] = cmp.Or(readers[queue], d.Name)
			}
		}
	}
	return readers
}

// leg is one kind of request of an aggregation.
type leg struct{ aggregate, folder string }

// routes follows requests from queue to queue, as far as nodes name those.
type routes struct {
	engine   *Engine
	requests map[leg][]string
	running  map[string][]*flow // by input queue
	stopped  map[string]string  // by input queue
}

func (e *Engine) newRoutes(stoppedReaders map[string]string) *routes {
	r := &routes{engine: e, requests: map[leg][]string{}, running: map[string][]*flow{}, stopped: stoppedReaders}
	if len(r.stopped) == 0 {
		return r
	}
	for _, f := range e.allFlows() {
		if len(f.bindings) > len(f.fanIns) {
			for _, request := range f.graph.Requests() {
				key := leg{request.Aggregate, request.Folder}
				r.requests[key] = append(r.requests[key], request.Queue)
			}
		}
	}
	for _, f := range e.activeFlows() {
		for _, in := range f.inputs {
			if queue := e.baseQueue(in.queue.name); !in.node.Yes("BROWSE") {
				r.running[queue] = append(r.running[queue], f)
			}
		}
	}
	return r
}

// stoppedFlowOf returns a stopped flow on the way of a leg's requests, and its input queue. direct says that the requests are put
// to that queue. A later queue counts only if it has messages, and even those may be only the errors of the flow before it.
func (r *routes) stoppedFlowOf(l leg) (flow, queue string, direct bool) {
	pending, seen := slices.Sorted(slices.Values(r.requests[l])), map[string]bool{}
	for i, first := 0, len(pending); i < len(pending); i++ {
		queue := r.engine.baseQueue(pending[i])
		if seen[queue] {
			continue
		}
		seen[queue] = true
		q := r.engine.localQueue(queue)
		if r.stopped[queue] != "" && q != nil && q.Use().Inputs == 0 && (i < first || q.CurrentDepth() > 0) {
			return r.stopped[queue], queue, i < first
		}
		for _, f := range r.running[queue] {
			if !slices.ContainsFunc(f.fanIns, func(fan *fanIn) bool { return fan.name == l.aggregate }) {
				pending = append(pending, f.graph.OutputQueues()...)
			}
		}
	}
	return "", "", false
}

// stoppedFanIns returns, by aggregate name, a flow that defines its AGGREPLY node and does not run.
func (e *Engine) stoppedFanIns() map[string]string {
	flows := e.definedFanIns()
	maps.DeleteFunc(flows, func(_, flow string) bool { return e.flow(flow).active() })
	return flows
}
