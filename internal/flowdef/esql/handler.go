package esql

import (
	"errors"
	"slices"
)

// DECLARE HANDLER, RESIGNAL and the SQL state functions.

type handler struct {
	exit   bool
	states []expr // conditions on SQLSTATE
	body   stmt
}

// guardedStmt is a list of statements with the handlers declared among them.
type guardedStmt struct {
	stmtPos
	handlers []handler
	body     []stmt
}

func (p *parser) handler() handler {
	p.advance()
	h := handler{exit: p.accept("EXIT")}
	if !h.exit && !p.accept("CONTINUE") {
		p.expected("CONTINUE", "EXIT")
	}
	p.need("HANDLER", "FOR")
	for more := true; more; more = p.acceptPunct(",") {
		h.states = append(h.states, p.stateCondition())
	}
	h.body = p.statement()
	return h
}

func (p *parser) stateCondition() expr {
	state := &sqlState{p.t.pos, "SQLSTATE"}
	p.need("SQLSTATE")
	if !p.accept("LIKE") {
		p.accept("VALUE")
		return &binary{state.Pos, opEQ, state, p.one(p.primary())}
	}
	l := &like{Pos: state.Pos, x: state, pattern: p.one(p.primary())}
	if p.accept("ESCAPE") {
		l.escape = p.one(p.primary())
	}
	return l
}

func (s *guardedStmt) exec(m *machine) (flow, error) {
	for _, statement := range s.body {
		m.guards++
		f, err := m.execOne(statement)
		m.guards--
		exit := false
		if _, ok := errors.AsType[*Exception](err); ok {
			f, exit, err = s.handle(m, err)
		}
		if exit || err != nil || f.kind != flowNext {
			return f, err
		}
	}
	return flow{}, nil
}

// handle runs the first handler that matches the exception. Without one it returns the exception.
func (s *guardedStmt) handle(m *machine, exception error) (f flow, exit bool, err error) {
	defer func(outer error) { m.caught = outer }(m.caught)
	m.caught, m.ret, m.returned = exception, Value{}, false
	for _, h := range s.handlers {
		for _, state := range h.states {
			matches, err := m.condition(state)
			if err != nil {
				return f, false, err
			}
			if matches {
				f, err = m.execOne(h.body)
				return f, h.exit, err
			}
		}
	}
	return f, false, exception
}

type resignalStmt struct{ stmtPos }

func (p *parser) resignal() stmt {
	s := &resignalStmt{p.start()}
	p.advance()
	p.finish(&s.stmtPos)
	return s
}

func (*resignalStmt) exec(m *machine) (flow, error) {
	return flow{}, orFail(m.caught, "RESIGNAL is only valid while a handler runs")
}

// sqlState is SQLCODE, SQLSTATE, SQLNATIVEERROR or SQLERRORTEXT.
type sqlState struct {
	Pos
	name string
}

// stateNames are in the order in which THROW USER EXCEPTION VALUES sets them.
var stateNames = []string{"SQLCODE", "SQLSTATE", "SQLNATIVEERROR", "SQLERRORTEXT"}

func (x *sqlState) eval(m *machine) (Value, error) {
	values := [4]Value{Int(0), char("00000"), Int(0), char("")}
	if e, ok := errors.AsType[*Exception](m.caught); ok {
		values = e.stateValues()
	}
	return values[slices.Index(stateNames, x.name)], nil
}

func (e *Exception) stateValues() [4]Value {
	values := [4]Value{Int(-1), char("S99999"), Int(int64(e.Number)), Char(e.Error())}
	switch {
	case e.Type == "UserException":
		values[1] = char("U99999")
		for i, in := range e.Inserts {
			if i == len(values) || in.Kind != values[i].kind {
				break
			}
			if values[i] = char(in.Text); in.Kind == Integer {
				values[i], _ = parseNumber(in.Text)
			}
		}
	case e.Number == NumCast:
		values[1] = char("S22018")
	case e.Text == errDivide.Text:
		values[1] = char("S22012")
	}
	return values
}
