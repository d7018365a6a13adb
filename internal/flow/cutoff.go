package flow

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
)

// A sending node that no wire reaches shows that a wire is missing, so its flow does not start, and keeps the mark of an unfinished one.
// A stored flow that has such nodes and no mark was accepted by an earlier release. It may start with the queue manager.

// noteSpareNodes runs before start-up scripts, which may define such a flow again.
func (e *Engine) noteSpareNodes() {
	spare := map[string][]string{}
	for _, d := range e.qm.Definitions("*", graph.ClassFlow) {
		if _, marked := e.markOf(d.Name); !marked {
			spare[d.Name] = e.newFlow(d).graph.CutOffNodes()
		}
	}
	e.spareNodes.Store(&spare)
}

// missesWire reports whether the flow has cut-off nodes that keep it from starting now.
func (e *Engine) missesWire(g *graph.Graph) bool {
	cutOff, spare := g.CutOffNodes(), e.spareNodes.Load()
	return len(cutOff) > 0 && (spare == nil || !slices.Equal(cutOff, (*spare)[g.Name]))
}

func (e *Engine) storedFlowMissesWire(name string) bool {
	d := e.definition(graph.ClassFlow, name)
	return d != nil && e.missesWire(e.newFlow(d).graph)
}
