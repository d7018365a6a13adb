package flow

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
)

// A mistyped DEFINE FWIRE can leave a valid flow that discards messages, as at a FILTER's terminal, and a script goes on to its START
// FLOW. So that command fails once after such a mistake, and until it succeeds the flow counts as unfinished.

const maxRejectedWires = 10

// rejectedWires remembers the wires that have named an unknown node since their flow was last defined or started.
type rejectedWires struct {
	mu       invariants.Mutex
	byFlow   map[string][]graph.Wire
	reported map[string]bool // START FLOW has failed for the flow's present list
}

func (r *rejectedWires) add(flow string, w graph.Wire) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byFlow == nil {
		r.byFlow, r.reported = map[string][]graph.Wire{}, map[string]bool{}
	}
	delete(r.reported, flow)
	if list := r.byFlow[flow]; len(list) < maxRejectedWires && !slices.Contains(list, w) {
		r.byFlow[flow] = append(list, w)
	}
}

// correct forgets the rejected wires that share an end with one that has been accepted.
func (r *rejectedWires) correct(flow string, accepted graph.Wire) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.byFlow[flow]) == 0 {
		return
	}
	r.byFlow[flow] = slices.DeleteFunc(r.byFlow[flow], func(w graph.Wire) bool {
		return w.From == accepted.From && w.FromTerm == accepted.FromTerm || w.To == accepted.To
	})
}

func (r *rejectedWires) forget(flow string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.byFlow, flow)
	delete(r.reported, flow)
}

func (r *rejectedWires) has(flow string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.byFlow[flow]) > 0
}

// refuseStart returns nil if the flow has no rejected wires, or if they have been reported.
func (r *rejectedWires) refuseStart(flow string) *attr.Reply {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.byFlow[flow]) == 0 || r.reported[flow] {
		return nil
	}
	r.reported[flow] = true
	var found graph.Findings
	for _, w := range r.byFlow[flow] {
		found.Errorf("", "the wire from %s to %s was rejected, so flow %s may lose messages; "+
			"define that wire, or repeat START FLOW to do without it", w.From, w.To, flow)
	}
	return findingsReply(found)
}
