package esql

import "slices"

// SET field = ROW(…) has two steps, so that a column never reads what another has written, and one that fails changes nothing.

// storeRow assigns the columns below the field, whose other children stay.
func (m *machine) storeRow(target *path, row *rowExpr) error {
	columns, err := m.evaluateColumns(row.items)
	if err != nil {
		return err
	}
	to, err := m.ensure(target)
	if err != nil {
		return err
	}
	defer target.keepType(to, to.Type)
	return m.addColumns(to, columns)
}

// evaluatedList holds the elements that an expression has given.
type evaluatedList struct {
	listExpr
	nodes []*Node
	owned bool
}

func (x *evaluatedList) list(*machine) ([]*Node, bool, error) { return x.nodes, x.owned, nil }

// evaluatedField holds the one field that a path has found.
type evaluatedField struct{ evaluatedList }

// evaluateColumns returns the columns with results in the place of their expressions.
func (m *machine) evaluateColumns(items []selectItem) (_ []selectItem, err error) {
	columns := slices.Clone(items)
	for i := range columns {
		c := &columns[i]
		if call, ok := c.x.(*listCall); ok && call.name == "THE" && c.set != nil {
			c.x, err = m.evaluateList(call.of)
		} else {
			c.x, err = m.evaluateColumn(c.x)
		}
		if err == nil && c.set != nil {
			c.set = &setStmt{target: new(*c.set.target), x: c.x}
			c.set.target.elems, err = m.evaluateNames(c.set.target.elems)
		}
		if err != nil {
			return nil, err
		}
	}
	return columns, nil
}

func (m *machine) evaluateColumn(x expr) (expr, error) {
	switch x := x.(type) {
	case *evaluatedField, *evaluatedList:
		return x, nil
	case *rowExpr:
		inner, err := *x, error(nil)
		inner.items, err = m.evaluateColumns(x.items)
		return &inner, err
	case *path:
		if x.many {
			return m.evaluateList(x)
		}
		if !x.scalar() && (x.v == nil || x.v.typ.kind != nsKind) {
			return m.evaluateField(x)
		}
	case listExpr:
		return m.evaluateList(x)
	}
	return m.evaluateScalar(x)
}

func (m *machine) evaluateScalar(x expr) (expr, error) {
	if _, isLiteral := x.(*literal); isLiteral || x == nil {
		return x, nil
	}
	mark := m.memory.Mark()
	v, err := x.eval(m)
	if m.memory.Restore(mark); err != nil {
		return nil, err
	}
	return &literal{Pos: x.at(), v: v}, m.memory.Reserve(v.size())
}

func (m *machine) evaluateField(p *path) (expr, error) {
	n, err := m.findSource(p)
	if n == nil || err != nil {
		return &literal{Pos: p.Pos}, err
	}
	n, err = m.snapshot(n)
	return &evaluatedField{evaluatedList{listExpr: p, nodes: []*Node{n}}}, err
}

func (m *machine) evaluateList(x listExpr) (expr, error) {
	nodes, owned, err := x.list(m)
	for i := 0; i < len(nodes) && !owned && err == nil; i++ {
		nodes[i], err = m.snapshot(nodes[i])
	}
	return &evaluatedList{x, nodes, owned}, err
}

// evaluateNames evaluates the computed types, names and indexes of the path after AS.
func (m *machine) evaluateNames(elems []pathElem) (_ []pathElem, err error) {
	elems = slices.Clone(elems)
	for i := range elems {
		e := &elems[i]
		for _, x := range [...]*expr{&e.typ, &e.ns, &e.nameOf, &e.n} {
			if *x, err = m.evaluateScalar(*x); err != nil {
				return nil, err
			}
		}
		if _, err := m.matcher(e); err != nil {
			return nil, err
		}
	}
	return elems, nil
}

// snapshot returns a temporary copy of an element, in the same domain. An element of the input cannot change, and needs none.
func (m *machine) snapshot(n *Node) (*Node, error) {
	if n.root() == m.inv.InputRoot {
		return n, nil
	}
	if err := m.memory.Reserve(n.bareSize() + copier{}.cost(n)); err != nil {
		return nil, err
	}
	return NewPart(n.domainName()).Append(n.Clone()), nil
}
