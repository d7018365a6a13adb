package esql

import "strings"

// Execution of statements.

func (s *block) exec(m *machine) (flow, error) {
	f, err := m.exec(s.body)
	if (f.kind == flowLeave || f.kind == flowIterate) && s.label != 0 && f.label == s.label {
		return flow{}, err
	}
	return f, err
}

func (s *declareStmt) exec(m *machine) (flow, error) {
	var v Value
	if s.init != nil && s.vars[0].typ.kind != rowKind {
		var err error
		mark := m.memory.Mark()
		if v, err = s.init.eval(m); err != nil {
			return flow{}, err
		}
		m.memory.Restore(mark)
	}
	for _, ref := range s.vars {
		switch ref.typ.kind {
		case refKind:
			n, err := m.find(s.ref)
			if err != nil {
				return flow{}, err
			}
			moved := n != nil
			if n == nil { // points to where the path begins, LASTMOVE says FALSE
				if n, err = m.unresolved(s.ref); err != nil {
					return flow{}, err
				}
			}
			*m.slot(ref) = variable{node: n, moved: moved}
		case rowKind:
			if err := m.declareRow(ref, s.init); err != nil {
				return flow{}, err
			}
		default:
			initial := v
			if text, ok := m.inv.External[ref.name]; ok && s.external {
				initial = Char(text)
			}
			if err := m.assign(ref, initial); err != nil {
				return flow{}, err
			}
		}
	}
	return flow{}, nil
}

func (m *machine) declareRow(ref *variableRef, init expr) (err error) {
	previous, row := m.slot(ref).node, &Node{Type: TypeName, Name: ref.name}
	*m.slot(ref) = variable{node: row, row: true}
	if ref.shared {
		m.inv.Shared.Memory.Release(previous)
		_, err = m.inv.Shared.Memory.Track(row)
	} else {
		m.disown(previous)
		err = m.adopt(row)
	}
	if err != nil || init == nil {
		return err
	}
	return m.fillItem(row, init)
}

func (s *ifStmt) exec(m *machine) (flow, error) {
	yes, err := m.condition(s.cond)
	switch {
	case err != nil:
		return flow{}, err
	case yes:
		return m.exec(s.then)
	}
	return m.exec(s.els)
}

func (s *caseStmt) exec(m *machine) (flow, error) {
	var subject Value
	if s.subject != nil {
		var err error
		if subject, err = s.subject.eval(m); err != nil {
			return flow{}, err
		}
	}
	for _, w := range s.when {
		hit, err := m.when(s.subject != nil, subject, w.x)
		if err != nil {
			return flow{}, err
		}
		if hit {
			return m.exec(w.body)
		}
	}
	return m.exec(s.other)
}

func (s *loopStmt) exec(m *machine) (flow, error) {
	for {
		if err := m.turn(s.Pos); err != nil {
			return flow{}, err
		}
		if s.while != nil {
			if yes, err := m.condition(s.while); !yes || err != nil {
				return flow{}, err
			}
		}
		f, err := m.exec(s.body)
		if err != nil {
			return f, err
		}
		if done, out := loopFlow(f, s.label); done {
			return out, nil
		}
		if s.until != nil {
			if yes, err := m.condition(s.until); yes || err != nil {
				return flow{}, err
			}
		}
	}
}

// loopFlow says whether a loop ends after its body, and what it hands on then.
func loopFlow(f flow, label int) (done bool, out flow) {
	switch {
	case f.kind == flowNext, f.kind == flowIterate && f.label == label:
		return false, flow{}
	case f.kind == flowLeave && f.label == label:
		return true, flow{}
	}
	return true, f
}

func (s *forStmt) exec(m *machine) (flow, error) {
	nodes, err := m.all(s.of)
	if err != nil {
		return flow{}, err
	}
	for _, n := range nodes {
		if err := m.turn(s.Pos); err != nil {
			return flow{}, err
		}
		if n.disconnected || n.parent == nil && len(s.of.elems) > 0 {
			continue // the loop itself has deleted it
		}
		*m.slot(s.v) = variable{node: n, moved: true}
		f, err := m.exec(s.body)
		if err != nil || f.kind != flowNext {
			return f, err
		}
	}
	return flow{}, nil
}

func (s *callStmt) exec(m *machine) (flow, error) {
	v, err := m.call(s.call)
	if err == nil && s.into != nil {
		err = m.store(s.into, v)
	}
	return flow{}, err
}

func (s *returnStmt) exec(m *machine) (flow, error) {
	m.returned = true
	if s.x == nil {
		m.ret = Value{}
		return flow{kind: flowReturn}, nil
	}
	var err error
	m.ret, err = s.x.eval(m)
	m.returned = true
	if v := m.ret; err == nil && m.depth == 0 && v.kind != Boolean && !v.IsNull() {
		number := 0
		if m.mod.Kind == Filter {
			number = NumFilterReturn
		}
		err = fail(number, "Main of module %s returns %s, a BOOLEAN is expected", m.mod.Name, v.withType())
	}
	return flow{kind: flowReturn}, err
}

func (s *jumpStmt) exec(*machine) (flow, error) {
	if s.iterate {
		return flow{kind: flowIterate, label: s.label}, nil
	}
	return flow{kind: flowLeave, label: s.label}, nil
}

