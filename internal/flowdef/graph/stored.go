package graph

import (
	"cmp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// The object classes of flows. A node or wire is stored under a Key that starts with the name of its flow.
const (
	ClassFlow   objdef.Class = "FLOW"
	ClassNode   objdef.Class = "FNODE"
	ClassWire   objdef.Class = "FWIRE"
	ClassESQL   objdef.Class = "ESQL"
	ClassPolicy objdef.Class = "AGGRPOL"
)

// Key joins the parts of a stored name. Key(flow, "*") matches every node or wire of a flow.
func Key(parts ...string) string { return strings.Join(parts, objdef.KeySep) }

// NodeOf converts an FNODE definition. Attrs has every attribute of the node's type.
func NodeOf(d *objdef.Def) Node {
	_, name, _ := strings.Cut(d.Name, objdef.KeySep)
	n := Node{Name: name, Type: d.Get("NTYPE"), Attrs: map[string]string{}}
	for _, key := range types[n.Type].Attrs {
		n.Attrs[key] = d.Get(key)
	}
	return n
}

// WireOf converts an FWIRE definition.
func WireOf(d *objdef.Def) Wire {
	return Wire{d.Get("FROM"), d.Get("FTERM"), d.Get("TO"), d.Get("TTERM")}
}

// SortWires puts the FWIRE definitions of one flow in execution order, and returns them.
func SortWires(wires []*objdef.Def) []*objdef.Def {
	slices.SortFunc(wires, func(a, b *objdef.Def) int {
		return cmp.Or(cmp.Compare(a.Int("SEQ"), b.Int("SEQ")), cmp.Compare(a.Int("DEFORDER"), b.Int("DEFORDER")))
	})
	return wires
}
