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
	inner *instance // of a subflow node, unless its file is missing
	wires []flatWire
	name  string // the FNODE name

	isAsync       bool // an HTTPAsyncRequest or HTTPAsyncResponse node
	copiesHeaders bool // a request node that would forward the headers of a web request
}

type flatWire struct {
	from, to string // terminals, as the toolkit has saved them
	target   *flatNode
}

// instance is one use of a flow file.
type instance struct {
	flow   *flowFile
	prefix string
	values properties
	parent *instance
	nodes  map[*element]*flatNode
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
	subflows  []*flatNode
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

// inline adds an instance of a flow file. given holds the properties that the caller sets. It reports false if the flow is too large.
func (x *inliner) inline(in *instance, given properties) bool {
	x.active = append(x.active, in.flow)
	defer func() { x.active = x.active[:len(x.active)-1] }()
	*x.problems = append(*x.problems, in.flow.problems...)
	in.flow.inlined = true
	in.values, in.nodes = merged(in.flow.defaults, x.overrides(in.flow, ""), given), map[*element]*flatNode{}
	for _, saved := range in.flow.nodes {
		if !x.step() {
			return false
		}
		if saved.id != "" && in.flow.references.byID[saved.id] != saved.element {
			x.problems.errorf(saved.Position, "the node ID %q is used twice", saved.id)
		}
		in.nodes[saved.element] = x.addNode(in, saved)
	}
	for _, wire := range in.flow.wires {
		if !x.step() {
			return false
		}
		x.addWire(wire, in)
	}
	return true
}

// node returns the node that a reference leads to, or nil.
func (in *instance) node(reference string) *flatNode {
	return in.nodes[in.flow.references.find(reference, "nodes")]
}

func (x *inliner) addNode(in *instance, saved fileNode) *flatNode {
	n := &flatNode{fileNode: saved, scope: in}
	n.label = in.prefix + saved.label
	own, outer := x.overrides(in.flow, saved.label+"."), x.overrides(x.top, n.label+".")
	var subflow *flowFile
	if n.isSubflow() {
		if subflow = x.findSubflow(n); subflow == nil {
			return n
		}
	}
	n.props = merged(saved.props, own, x.promotedValues(n, subflow), outer)
	if subflow != nil {
		n.inner, x.subflows = &instance{flow: subflow, prefix: n.label + ".", parent: in}, append(x.subflows, n)
		x.inline(n.inner, n.props)
	} else if n.kind != subflowEnd {
		x.nodes = append(x.nodes, n)
	}
	return n
}

// promotedValues returns the properties that a node takes from its flow.
func (x *inliner) promotedValues(n *flatNode, subflow *flowFile) properties {
	values := properties{}
	if subflow != nil && subflow.problems.Errors() > 0 {
		return values // its properties may not have been read
	}
	for _, p := range n.scope.flow.promoted[n.element] {
		name, err := p.property(subflow)
		if err != nil {
			x.problems.blockf(p.Position, unresolved, "node %q: %v", n.label, err)
		} else if value, ok := n.scope.values[p.source]; ok {
			values[name] = value
		}
	}
	return values
}

// findSubflow returns the file of a subflow node, or reports why it cannot be inlined.
func (x *inliner) findSubflow(n *flatNode) *flowFile {
	found := n.scope.flow.findFiles(n.kind, x.top.project)
	switch {
	case len(found) == 0:
		x.problems.blockf(n.Position, missingSubflow, "node %q: subflow %s is not in this project or one that it refers to", n.label, n.kind)
	case len(found) > 1:
		x.problems.blockf(n.Position, unresolved, "node %q: subflow %s may be %s or %s", n.label, n.kind, found[0].name, found[1].name)
	case slices.Contains(x.active, x.workspace.parseFlow(found[0])):
		x.problems.errorf(n.Position, "node %q: subflow %s contains itself", n.label, n.kind)
	case len(x.active) > maxSubflowDepth:
		x.problems.errorf(n.Position, "subflows are nested deeper than the limit of %d", maxSubflowDepth)
	default:
		return x.workspace.parseFlow(found[0])
	}
	return nil
}

func (x *inliner) addWire(wire *element, in *instance) {
	end := func(side string) (*flatNode, string) {
		n, terminal := in.node(wire.attrs[side+"Node"]), wire.attrs[side+"TerminalName"]
		switch {
		case n == nil:
			x.problems.blockf(wire.Position, unresolved, "the wire's %s node %q does not exist", side, wire.attrs[side+"Node"])
		case n.isSubflow():
			n = x.terminalOf(n, terminal, wire.Position)
		}
		return n, terminal
	}
	source, from := end("source")
	target, to := end("target")
	if source != nil && target != nil {
		source.wires = append(source.wires, flatWire{from, to, target})
	}
}

// terminalOf returns the Input or Output node inside a subflow node. If there is none, the flow has an error.
func (x *inliner) terminalOf(n *flatNode, terminal string, at Position) *flatNode {
	if n.inner == nil {
		return nil
	}
	end := n.inner.node(terminal)
	if end != nil && end.kind == subflowEnd {
		return end
	}
	if n.inner.flow.problems.Errors() == 0 && x.steps < maxInlineSteps {
		x.problems.blockf(at, unresolved, "subflow %s has no terminal %s", n.kind, terminal)
	}
	return nil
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
			wires = append(wires, graph.Wire{From: from, FromTerm: terminal, To: w.target.name, ToTerm: terminalName(w.to)})
			return
		}
		for i := 0; i < len(w.target.wires) && x.step(); i++ {
			follow(from, terminal, w.target.wires[i])
		}
	}
	for _, n := range x.nodes {
		for _, w := range n.wires {
			follow(n.name, terminalName(w.from), w)
		}
	}
	return wires
}
