package flowimport

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
)

const (
	maxSubflowDepth = 32
	maxInlineSteps  = 10 * (graph.MaxNodes + graph.MaxWires) // bounds subflows that multiply at every level
)

// flatNode is one instance of a node after inlining. Its label starts with the labels of the subflow nodes around it.
type flatNode struct {
	fileNode
	scope *instance
	ends  map[string]*flatNode // of a subflow node: the inner nodes by ID
	wires []flatWire
	name  string // the FNODE name
}

type flatWire struct {
	from, to string // terminals
	target   *flatNode
}

// instance is one use of a flow file.
type instance struct {
	flow   *flowFile
	prefix string
	values properties
	parent *instance
}

// external returns the value of a user-defined property. The outermost flow that has one wins.
func (in *instance) external(name string) (value string, found bool) {
	for ; in != nil; in = in.parent {
		if v, ok := in.values[name]; ok {
			value, found = v, true
		}
	}
	return value, found
}

// inliner flattens a flow and its subflows.
type inliner struct {
	workspace *workspace
	top       *flowFile
	problems  *Problems
	nodes     []*flatNode
	active    []*flowFile
	steps     int
}

func (x *inliner) step() bool {
	if x.steps++; x.steps == maxInlineSteps {
		x.problems.errorf(x.top.start(), "with its subflows inlined, the flow exceeds the limit of %d nodes and %d wires", graph.MaxNodes, graph.MaxWires)
	}
	return x.steps < maxInlineSteps
}

// overrides returns the BAR overrides for every use of a flow file, or of one of its nodes.
func (x *inliner) overrides(flow *flowFile, node string) properties {
	owner := flow.qualifiedName + "#" + node
	return merged(flow.project.overridesOf(owner), x.top.project.overridesOf(owner))
}

// inline adds an instance of a flow file and returns its nodes by ID. given holds the properties that the caller sets.
func (x *inliner) inline(in *instance, given properties) map[string]*flatNode {
	x.active = append(x.active, in.flow)
	defer func() { x.active = x.active[:len(x.active)-1] }()
	*x.problems = append(*x.problems, in.flow.problems...)
	in.flow.inlined = true
	in.values = merged(in.flow.defaults, x.overrides(in.flow, ""), given)
	byID := map[string]*flatNode{}
	for _, saved := range in.flow.nodes {
		if !x.step() {
			return nil
		}
		if byID[saved.id] != nil {
			x.problems.errorf(saved.Position, "the node ID %q is used twice", saved.id)
		}
		byID[saved.id] = x.addNode(in, saved)
	}
	for _, wire := range in.flow.wires {
		if !x.step() {
			return nil
		}
		x.addWire(wire, byID)
	}
	return byID
}

func (x *inliner) addNode(in *instance, saved fileNode) *flatNode {
	promoted := properties{}
	for name, source := range in.flow.promoted[saved.id] {
		if value, ok := in.values[source]; ok {
			promoted[name] = value
		}
	}
	n := &flatNode{fileNode: saved, scope: in}
	n.label = in.prefix + saved.label
	n.props = merged(saved.props, x.overrides(in.flow, saved.label+"."), promoted, x.overrides(x.top, n.label+"."))
	if n.isSubflow() {
		x.inlineSubflow(n)
	} else if n.kind != subflowEnd {
		x.nodes = append(x.nodes, n)
	}
	return n
}

func (x *inliner) inlineSubflow(n *flatNode) {
	f := n.scope.flow.project.findFile(n.kind)
	if f == nil {
		f = x.top.project.findFile(n.kind)
	}
	switch {
	case f == nil:
		x.problems.errorf(n.Position, "node %q: subflow %s is not in this project or one that it refers to", n.label, n.kind)
	case slices.Contains(x.active, x.workspace.parseFlow(f)):
		x.problems.errorf(n.Position, "node %q: subflow %s contains itself", n.label, n.kind)
	case len(x.active) > maxSubflowDepth:
		x.problems.errorf(n.Position, "subflows are nested deeper than the limit of %d", maxSubflowDepth)
	default:
		n.ends = x.inline(&instance{flow: x.workspace.parseFlow(f), prefix: n.label + ".", parent: n.scope}, n.props)
	}
}

func (x *inliner) addWire(wire *element, byID map[string]*flatNode) {
	end := func(side string) (*flatNode, string) {
		n, terminal := byID[wire.attrs[side+"Node"]], wire.attrs[side+"TerminalName"]
		switch {
		case n == nil:
			x.problems.errorf(wire.Position, "the wire's %s node %q does not exist", side, wire.attrs[side+"Node"])
		case n.isSubflow():
			if len(n.ends) > 0 && n.ends[terminal] == nil {
				x.problems.errorf(wire.Position, "subflow %s has no terminal %s", n.kind, terminal)
			}
			n = n.ends[terminal]
		}
		return n, terminalName(terminal)
	}
	source, from := end("source")
	target, to := end("target")
	if source != nil && target != nil {
		source.wires = append(source.wires, flatWire{from, to, target})
	}
}

func terminalName(saved string) string {
	name := strings.ToUpper(saved[strings.LastIndex(saved, ".")+1:])
	if name == "NOMESSAGE" {
		return "NOMSG"
	}
	return name
}

// wires connects the named nodes directly, bypassing the Input and Output nodes of subflows.
func (x *inliner) wires() []graph.Wire {
	var wires []graph.Wire
	var follow func(from, terminal string, w flatWire)
	follow = func(from, terminal string, w flatWire) {
		if w.target.kind != subflowEnd {
			wires = append(wires, graph.Wire{From: from, FromTerm: terminal, To: w.target.name, ToTerm: w.to})
			return
		}
		for i := 0; i < len(w.target.wires) && x.step(); i++ {
			follow(from, terminal, w.target.wires[i])
		}
	}
	for _, n := range x.nodes {
		for _, w := range n.wires {
			follow(n.name, w.from, w)
		}
	}
	return wires
}
