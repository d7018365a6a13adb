package esql

import "cmp"

// Comparisons that involve a ROW or a list.

type listComparison struct {
	Pos
	l, r listExpr
	not  bool
}

func isList(x expr) bool {
	l, ok := x.(listExpr)
	return ok && l.isList()
}

func isRow(x expr) bool {
	_, ok := x.(*rowExpr)
	return ok
}

func (p *parser) comparison(at Pos, op operator, l, r expr) expr {
	if !isRow(l) && !isRow(r) && !(isList(l) && isList(r)) {
		return &binary{at, op, p.one(l), p.one(r)}
	}
	left, leftOK := l.(listExpr)
	right, rightOK := r.(listExpr)
	if !leftOK || !rightOK || op != opEQ && op != opNE {
		p.cannotRun(at, "a ROW or LIST can only be compared with another one or with a field, using = or <>")
		return &binary{at, op, p.one(l), p.one(r)}
	}
	return &listComparison{at, left, right, op == opNE}
}

func (x *listComparison) eval(m *machine) (Value, error) {
	l, _, err := x.l.list(m)
	if err != nil {
		return Value{}, err
	}
	r, _, err := x.r.list(m)
	if err != nil || !x.l.isList() && len(l) == 0 || !x.r.isList() && len(r) == 0 {
		return Value{}, err
	}
	equal := len(l) == len(r)
	for i := 0; equal && err == nil && i < len(l); i++ {
		equal, err = m.sameTree(l[i], r[i], x.l.isList())
	}
	return Bool(equal != x.not), err
}

// sameTree compares the names, order and values below two elements, and optionally their own values.
func (m *machine) sameTree(left, right *Node, ownValues bool) (bool, error) {
	for a, b := left, right; a != nil; a, b = step(a, left), step(b, right) {
		if err := cmp.Or(m.memory.Expand(a), m.memory.Expand(b)); err != nil {
			return false, err
		}
		switch {
		case (a.first == nil) != (b.first == nil):
			return false, nil
		case a != left && (a.Name != b.Name || a.Namespace != b.Namespace || (a.next == nil) != (b.next == nil)):
			return false, nil
		case a == left && !ownValues, a.value.IsNull() && b.value.IsNull():
		case a.value.IsNull() || b.value.IsNull():
			return false, nil
		default:
			if order, err := compare(a.value, b.value, &m.zone); order != 0 || err != nil {
				return false, err
			}
		}
	}
	return true, nil
}

func (x *inList) eval(m *machine) (Value, error) {
	v, err := x.x.eval(m)
	if err != nil {
		return v, err
	}
	result := Bool(x.not)
	for _, e := range x.list {
		values, err := m.values(e)
		if err != nil {
			return Value{}, err
		}
		for _, o := range values {
			if v.IsNull() || o.IsNull() {
				result = Value{}
			} else if eq, err := m.relation(opEQ, v, o); err != nil || eq.IsTrue() {
				return Bool(!x.not), err
			}
		}
	}
	return result, nil
}

// values evaluates a scalar, or the items of a list. A row of one column stands for that column.
func (m *machine) values(x expr) ([]Value, error) {
	if !isList(x) {
		v, err := x.eval(m)
		return []Value{v}, err
	}
	nodes, owned, err := x.(listExpr).list(m)
	values := make([]Value, len(nodes))
	for i, n := range nodes {
		if owned && n.value.IsNull() && n.first != nil && n.first == n.last {
			n = n.first
		}
		values[i] = n.content()
	}
	return values, err
}
