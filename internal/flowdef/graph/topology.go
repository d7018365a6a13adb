package graph

import (
	"slices"
	"strings"
)

// topology indexes a graph for the checks that follow wires.
type topology struct {
	*Graph
	nodes    map[string]Node
	incoming map[string][]Wire
}

func (g *Graph) topology() *topology {
	t := &topology{Graph: g, nodes: map[string]Node{}, incoming: map[string][]Wire{}}
	for _, n := range g.Nodes {
		t.nodes[n.Name] = n
	}
	for _, w := range g.Wires {
		t.incoming[w.To] = append(t.incoming[w.To], w)
	}
	return t
}

// upstream returns the nodes of a type that reach an input terminal without passing a node that blocks.
func (t *topology) upstream(name, terminal, ntype string, blocks func(Node) bool) []Node {
	var out []Node
	seen := map[string]bool{}
	wires := slices.DeleteFunc(slices.Clone(t.incoming[name]), func(w Wire) bool { return w.ToTerm != terminal })
	for ; len(wires) > 0; wires = wires[1:] {
		n := t.nodes[wires[0].From]
		if seen[n.Name] || blocks != nil && blocks(n) {
			continue
		}
		seen[n.Name] = true
		if n.Type == ntype {
			out = append(out, n)
		}
		wires = append(wires, t.incoming[n.Name]...)
	}
	return out
}

// ControlInputs returns the names of the MQINPUT nodes that reach a CONTROL terminal.
func (g *Graph) ControlInputs() map[string]bool {
	t, names := g.topology(), map[string]bool{}
	for _, n := range g.Nodes {
		for _, input := range t.upstream(n.Name, "CONTROL", "MQINPUT", nil) {
			names[input.Name] = true
		}
	}
	return names
}

// ReplyInputs returns the names of the MQINPUT nodes that can reach the IN terminal of a node.
func (g *Graph) ReplyInputs(node string) map[string]bool {
	t, names := g.topology(), map[string]bool{}
	inputs := t.upstream(node, "IN", "MQINPUT", nil)
	if len(t.upstream(node, "IN", "LABEL", nil)) > 0 {
		inputs = g.Nodes
	}
	for _, n := range inputs {
		names[n.Name] = n.Type == "MQINPUT"
	}
	return names
}

// checkCycles allows a loop through an MQGET node, which ends when the queue is empty.
func (t *topology) checkCycles(found *Findings) {
	done, onPath := map[string]bool{}, map[string]bool{}
	var visit func(name string, path []string)
	visit = func(name string, path []string) {
		if done[name] || t.nodes[name].Type == "MQGET" {
			return
		}
		if onPath[name] {
			cycle := append(slices.Clone(path[slices.Index(path, name):]), name)
			slices.Reverse(cycle)
			found.Errorf(name, "the wires form a cycle: %s", strings.Join(cycle, " -> "))
			done[name] = true
			return
		}
		onPath[name], path = true, append(path, name)
		for _, w := range t.incoming[name] {
			visit(w.From, path)
		}
		done[name] = true
	}
	for _, n := range t.Nodes {
		visit(n.Name, nil)
	}
}

// recordsRequest reports whether a node adds a request to an aggregation.
func (n Node) recordsRequest() bool {
	return n.Type == "AGGRREQ" || n.Type == "HTTPREQ" && n.Get("FOLDER") != ""
}

func (t *topology) checkAggregation(found *Findings) {
	for _, n := range t.Nodes {
		if n.recordsRequest() && len(t.upstream(n.Name, "IN", "AGGRCTL", nil))+len(t.upstream(n.Name, "IN", "LABEL", nil)) == 0 {
			found.Warnf("AGGRREQ", n.Name, "no wires lead here from an AGGRCTL node, so FOLDER has no aggregation and every message will fail")
		}
		switch n.Type {
		case "AGGRREQ":
			if len(t.upstream(n.Name, "IN", "AGGRCTL", Node.sendsRequest)) > 0 {
				found.Warnf("AGGRREQ", n.Name, "a path reaches this node without passing an MQOUTPUT node, or an HTTPREQ node with REPLYQ")
			}
		case "AGGREPLY":
			t.checkFanIn(found, n)
		}
	}
}

func (t *topology) checkFanIn(found *Findings, n Node) {
	replies, controls := t.upstream(n.Name, "IN", "MQINPUT", nil), t.upstream(n.Name, "CONTROL", "MQINPUT", nil)
	controls = slices.DeleteFunc(controls, func(c Node) bool {
		return slices.ContainsFunc(replies, func(r Node) bool { return r.Name == c.Name })
	})
	for _, input := range slices.Concat(replies, controls) {
		if mode := input.Get("TRANMODE"); mode != n.Get("TRANMODE") {
			found.Warnf("TRANMODE", n.Name, "TRANMODE(%s) differs from TRANMODE(%s) of input node %s", n.Get("TRANMODE"), mode, input.Name)
		}
	}
	replies, controls = slices.DeleteFunc(replies, Node.Serial), slices.DeleteFunc(controls, Node.Serial)
	if t.Instances > 0 && len(replies) > 0 && len(controls) > 0 {
		found.Warnf("STARVE", n.Name, "input node %s can take every pool thread from %s; give it ORDMODE(QORDER) LOGORDER(YES)",
			controls[0].Name, replies[0].Name)
	}
}
