package upgradecheck

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

func (c *checker) checkFlows() {
	flows := map[string]*graph.Graph{}
	flowOf := func(part *objdef.Def) *graph.Graph {
		name, _, _ := strings.Cut(part.Name, objdef.KeySep)
		if flows[name] == nil {
			flows[name] = &graph.Graph{Name: name}
		}
		return flows[name]
	}
	var replying []string
	for _, d := range c.byClass[graph.ClassNode] {
		g, n := flowOf(d), graph.NodeOf(d)
		g.Nodes = append(g.Nodes, n)
		if n.Type == "MQREPLY" || n.Get("DESTMODE") == "REPLY" {
			replying = append(replying, g.Name)
		}
	}
	for _, d := range c.byClass[graph.ClassWire] {
		g := flowOf(d)
		g.Wires = append(g.Wires, graph.WireOf(d))
	}
	for _, name := range slices.Sorted(maps.Keys(flows)) {
		found := flows[name].CheckDeadEnds(true)
		effect := "starts only with the queue manager"
		if found.Failed() {
			effect = "no longer starts"
		}
		for _, f := range found {
			c.warnings = append(c.warnings, fmt.Sprintf("flow %q %s: %s", name, effect, f))
		}
	}
	c.warn(replying, "these flows now reply only to a local queue on which the requesting client has GET or PUT: %s. "+
		"Grant PUT where another user reads the replies")
}
