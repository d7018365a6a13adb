package flow

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
)

// A script that was cut off is still valid MQSC. So a deployment compares where the old and the new wires lead.

// sourceOfNode names where an input or AGGREPLY node gets its work. It is blank for other nodes.
func (e *Engine) sourceOfNode(n graph.Node) string {
	switch n.Type {
	case "MQINPUT":
		return "queue " + e.baseQueue(n.Get("QNAME"))
	case "HTTPINPUT":
		return "URLPATH(" + n.Get("URLPATH") + ")"
	case "TIMER":
		return "timer " + n.Name
	case "AGGREPLY":
		return "AGGRNAME(" + n.Get("AGGRNAME") + ")"
	}
	return ""
}

var comparedTerminals = []string{"OUT", "TIMEOUT", "UNKNOWN"}

// oldWiring has the reach of the replaced nodes, both by their catalog key and by their source.
type oldWiring map[graph.Terminal]graph.Reach

func (d *deployment) oldWiring() oldWiring {
	old := oldWiring{}
	for _, state := range d.states {
		def := d.live.definition(graph.ClassFlow, state.Name)
		if def == nil {
			continue
		}
		f := d.live.flow(state.Name)
		if f == nil {
			f = d.live.newFlow(def)
		}
		reaches := f.graph.Reaches()
		for _, n := range f.graph.Nodes {
			source := d.live.sourceOfNode(n)
			if source == "" {
				continue
			}
			for _, terminal := range comparedTerminals {
				reach, bySource := reaches[graph.Terminal{Node: n.Name, Name: terminal}], graph.Terminal{Node: source, Name: terminal}
				old[graph.Terminal{Node: graph.Key(state.Name, n.Name), Name: terminal}] = reach
				old[bySource] = max(old[bySource], reach)
			}
		}
	}
	return old
}

// reach finds a node by its source if it or its flow has been renamed.
func (old oldWiring) reach(key, source, terminal string) graph.Reach {
	if reach, found := old[graph.Terminal{Node: key, Name: terminal}]; found {
		return reach
	}
	return old[graph.Terminal{Node: source, Name: terminal}]
}

// checkWiring includes the flows that stay stopped, because the next restart may start them.
func (d *deployment) checkWiring() error {
	old := d.oldWiring()
	for _, p := range d.starting {
		d.checkWiringOf(p.flow, old, true)
		err := d.CheckMemory()
		if err != nil {
			return err
		}
	}
	for _, f := range d.stopped {
		d.checkWiringOf(f, old, f.def.Yes("AUTOSTART"))
		err := d.CheckMemory()
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *deployment) checkWiringOf(f *flow, old oldWiring, willRun bool) {
	name, reaches := f.graph.Name, f.graph.Reaches()
	loses := func(n graph.Node, terminal string) bool {
		before := old.reach(graph.Key(name, n.Name), d.scratch.sourceOfNode(n), terminal)
		return before == graph.Sender && reaches[graph.Terminal{Node: n.Name, Name: terminal}] < before
	}
	for _, n := range f.graph.Nodes {
		switch source := d.scratch.sourceOfNode(n); {
		case !n.IsInput() || reaches[graph.Terminal{Node: n.Name, Name: "OUT"}] == graph.Sender:
		case willRun && loses(n, "OUT") && !n.Yes("BROWSE") && !d.IsComplete(name):
			d.objectTo("flow %s: node %s: messages from %s would no longer reach a node that sends them; check that the script is complete",
				name, n.Name, source)
		default:
			d.Add(false, "flow %s: node %s: messages from %s reach no node that sends them", name, n.Name, source)
		}
	}
	for _, fan := range f.fanIns {
		for _, terminal := range comparedTerminals {
			if a := (aggregate{fan.name, fan.prefix}); loses(fan.node.Node, terminal) {
				d.Add(false, "flow %s: node %s: the %s terminal no longer reaches a node that sends, so the replies that go there "+
					"are not delivered; %v has %d open aggregations", name, fan.node.Name, terminal, a, d.live.countOpen(a))
			}
		}
	}
	d.checkRemovedOutputs(f)
	if spare := f.graph.SpareNodes(); len(spare) > 0 {
		d.Add(false, "flow %s: no wire leads to these nodes: %s", name, strings.Join(spare, ", "))
	}
}

// checkRemovedOutputs covers a script that was cut off after the first of several sending nodes.
func (d *deployment) checkRemovedOutputs(f *flow) {
	kept := map[string]bool{}
	for _, n := range f.graph.Nodes {
		if n.Sends() {
			kept[n.Name] = true
		}
	}
	var before []string
	for _, part := range d.live.parts(f.graph.Name, graph.ClassNode) {
		if n := graph.NodeOf(part); n.Sends() {
			before = append(before, n.Name)
		}
	}
	if len(kept) < len(before) { // otherwise they were renamed or replaced
		removed := slices.DeleteFunc(before, func(name string) bool { return kept[name] })
		d.Add(false, "flow %s: these sending nodes are removed: %s", f.graph.Name, strings.Join(removed, ", "))
	}
}

// checkAutostart warns of a stopped flow that would take the work of a running one after a restart.
func (d *deployment) checkAutostart() error {
	affected, runs, owners := map[string]bool{}, map[string]bool{}, map[string]*flow{}
	for _, state := range d.states {
		affected[state.Name] = true
	}
	for _, f := range d.after {
		runs[f.graph.Name] = true
		for _, n := range f.graph.Nodes {
			if source := d.scratch.sourceOfNode(n); source != "" && !n.Yes("BROWSE") && n.Type != "TIMER" {
				owners[source] = f
			}
		}
	}
	for _, def := range d.scratch.qm.Definitions("*", graph.ClassFlow) {
		if runs[def.Name] || !def.Yes("AUTOSTART") || len(owners) == 0 || d.live.storedStopOf(def.Name) != notStopped {
			continue
		}
		err := d.CheckMemory()
		if err != nil {
			return err
		}
		var named []*flow
		for _, part := range d.scratch.parts(def.Name, graph.ClassNode) {
			n := graph.NodeOf(part)
			source := d.scratch.sourceOfNode(n)
			owner := owners[source]
			if owner == nil || n.Yes("BROWSE") || slices.Contains(named, owner) || !affected[def.Name] && !affected[owner.graph.Name] {
				continue
			}
			named = append(named, owner)
			d.Add(false, "flows %s and %s both use %s, and %s AUTOSTART(YES), so the stopped flow can take over at the next restart; "+
				"use ALTER FLOW(%[1]s) AUTOSTART(NO)",
				def.Name, owner.graph.Name, source, either(owner.def.Yes("AUTOSTART"), "both have", "only "+def.Name+" has"))
		}
	}
	return nil
}
