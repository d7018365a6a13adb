package flow

import (
	"maps"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/flow/httpcall"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// callState has the turns, the pause and the health of an HTTPREQ node. It outlives the starts of its flow, as the calls of a leg do.
type callState struct {
	definition string // the name of the node's object
	share      *httpcall.Share
	health     callHealth
}

// callStates are those of an engine, by NodeID.
type callStates struct {
	mu     invariants.Mutex
	byNode map[mqi.ID]*callState
}

// of returns the state of a node, or nil if its flow has never started with it.
func (all *callStates) of(flow, node string) *callState {
	id := httpcall.NodeID(flow, node)
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.byNode[id]
}

// adoptCallStates gives the nodes of a flow that is starting their states. It forgets those of deleted nodes whose calls have ended.
func (e *Engine) adoptCallStates(callers []*caller) {
	if len(callers) == 0 {
		return
	}
	all := &e.callStates
	all.mu.Lock()
	states := maps.Clone(all.byNode) // the caller holds Engine.admin, so nothing else changes them
	all.mu.Unlock()
	maps.DeleteFunc(states, func(_ mqi.ID, s *callState) bool {
		return e.definition(graph.ClassNode, s.definition) == nil && s.share.Idle()
	})
	if states == nil {
		states = map[mqi.ID]*callState{}
	}
	for _, c := range callers {
		if states[c.id] == nil {
			states[c.id] = &callState{definition: graph.Key(c.flow.graph.Name, c.node.Name), share: e.budget.calls.NewShare(c.flow.clock)}
		}
		c.callState = states[c.id]
		c.share.Resize(c.node.Int("MAXCALLS"), c.maxLength())
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	all.byNode = states
}
