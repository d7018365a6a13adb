package flowdraw

import "slices"

// Sizes in pixels.
const (
	margin      = 20
	titleHeight = 36
	nodeWidth   = 180
	nodeHeight  = 76
	lineHeight  = 15
	columnGap   = 120
	rowGap      = 20
	portGap     = 18
)

// maxLanes is the number of columns up to which a wire is routed around the nodes it passes.
const maxLanes = 32

// box is a node or, if node is nil, the lane in which a wire crosses a column.
type box struct {
	node      *Node
	column    int
	y, height int
	before    []*box // the boxes that lead here from the left
	out       []*route
}

func (b *box) x() int { return margin + b.column*(nodeWidth+columnGap) }

func (b *box) middle() int { return b.y + b.height/2 }

// route is the path of a wire: its lanes, then its target.
type route struct {
	Wire
	via []*box
}

func (r *route) target() *box { return r.via[len(r.via)-1] }

type layout struct {
	nodes         []*box
	width, height int
}

// arrange places each node to the right of those that feed it. Wires to undefined nodes are not drawn.
func arrange(f *Flow) layout {
	l, byName := layout{width: 2 * (nodeWidth + columnGap), height: margin + titleHeight}, map[string]*box{}
	for i := range f.Nodes {
		b := &box{node: &f.Nodes[i], height: nodeHeight}
		if b.node.Aggregations != nil {
			b.height += 3 * lineHeight
		}
		l.nodes, byName[b.node.Name] = append(l.nodes, b), b
	}
	for _, w := range f.Wires {
		if from, to := byName[w.From], byName[w.To]; from != nil && to != nil {
			from.out = append(from.out, &route{w, []*box{to}})
			from.height = max(from.height, (len(from.out)+1)*portGap)
		}
	}
	for _, column := range columns(topological(l.nodes)) {
		stack(column)
		for _, b := range column {
			l.width, l.height = max(l.width, b.x()+nodeWidth+margin), max(l.height, b.y+b.height+margin)
		}
	}
	for _, b := range l.nodes {
		slices.SortStableFunc(b.out, func(p, q *route) int { return p.via[0].middle() - q.via[0].middle() })
		if len(b.out) > 0 {
			l.width = max(l.width, b.x()+nodeWidth+columnGap+margin)
		}
	}
	return l
}

// topological orders nodes so that only the wires that close a cycle lead backwards.
func topological(nodes []*box) []*box {
	var order []*box
	seen := map[*box]bool{}
	var visit func(*box)
	visit = func(b *box) {
		if seen[b] {
			return
		}
		seen[b] = true
		for _, r := range slices.Backward(b.out) {
			visit(r.target())
		}
		order = append(order, b)
	}
	for _, inputsOnly := range []bool{true, false} {
		for _, b := range slices.Backward(nodes) {
			if !inputsOnly || slices.Contains([]string{"MQINPUT", "HTTPINPUT", "TIMER"}, b.node.Type) {
				visit(b)
			}
		}
	}
	slices.Reverse(order)
	return order
}

// columns assigns nodes to columns and adds the lanes of long wires.
func columns(order []*box) [][]*box {
	all, placed := make([][]*box, len(order)), map[*box]bool{}
	for _, b := range order {
		placed[b], all[b.column] = true, append(all[b.column], b)
		for _, r := range b.out {
			if to := r.target(); !placed[to] {
				to.column = max(to.column, b.column+1)
			}
		}
	}
	for _, b := range order {
		for _, r := range b.out {
			last, to := b, r.target()
			for c := b.column + 1; c < to.column && to.column-b.column <= maxLanes; c++ {
				last = &box{column: c, before: []*box{last}}
				all[c], r.via = append(all[c], last), slices.Insert(r.via, len(r.via)-1, last)
			}
			if to.column > b.column {
				to.before = append(to.before, last)
			}
		}
	}
	return all
}

// stack puts each box of a column level with those that lead to it, or as close below as there is space.
func stack(column []*box) {
	for _, b := range column {
		sum := 0
		for _, from := range b.before {
			sum += from.middle()
		}
		b.y = sum/max(1, len(b.before)) - b.height/2
	}
	slices.SortStableFunc(column, func(a, b *box) int { return a.middle() - b.middle() })
	free := margin + titleHeight
	for _, b := range column {
		b.y = max(b.y, free)
		free = b.y + b.height + rowGap
	}
}
