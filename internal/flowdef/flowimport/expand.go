package flowimport

import (
	"slices"
	"strings"
)

// Some toolkit nodes become several nodes. The first takes the place of the original, so that the wires to it stay.

// maxExpansion bounds the wires that the rows of Route nodes can multiply.
const maxExpansion = 1_000_000

// expand returns the nodes with those that it adds. These come last, so that they take no name from a node of the user.
func (f *Flow) expand(nodes []*flatNode) []*flatNode {
	var added []*flatNode
	size := 0
	for _, n := range nodes {
		switch n.kind {
		case "Route":
			if size += (1 + len(n.rows)) * (1 + len(n.wires)); size > maxExpansion {
				f.Problems.errorf(n.Position, "node %q: the Route nodes of the flow have too many rows and wires", n.label)
				return nil
			}
			added = append(added, f.expandRoute(n)...)
		case "HTTPAsyncResponse":
			added = append(added, f.expandResponse(n)...)
		}
	}
	return append(nodes, added...)
}

// sibling returns a further node for the work of n.
func (n *flatNode) sibling(suffix, kind string, props properties) *flatNode {
	return &flatNode{fileNode: fileNode{Position: n.Position, label: n.label + "." + suffix, kind: kind, props: props}, scope: n.scope}
}

// takeWires removes the wires of a terminal, and returns them.
func (n *flatNode) takeWires(terminal string) (taken []flatWire) {
	n.wires = slices.DeleteFunc(n.wires, func(w flatWire) bool {
		matches := strings.EqualFold(strings.TrimPrefix(w.from, "OutTerminal."), terminal)
		if matches {
			taken = append(taken, w)
		}
		return matches
	})
	return taken
}

// connect adds wires from a terminal to the targets of other wires.
func (n *flatNode) connect(terminal string, wires ...flatWire) {
	for _, w := range wires {
		n.wires = append(n.wires, flatWire{terminal, w.to, w.target})
	}
}

func wireTo(target *flatNode) flatWire { return flatWire{to: "IN", target: target} }
