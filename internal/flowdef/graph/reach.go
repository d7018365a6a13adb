package graph

import "slices"

// Reach says how far the wires can take a message. A higher value is further.
type Reach int

// The values of Reach.
const (
	Nowhere  Reach = iota
	SidePath       // a TRACE or THROW node, or a sending node that only errors, timeouts and the like get to
	Sender         // a node that puts, publishes or replies
)

// Terminal is an output terminal of a node.
type Terminal struct{ Node, Name string }

// Sends reports whether a node puts, publishes, replies or calls a web service.
func (n Node) Sends() bool {
	return n.isOutput() || n.Type == "PUBLISH" || n.Type == "HTTPREPLY" || n.Type == "HTTPREQ"
}

// Reaches returns the reach of every output terminal.
func (g *Graph) Reaches() map[Terminal]Reach {
	t, reaches := g.topology(), map[Terminal]Reach{}
	t.markUpstream(reaches, SidePath, func(n Node) bool { return n.Sends() || n.Type == "TRACE" || n.Type == "THROW" })
	t.markUpstream(reaches, Sender, Node.Sends)
	return reaches
}

// markUpstream gives a reach to the terminals that lead to some nodes. Any ROUTELBL or COMPUTE node may lead to any LABEL node.
func (t *topology) markUpstream(reaches map[Terminal]Reach, reach Reach, isEnd func(Node) bool) {
	var pending []Node
	addAll := func(matches func(Node) bool) {
		for _, n := range t.Nodes {
			if matches(n) {
				pending = append(pending, n)
			}
		}
	}
	addAll(isEnd)
	seen, seenLabel := map[string]bool{}, false
	for ; len(pending) > 0; pending = pending[1:] {
		n := pending[0]
		if seen[n.Name] {
			continue
		}
		seen[n.Name] = true
		if n.Type == "LABEL" && !seenLabel {
			seenLabel = true
			addAll(func(n Node) bool { return n.Type == "ROUTELBL" || n.Type == "COMPUTE" })
		}
		for _, w := range t.incoming[n.Name] {
			reaches[Terminal{w.From, w.FromTerm}] = reach
			if from := t.nodes[w.From]; reach == SidePath || !from.beginsSidePath(w.FromTerm) {
				pending = append(pending, from)
			}
		}
	}
}

func (n Node) beginsSidePath(terminal string) bool {
	return terminal == "FAILURE" || terminal == "CATCH" || terminal == "CONTROL" || terminal == "ERROR" ||
		n.Type == "AGGREPLY" && terminal != "OUT"
}

// SpareNodes returns the names of the nodes that need a wire, and to which none leads.
func (g *Graph) SpareNodes() (names []string) {
	t := g.topology()
	for _, n := range g.Nodes {
		if len(types[n.Type].Inputs) > 0 && len(t.incoming[n.Name]) == 0 {
			names = append(names, n.Name)
		}
	}
	return names
}

// Reachable returns the names of the nodes that a message can get to. An AGGREPLY node needs a wire, unless the flow has no input.
func (g *Graph) Reachable() map[string]bool {
	next, reached := map[string][]string{}, map[string]bool{}
	for _, w := range g.Wires {
		next[w.From] = append(next[w.From], w.To)
	}
	var pending []string
	hasInput := slices.ContainsFunc(g.Nodes, Node.IsInput)
	for _, n := range g.Nodes {
		if n.IsInput() || n.Type == "LABEL" || n.Type == "AGGREPLY" && !hasInput {
			pending = append(pending, n.Name)
		}
	}
	for ; len(pending) > 0; pending = pending[1:] {
		if name := pending[0]; !reached[name] {
			reached[name], pending = true, append(pending, next[name]...)
		}
	}
	return reached
}

// CutOffNodes returns the sorted names of the nodes that no message can get to, and that send or lead to a node that does.
// They show that a wire is missing.
func (g *Graph) CutOffNodes() (names []string) {
	sending, reachable := map[string]bool{}, g.Reachable()
	for terminal, reach := range g.Reaches() {
		sending[terminal.Node] = sending[terminal.Node] || reach == Sender
	}
	for _, n := range g.Nodes {
		if !reachable[n.Name] && (n.Sends() || sending[n.Name]) {
			names = append(names, n.Name)
		}
	}
	slices.Sort(names)
	return names
}

// HasDeadEnd reports whether an input reaches no sending node. A side path is enough, unless a spare node suggests a missing wire.
// An AGGREPLY node counts as an input, because it ends stored aggregations by itself.
func (g *Graph) HasDeadEnd() bool {
	reaches, needed := g.Reaches(), SidePath
	if len(g.SpareNodes()) > 0 {
		needed = Sender
	}
	return slices.ContainsFunc(g.Nodes, func(n Node) bool {
		reach := reaches[Terminal{n.Name, "OUT"}]
		if n.Type == "AGGREPLY" {
			return max(reach, reaches[Terminal{n.Name, "TIMEOUT"}]) < needed
		}
		return n.IsInput() && reach < needed
	})
}
