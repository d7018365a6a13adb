package esql

// Expressions that reduce a list to one value: COUNT, SUM, MAX and MIN in a SELECT, and FOR ALL, ANY and SOME.

type columnFunction struct {
	Pos
	name string
	rows *selectExpr
	of   expr
}

func (p *parser) columnFunction(name string, rows *selectExpr) expr {
	c := &columnFunction{Pos: rows.Pos, name: name, rows: rows, of: &literal{rows.Pos, Int(1)}}
	p.advance()
	p.needPunct("(")
	if name != "COUNT" || !p.acceptPunct("*") {
		c.of = p.expr()
	}
	p.needPunct(")")
	return c
}

func (x *columnFunction) eval(m *machine) (Value, error) {
	var result Value
	if x.name == "COUNT" {
		result = Int(0)
	}
	_, err := x.rows.join(m, 0, func() (done bool, err error) {
		defer m.memory.Restore(m.memory.Mark())
		result, err = x.accumulate(m, result)
		return false, err
	})
	return result, err
}

// accumulate combines the current row with the result so far. NULL values are ignored.
func (x *columnFunction) accumulate(m *machine, result Value) (Value, error) {
	if x.name == "COUNT" {
		null, err := m.isNull(x.of)
		if !null {
			result.n++
		}
		return result, err
	}
	v, err := x.of.eval(m)
	if err == nil && x.name == "SUM" && v.kind == Character { // XML values have no type
		v, err = castToNumber(v, typeOf(Decimal))
	}
	switch {
	case err != nil || v.IsNull():
		return result, err
	case result.IsNull():
		return v, nil
	case x.name == "SUM":
		return arith(opAdd, result, v)
	}
	c, err := compare(v, result, &m.zone)
	if x.name == "MAX" && c == 1 || x.name == "MIN" && c == -1 {
		result = v
	}
	return result, err
}

type quantified struct {
	Pos
	any  bool
	rows *selectExpr
	test expr
}

func (p *parser) quantified() expr {
	q := &quantified{Pos: p.t.pos}
	p.advance()
	if q.any = p.accept("ANY") || p.accept("SOME"); !q.any {
		p.accept("ALL")
	}
	keep, scope := len(p.vars), p.scope
	p.scope = keep
	q.rows = &selectExpr{Pos: q.Pos, from: p.fromItems()}
	p.needPunct("(")
	q.test = p.expr()
	p.needPunct(")")
	p.vars, p.scope = p.vars[:keep], scope
	return q
}

// eval combines the tests as OR (ANY) or AND (ALL) would.
func (x *quantified) eval(m *machine) (Value, error) {
	result := Bool(!x.any)
	decided, err := x.rows.join(m, 0, func() (bool, error) {
		defer m.memory.Restore(m.memory.Mark())
		v, err := x.test.eval(m)
		if err != nil {
			return false, err
		}
		yes, known, err := truth(v)
		if !known {
			result = Value{}
		}
		return known && yes == x.any, err
	})
	if decided {
		result = Bool(x.any)
	}
	return result, err
}
