package esql

// SELECT, ROW and LIST: expressions that give elements.

func (x *selectExpr) isList() bool { return !x.one }

func (x *selectExpr) eval(m *machine) (Value, error) {
	nodes, _, err := x.list(m)
	if err != nil || len(nodes) == 0 {
		return Value{}, err
	}
	return nodes[0].content(), nil
}

// list joins the FROM items; what is made belongs to no tree.
func (x *selectExpr) list(m *machine) ([]*Node, bool, error) {
	var out []*Node
	_, err := x.join(m, 0, func() (bool, error) {
		n, err := x.row(m)
		if n != nil {
			out = append(out, n)
		}
		return x.one, err
	})
	if err != nil {
		return nil, false, err
	}
	return out, true, nil
}

// join calls visit for each combination of the FROM items that satisfies WHERE, until visit is done.
func (x *selectExpr) join(m *machine, i int, visit func() (done bool, err error)) (bool, error) {
	if i == len(x.from) {
		if x.where != nil {
			if yes, err := m.condition(x.where); !yes || err != nil {
				return false, err
			}
		}
		return visit()
	}
	nodes, index, err := x.rowsAt(m, i)
	if err != nil {
		return false, err
	}
	for at := index.next(m, 0); at < len(nodes); at = index.next(m, at+1) {
		if err := m.turn(x.Pos); err != nil {
			return false, err
		}
		m.vars[m.base+x.from[i].slot] = variable{node: nodes[at], moved: true}
		if done, err := x.join(m, i+1, visit); done || err != nil {
			return done, err
		}
	}
	return false, nil
}

// rowsAt returns the rows of a FROM item, and their index or nil. A Spy must see each path that finds nothing, so it gets no index.
func (x *selectExpr) rowsAt(m *machine, i int) ([]*Node, *rowIndex, error) {
	if x.equality != nil && i == len(x.from)-1 && m.inv.Spy == nil {
		return m.rowsOf(x.from[i], x.equality)
	}
	nodes, err := m.all(x.from[i].of)
	return nodes, nil, err
}

// row makes one element of the result.
func (x *selectExpr) row(m *machine) (*Node, error) {
	row := &Node{Type: TypeName}
	if err := m.memory.Reserve(row.Size()); err != nil {
		return nil, err
	}
	if x.star {
		for _, f := range x.from {
			if err := m.copyChildrenOf(row, m.vars[m.base+f.slot].node); err != nil {
				return nil, err
			}
		}
		return row, nil
	}
	if x.item {
		return row, m.fillItem(row, x.items[0].x)
	}
	return row, m.addColumns(row, x.items)
}

func (m *machine) copyChildrenOf(row, src *Node) error {
	if err := m.memory.Expand(src); err != nil {
		return err
	}
	if err := m.memory.Reserve(src.treeSize()); err != nil {
		return err
	}
	for c := src.first; c != nil; c = c.next {
		row.Append(c.Clone())
	}
	return nil
}

// fillItem makes n hold the value of an expression; a field is copied as a whole.
func (m *machine) fillItem(n *Node, x expr) error {
	if p, ok := x.(*path); ok && !p.scalar() && (p.v == nil || p.v.typ.kind != nsKind) {
		src, err := m.find(p)
		if src == nil || err != nil {
			n.Type = TypeNameValue // NULL, not an empty structure
			return err
		}
		return m.copyInto(n, src, false)
	}
	if l, ok := x.(listExpr); ok {
		if _, isPath := l.(*path); !isPath {
			nodes, owned, err := l.list(m)
			if err != nil || len(nodes) == 0 {
				return err
			}
			return m.copyInto(n, nodes[0], owned)
		}
	}
	mark := m.memory.Mark()
	v, err := x.eval(m)
	if m.memory.Restore(mark); err != nil {
		return err
	}
	n.Type = TypeNameValue
	return m.setValue(n, v)
}

// addColumns assigns columns below row. A column replaces the first field of its name that row had before.
func (m *machine) addColumns(row *Node, items []selectItem) error {
	if err := m.memory.Expand(row); err != nil {
		return err
	}
	var existing map[string]*Node
	if row.first != nil {
		existing = m.childrenNamed(row, items)
	} else if row.Type == TypeNameValue && (row.value.IsNull() || row.domainName() == "JSON") { // JSON cannot hold both
		m.memory.empty(row)
		row.setType(TypeName)
	}
	for _, it := range items {
		var err error
		if it.set != nil {
			m.slot(it.set.target.v).node = row
			_, err = it.set.exec(m)
		} else {
			err = m.addColumn(row, it, existing)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// childrenNamed finds the first child for each of the names that columns have.
func (m *machine) childrenNamed(row *Node, items []selectItem) map[string]*Node {
	found := map[string]*Node{}
	for _, it := range items {
		if it.name != "" && row.Type != JSONArray {
			found[it.name], _ = m.nth(row, &matcher{nameTest: nameTest{name: it.name}}, 1)
		}
	}
	return found
}

func (m *machine) addColumn(row *Node, it selectItem, existing map[string]*Node) error {
	c := &Node{Type: TypeName, Name: it.name}
	if p, ok := it.x.(*path); ok && it.name == "" { // * or a computed name
		if src, err := m.find(p); err == nil && src != nil {
			c.Namespace, c.Name = src.Namespace, src.Name
		}
	}
	if field, ok := it.x.(*evaluatedField); ok && it.name == "" {
		c.Namespace, c.Name = field.nodes[0].Namespace, field.nodes[0].Name
	}
	old := existing[it.name]
	delete(existing, it.name)
	if inner, ok := it.x.(*rowExpr); ok && old != nil {
		return m.addColumns(old, inner.items)
	}
	if row == m.inv.OutputRoot {
		c.SetDomain(c.Name)
	}
	if err := m.prepare(c, row, func() error { return m.fillItem(c, it.x) }); err != nil {
		return err
	}
	if row.Append(c); old == nil {
		return nil
	}
	return m.copyInto(old, c, true)
}

func (x *rowExpr) isList() bool { return false }

func (x *rowExpr) eval(*machine) (Value, error) {
	return Value{}, fail(0, "a ROW is not a scalar value: assign it to a field")
}

func (x *rowExpr) list(m *machine) ([]*Node, bool, error) {
	row := &Node{Type: TypeName}
	if err := m.memory.Reserve(row.Size()); err != nil {
		return nil, false, err
	}
	return []*Node{row}, true, m.addColumns(row, x.items)
}

func (x *listCons) isList() bool { return true }

func (x *listCons) eval(*machine) (Value, error) {
	return Value{}, fail(0, "a LIST is not a scalar value: assign it to a field with []")
}

func (x *listCons) list(m *machine) ([]*Node, bool, error) {
	out := make([]*Node, 0, len(x.items))
	for _, it := range x.items {
		n := &Node{Type: TypeName}
		if err := m.memory.Reserve(n.Size()); err != nil {
			return nil, false, err
		}
		if err := m.fillItem(n, it); err != nil {
			return nil, false, err
		}
		out = append(out, n)
	}
	return out, true, nil
}
