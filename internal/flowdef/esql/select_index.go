package esql

import (
	"slices"
	"strings"
)

// A SELECT that runs once for each row of another is a join. If its WHERE begins with an equality, and its rows are unchanged since
// they were parsed, an index skips the rows for which that equality is false. WHERE still decides on the others, in their order.

const (
	minIndexedRows   = 32
	scansBeforeIndex = 3
	rowIndexRowSize  = 128 // bytes of an index for each row
)

// equality is the first condition of a WHERE clause, if it compares a field of the last FROM item with something else.
type equality struct {
	key   *path // begins at that item
	probe expr  // does not depend on that item, and has no effects
	alone bool  // there is no further condition
}

// findEquality returns nil if an index cannot serve the SELECT.
func (x *selectExpr) findEquality() *equality {
	first, last := x.where, x.from[len(x.from)-1]
	for and, ok := first.(*logical); ok && !and.or; and, ok = first.(*logical) {
		first = and.l
	}
	eq, ok := first.(*binary)
	if !ok || eq.op != opEQ || last.of == nil || !last.of.many {
		return nil
	}
	for _, sides := range [][2]expr{{eq.l, eq.r}, {eq.r, eq.l}} {
		key, isPath := sides[0].(*path)
		if !isPath || !last.begins(key) || !key.isFixed() {
			continue
		}
		_, isLiteral := sides[1].(*literal)
		if probe, isPath := sides[1].(*path); isLiteral || isPath && !last.begins(probe) && probe.isFixed() {
			return &equality{key: key, probe: sides[1], alone: first == x.where}
		}
	}
	return nil
}

// begins reports whether a path begins at the item's correlation name.
func (f fromItem) begins(p *path) bool {
	return p.v != nil && !p.v.module && !p.v.shared && p.v.slot == f.slot
}

// isFixed reports whether the elements of a path consist of literals and NAMESPACE constants.
func (p *path) isFixed() bool {
	varies := func(x expr) bool {
		switch x := x.(type) {
		case nil, *literal:
			return false
		case *path:
			return x.v == nil || x.v.typ.kind != nsKind || !x.v.frozen
		}
		return true
	}
	return !p.many && !slices.ContainsFunc(p.elems, func(e pathElem) bool {
		return varies(e.typ) || varies(e.ns) || varies(e.nameOf) || varies(e.n)
	})
}

// rowIndex has the rows that one SELECT finds below an element, by the key of its equality.
type rowIndex struct {
	of    *equality
	steps []matcher // that led to the rows and their keys
	scans int       // before it was built

	parent *Node
	rows   []*Node // nil until it is built
	kind   Kind    // of the keys in byKey
	byKey  map[rowKey][]int
	others []int // the positions of the rows that no probe rules out
}

type rowKey struct {
	n int64
	s string
}

// rowKeyOf reports false for a value that an index cannot compare.
func rowKeyOf(v Value) (rowKey, bool) {
	if v.kind == Character {
		return rowKey{s: strings.TrimRight(v.s, " ")}, true
	}
	return rowKey{n: v.n}, v.kind == Integer
}

// rowsOf returns the rows of the last FROM item, and their index if they have one.
func (m *machine) rowsOf(from fromItem, eq *equality) ([]*Node, *rowIndex, error) {
	parent, w, err := m.listParent(from.of)
	if parent == nil || err != nil {
		return nil, nil, err
	}
	index := m.rowIndexOf(parent, w, eq)
	if index != nil && index.rows != nil {
		return index.rows, index, nil
	}
	rows := m.matching(parent, &w)
	if len(rows) < minIndexedRows || !parent.pristine {
		return rows, nil, nil
	}
	if index == nil {
		m.addRowIndex(parent, w, eq)
	} else if index.scans++; index.scans == scansBeforeIndex {
		index.build(m, rows, from.slot)
	}
	return rows, nil, nil
}

// stepsTo evaluates the elements that select the rows and their keys. It returns nil after an error, which WHERE then reports.
func (m *machine) stepsTo(rows matcher, key *path, steps []matcher) []matcher {
	steps = append(steps, rows)
	for i := range key.elems {
		w, err := m.matcher(&key.elems[i])
		if err != nil {
			return nil
		}
		steps = append(steps, w)
	}
	return steps
}

// rowIndexOf returns nil unless parent has an index that is valid for these rows.
func (m *machine) rowIndexOf(parent *Node, rows matcher, eq *equality) *rowIndex {
	if parent.indexes() == nil || !parent.pristine {
		return nil
	}
	steps := m.stepsTo(rows, eq.key, make([]matcher, 0, 4))
	for _, index := range parent.indexes().rowIndexes {
		if index.of == eq && steps != nil && slices.Equal(index.steps, steps) {
			return index
		}
	}
	return nil
}

// addRowIndex begins to count the scans of some rows.
func (m *machine) addRowIndex(parent *Node, rows matcher, eq *equality) {
	if e := parent.ensureIndexes(); len(e.rowIndexes) < maxCursors {
		e.rowIndexes = append(e.rowIndexes, &rowIndex{of: eq, steps: m.stepsTo(rows, eq.key, nil), parent: parent, scans: 1})
	}
}

// build leaves the index unbuilt if there is no memory for it.
func (x *rowIndex) build(m *machine, rows []*Node, slot int) {
	size := int64(len(rows)) * rowIndexRowSize
	if err := m.memory.charge(x.parent, size); err != nil {
		return
	}
	x.parent.indexes().rowWeight += size
	x.rows, x.byKey = rows, map[rowKey][]int{}
	for i, row := range rows {
		m.vars[m.base+slot] = variable{node: row, moved: true}
		v, err := x.of.key.eval(m)
		key, isKey := rowKeyOf(v)
		if isKey && x.kind == Null {
			x.kind = v.kind
		}
		switch {
		case err == nil && isKey && v.kind == x.kind:
			x.byKey[key] = append(x.byKey[key], i)
		case err != nil || !v.IsNull() || !x.of.alone: // after UNKNOWN, AND evaluates its other side
			x.others = append(x.others, i)
		}
	}
}

// next returns the first position from start on whose row may satisfy WHERE, or the number of rows. x may be nil.
// It looks at the probe and the rows each time, because a function in the SELECT can change them.
func (x *rowIndex) next(m *machine, start int) int {
	if x == nil || start >= len(x.rows) || !x.isValid() {
		return start
	}
	probe, err := x.of.probe.eval(m)
	key, isKey := rowKeyOf(probe)
	switch {
	case err == nil && probe.IsNull() && x.of.alone:
		return x.firstFrom(x.others, start)
	case err != nil || !isKey || probe.kind != x.kind:
		return start
	}
	return min(x.firstFrom(x.byKey[key], start), x.firstFrom(x.others, start))
}

// isValid reports whether the rows are unchanged. An assignment to their parent takes its indexes away.
func (x *rowIndex) isValid() bool {
	return x.parent.pristine && x.parent.indexes() != nil && slices.Contains(x.parent.indexes().rowIndexes, x)
}

func (x *rowIndex) firstFrom(positions []int, start int) int {
	if i, _ := slices.BinarySearch(positions, start); i < len(positions) {
		return positions[i]
	}
	return len(x.rows)
}