// terminals of PROPAGATE, by name and by number.
var terminals = map[string]string{"FAILURE": "FAILURE", "OUT": "OUT", "OUT1": "OUT1", "OUT2": "OUT2", "OUT3": "OUT3", "OUT4": "OUT4", "NOWHERE": ""}
var terminalNumbers = map[int64]string{-1: "FAILURE", 0: "OUT", 1: "OUT1", 2: "OUT2", 3: "OUT3", 4: "OUT4", -2: ""}

func (s *propagateStmt) exec(m *machine) (flow, error) {
	to, err := s.terminalName(m)
	if err != nil {
		return flow{}, err
	}
	p := Propagation{Terminal: to, Message: m.inv.OutputRoot, LocalEnvironment: m.inv.OutputLocalEnvironment,
		ExceptionList: m.inv.OutputExceptionList, Finalize: !s.noFinalize}
	for _, t := range [3]struct {
		of *path
		to **Node
	}{{s.msg, &p.Message}, {s.env, &p.LocalEnvironment}, {s.exc, &p.ExceptionList}} {
		if t.of == nil {
			continue
		}
		n, err := m.find(t.of)
		if err != nil || n == nil {
			return flow{}, orFail(err, "PROPAGATE: %s does not exist", t.of.name)
		}
		if m.locked && !m.isRoot(n.root()) { // it may be part of a shared ROW
			n = n.Clone()
		}
		*t.to = n
	}
	if s.label != nil {
		p.Terminal = ""
		if p.Label, err = m.text(s.label, "the label"); err != nil || p.Label == "" {
			return flow{}, orFail(err, "PROPAGATE TO LABEL: the label is empty")
		}
	}
	if to != "" {
		if m.inv.Host == nil {
			return flow{}, fail(0, "PROPAGATE: the module runs without a flow")
		}
		p.Guarded = m.guards > 0
		m.reportOmissions(p.Message)
		if err := m.yield(func() error { return m.inv.Host.Propagate(p) }); err != nil {
			return flow{}, err
		}
	}
	m.turns = 0
	if !s.noClear {
		m.clearOutput()
	}
	return flow{}, nil
}

// clearOutput resets the output trees after PROPAGATE.
func (m *machine) clearOutput() {
	for _, n := range [3]*Node{m.inv.OutputRoot, m.inv.OutputLocalEnvironment, m.inv.OutputExceptionList} {
		m.memory.empty(n)
	}
	if m.properties {
		m.inv.OutputRoot.Append(NewPart("Properties"))
	}
}

func (s *propagateStmt) terminalName(m *machine) (string, error) {
	if s.terminal == nil {
		return "OUT", nil
	}
	v, err := s.terminal.eval(m)
	if err != nil {
		return "", err
	}
	name, ok := "", false
	switch v.kind {
	case Character:
		name, ok = terminals[strings.ToUpper(v.s)]
	case Integer:
		name, ok = terminalNumbers[v.n]
	default:
		return "", fail(0, "TO TERMINAL is %s, a CHARACTER like 'out1' or an INTEGER is expected", v.withType())
	}
	if !ok {
		return "", fail(NumTerminal, "there is no terminal %s: use 'out', 'out1' to 'out4', 'failure' or 'nowhere'", v)
	}
	return name, nil
}

func (s *throwStmt) exec(m *machine) (flow, error) {
	r, inserts, err := s.record(m)
	if err != nil {
		return flow{}, err
	}
	return flow{}, &Exception{Type: "UserException", Number: int(r.Number), Severity: r.Severity, Catalog: r.Catalog, Text: "a user exception", Inserts: inserts}
}

// maxInsert limits each value of THROW and LOG, in bytes.
const maxInsert = 1 << 20

// record evaluates the clauses of THROW and LOG.
func (s *throwStmt) record(m *machine) (LogRecord, []Insert, error) {
	r := LogRecord{Severity: 1, Catalog: "BIPmsgs", Number: NumUser, Module: m.mod.Name, Pos: s.Pos}
	for _, c := range [2]struct {
		x  expr
		to *int64
	}{{s.severity, &r.Severity}, {s.message, &r.Number}} {
		if c.x == nil {
			continue
		}
		v, err := c.x.eval(m)
		if err != nil {
			return r, nil, err
		}
		if v, err = castTo(v, typeOf(Integer), castOptions{}); err != nil || v.IsNull() {
			return r, nil, orFail(err, "SEVERITY and MESSAGE must be INTEGER, not NULL")
		}
		*c.to = v.n
	}
	if s.catalog != nil {
		name, err := m.text(s.catalog, "CATALOG")
		if err != nil {
			return r, nil, err
		}
		r.Catalog = name
	}
	var inserts []Insert
	for _, x := range s.values {
		v, err := x.eval(m)
		if err != nil {
			return r, nil, err
		}
		v.s = v.s[:min(len(v.s), maxInsert)]
		in := Insert{v.kind, strings.ToValidUTF8(v.display(), "")}
		if v.IsNull() {
			in.Text = "NULL"
		}
		inserts = append(inserts, in)
		r.Values = append(r.Values, in.Text)
	}
	return r, inserts, nil
}

func (s *logStmt) exec(m *machine) (flow, error) {
	r, _, err := s.record(m)
	if err != nil || m.inv.Host == nil {
		return flow{}, err
	}
	if s.user {
		r.Kind = LogUserTrace
	}
	m.inv.Host.Log(r)
	return flow{}, nil
}
