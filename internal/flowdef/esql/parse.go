package esql

import (
	"fmt"
	"slices"
	"strings"
)

// The parser: recursive descent over the tokens. The first syntax fault of a routine makes every later token the end of the
// source, so that all loops end; parsing then goes on behind the routine.

type parser struct {
	file   *sourceFile
	src    string
	toks   []token
	i      int
	t      token // the current token; tEOF for ever after a fault
	failed bool

	consts    func(string) (Value, bool)
	lenient   bool
	prog      *Program
	mod       *Module
	rt        *routine
	vars      []*variableRef // what is declared, innermost last
	scope     int            // where the innermost scope starts in vars
	labels    []labelled
	nextLabel int
	depth     int

	outer       *outerScope
	routines    map[scopedName][]*routine
	all         []*routine
	moduleNames map[string]bool
	wanted      map[*File]map[symbol]bool // see want
	listed      map[faultList]Faults
}

func newParser(o Options) *parser {
	return &parser{consts: o.Constant, lenient: o.Lenient, prog: &Program{}, outer: newOuterScope(), routines: map[scopedName][]*routine{},
		moduleNames: map[string]bool{}, wanted: map[*File]map[symbol]bool{}, listed: map[faultList]Faults{}}
}

type labelled struct {
	name string
	id   int
}

const (
	maxDepth = 200  // nested statements and parentheses
	maxChain = 5000 // operators on one level, items of a list
	maxNames = 3000 // variables that are known at one place, routines and modules of a source
)

// reserved cannot be the name of a variable: the words that the product reserves, and those without which a fault could not be told
// from a name. FIELD, FILTER, SET and the like are names in real modules.
var reserved = map[string]bool{}

func init() {
	for _, w := range strings.Fields(`ALL AND AS ASYMMETRIC BEGIN BETWEEN BOTH CALL CASE CREATE DECLARE DISTINCT DO ELSE ELSEIF END FALSE FOR
		FROM IF IN IS ITEM LEADING LEAVE LIKE NOT NULL OF OR RETURN RETURNS SELECT SYMMETRIC THE THEN THROW TO TRAILING TRUE UNKNOWN WHEN
		WHERE WHILE`) {
		reserved[w] = true
	}
}

// Tokens.

func (p *parser) advance() {
	if !p.failed && p.t.kind != tEOF {
		p.i++
		p.t = p.toks[p.i]
	}
}

// look is a later token.
func (p *parser) look(n int) token {
	if p.failed || p.i+n >= len(p.toks) {
		return token{kind: tEOF}
	}
	return p.toks[p.i+n]
}

func (p *parser) is(word string) bool { return p.t.word == word }

func (p *parser) isAny(words ...string) bool {
	return p.t.word != "" && slices.Contains(words, p.t.word)
}

func (t token) punct(s string) bool { return t.kind == tPunct && t.text == s }

func (p *parser) accept(word string) bool {
	if p.t.word == word {
		p.advance()
		return true
	}
	return false
}

func (p *parser) acceptPunct(s string) bool {
	if p.t.punct(s) {
		p.advance()
		return true
	}
	return false
}

func (p *parser) need(words ...string) {
	for i, w := range words {
		if !p.accept(w) {
			p.expected(strings.Join(words[i:], " "))
			return
		}
	}
}

func (p *parser) needPunct(s string) {
	if !p.acceptPunct(s) {
		p.expected(s)
	}
}

// expected is the syntax fault: what stands here is none of these.
func (p *parser) expected(what ...string) {
	if p.failed {
		return
	}
	if p.t.kind == tBad {
		p.syntax(p.t.pos, p.t.text)
		return
	}
	list := what[0]
	for i := 1; i < min(len(what), 5); i++ {
		sep := ", "
		if i == min(len(what), 5)-1 {
			sep = " or "
		}
		list += sep + what[i]
	}
	p.syntax(p.t.pos, "found "+p.t.String()+", expected "+list)
}

func (p *parser) syntax(at Pos, text string) {
	if !p.failed {
		p.record(SyntaxFault, at, text)
		p.abandon()
	}
}

// abandon skips the rest of the current definition.
func (p *parser) abandon() {
	p.failed = true
	p.t = token{kind: tEOF, pos: p.t.pos, off: p.t.off}
}

// refuse reports an unsupported feature whose syntax the parser does not know.
func (p *parser) refuse(feature, advice string) {
	p.unsupported(p.t.pos, feature, advice)
	p.abandon()
}

func (p *parser) enter() bool {
	p.depth++
	if p.depth > maxDepth {
		p.syntax(p.t.pos, "nested too deeply: use a variable or a procedure")
		return false
	}
	return true
}

func (p *parser) leave() { p.depth-- }

// name reads an identifier that a program may choose.
func (p *parser) name(what string) (string, Pos) {
	t := p.t
	if t.kind != tIdent || reserved[t.word] {
		if t.word != "" && !p.failed {
			p.syntax(t.pos, t.text+` is a reserved word and not a valid `+what+`: write "`+t.text+`" or another name`)
			return "", t.pos
		}
		p.expected(what)
		return "", t.pos
	}
	p.advance()
	return t.text, t.pos
}

// Sources, modules, routines.

func (p *parser) parseFile(f *File) {
	p.file, p.wanted[f] = &sourceFile{File: f}, map[symbol]bool{}
	if len(f.text) > MaxSource {
		p.record(SyntaxFault, Pos{1, 1}, fmt.Sprintf("the source has %d bytes, at most %d are allowed: split it", len(f.text), MaxSource))
		return
	}
	p.open(f.text)
	p.source()
}

func (p *parser) open(text string) {
	p.src = strings.TrimPrefix(text, "\uFEFF")
	tokens, hiddenCode := lex(p.src)
	p.toks, p.i, p.t, p.failed = tokens, 0, tokens[0], false
	p.adviseOfHiddenCode(hiddenCode)
}

func (p *parser) source() {
	if p.t.kind == tEOF {
		p.record(EmptyFault, Pos{1, 1}, "the source defines nothing: expected CREATE COMPUTE MODULE, CREATE FILTER MODULE, CREATE FUNCTION or CREATE PROCEDURE")
	}
	p.header()
	for !p.failed && p.t.kind != tEOF {
		start := p.i
		p.definition()
		p.rt, p.vars, p.scope = nil, nil, 0
		if p.failed {
			p.resync(start)
		}
	}
	if p.mod != nil && len(p.listed[faultList{p.file.File, SyntaxFault}]) == 0 {
		p.expected("END MODULE; of " + p.mod.Name)
	}
	p.mod = nil
}

// header reads BROKER SCHEMA and PATH.
func (p *parser) header() {
	if p.accept("BROKER") {
		p.need("SCHEMA")
		p.file.schema = p.dotted()
		p.acceptPunct(";")
	}
	for p.accept("PATH") {
		for more := true; more; more = p.acceptPunct(",") {
			if p.file.path = append(p.file.path, p.dotted()); len(p.file.path) > maxDepth {
				p.syntax(p.t.pos, "too many schemas in PATH")
			}
		}
		p.acceptPunct(";")
	}
}

func (p *parser) dotted() string {
	var parts []string
	for more := true; more; more = p.acceptPunct(".") {
		if p.t.kind != tIdent {
			p.expected("a schema name")
		}
		parts = append(parts, p.t.text)
		p.advance()
	}
	return strings.Join(parts, ".")
}

// resync moves to the next definition after an error in the one that begins at token start.
func (p *parser) resync(start int) {
	p.failed, p.depth, p.labels = false, 0, nil
	failedAt, blocks := p.i, 0
	for p.back(start); p.t.kind != tEOF; {
		before := p.t
		p.advance()
		next, past := p.look(1).word, p.i >= failedAt
		switch {
		case before.punct(".") || before.word == "END": // a field name, or END CASE
		case p.is("CREATE") && (next == "FUNCTION" || next == "PROCEDURE"), p.is("END") && next == "MODULE":
			return
		case p.is("CREATE") && p.look(2).word == "MODULE":
			p.mod = nil
			return
		case past && p.is("DECLARE") && blocks == 0 && before.punct(";"):
			return
		case p.isAny("BEGIN", "CASE"):
			blocks++
		case p.is("END") && !slices.Contains([]string{"IF", "WHILE", "FOR", "LOOP", "REPEAT"}, next):
			blocks--
		}
	}
}

func (p *parser) definition() {
	switch next := p.look(1).word; {
	case p.is("END") && p.mod != nil:
		p.need("END", "MODULE")
		p.acceptPunct(";")
		if !p.failed {
			p.mod = nil
		}
	case p.is("DECLARE"):
		r := p.beginRoutine()
		r.declaration = true
		r.body = p.declare()
		p.needPunct(";")
		if p.mod != nil {
			p.mod.vars = append(p.mod.vars, r)
		}
	case p.is("CREATE") && (next == "FUNCTION" || next == "PROCEDURE"):
		p.routine()
	case p.is("CREATE") && p.mod == nil && slices.Contains([]string{"COMPUTE", "FILTER", "DATABASE", "DATABASEEVENT"}, next):
		p.module()
	case p.mod != nil:
		p.expected("CREATE FUNCTION", "CREATE PROCEDURE", "DECLARE", "END MODULE")
	default:
		p.expected("CREATE COMPUTE MODULE", "CREATE FILTER MODULE", "CREATE FUNCTION", "CREATE PROCEDURE", "DECLARE")
	}
}

func (p *parser) module() {
	p.advance()
	m, kind := &Module{src: p.file, Schema: p.file.schema, Kind: Compute}, p.t
	if kind.word != "COMPUTE" { // a DATABASE module names the trees as a FILTER module does
		m.Kind = Filter
	}
	p.advance()
	p.need("MODULE")
	m.Name, m.Pos = p.name("module name")
	if p.file.modules++; p.file.modules > maxNames {
		p.syntax(m.Pos, "too many modules: split the source")
	}
	if p.failed {
		return
	}
	p.prog.modules = append(p.prog.modules, m)
	p.mod = m
	if p.moduleNames[m.FullName()] {
		p.report(m.Pos, "duplicate module %s", m.Name)
	}
	p.moduleNames[m.FullName()] = true
	if m.Database = strings.HasPrefix(kind.word, "DATABASE"); m.Database {
		p.unsupported(kind.pos, "a DATABASE module", noDatabases)
	}
}

func (p *parser) beginRoutine() *routine {
	p.rt = &routine{src: p.file, module: p.mod}
	p.all = append(p.all, p.rt)
	return p.rt
}

func (p *parser) routine() {
	p.advance()
	r := p.beginRoutine()
	r.function = p.is("FUNCTION")
	p.advance()
	r.name, r.Pos = p.name("routine name")
	if p.file.routines++; p.file.routines > maxNames {
		p.syntax(r.Pos, "too many routines: split the source")
	}
	if p.failed {
		return
	}
	key := p.ownScope().key(r.name)
	if slices.ContainsFunc(p.routines[key], func(o *routine) bool { return o.src == p.file }) {
		p.report(r.Pos, "duplicate routine %s", r.name)
	}
	p.routines[key] = append(p.routines[key], r)
	p.params(r)
	if p.accept("RETURNS") {
		if p.is("REFERENCE") {
			p.refuse("RETURNS REFERENCE", "use an INOUT parameter")
		}
		r.result = p.declType()
		p.nullability()
	}
	r.hasSignature = !p.failed
	if p.accept("LANGUAGE") && !p.accept("ESQL") || p.isAny("EXTERNAL", "DYNAMIC") {
		r.body = p.externalBody(r)
	} else {
		r.body = p.statement()
	}
	p.acceptPunct(";")
}

func (p *parser) nullability() {
	if p.accept("NOT") {
		p.need("NULL")
	} else {
		p.accept("NULLABLE")
	}
}

// externalBody reads the rest of a routine that is not written in ESQL. Only Java's System.getenv is provided, because ESQL
// has no other way to read an environment variable.
func (p *parser) externalBody(r *routine) stmt {
	s := &returnStmt{stmtPos: p.start()}
	switch {
	case p.is("JAVA") && p.look(3).text == "java.lang.System.getenv" && len(r.params) == 1:
		p.need("JAVA", "EXTERNAL", "NAME")
		s.x = callOf(p.t, "System.getenv", &path{Pos: r.Pos, v: r.params[0].v})
		p.advance()
		p.finish(&s.stmtPos)
	case p.isAny("EXTERNAL", "DYNAMIC"):
		p.refuse("an external routine", "write its body in ESQL")
	default:
		p.refuse("LANGUAGE "+p.t.text, "write the routine in ESQL")
	}
	return s
}

func (p *parser) params(r *routine) {
	p.needPunct("(")
	for !p.failed && !p.t.punct(")") {
		if len(r.params) > 0 {
			p.needPunct(",")
		}
		if len(r.params) == maxDepth {
			p.syntax(p.t.pos, "too many parameters")
		}
		par := param{in: true}
		switch {
		case p.accept("INOUT"):
			par.out = true
		case p.accept("OUT"):
			par.out, par.in = true, false
		default:
			p.accept("IN")
		}
		name, at := p.name("parameter name")
		frozen := p.accept("CONSTANT")
		t := declType{kind: refKind}
		switch {
		case p.accept("REFERENCE"):
		case p.accept("NAMESPACE"):
			t.kind = nsKind
		default:
			t = p.declType()
		}
		if t.kind == rowKind {
			p.unsupported(at, "a ROW parameter", "pass a REFERENCE to it")
		}
		p.nullability()
		par.v = p.define(name, at, t)
		par.v.frozen = frozen
		r.params = append(r.params, par)
	}
	p.needPunct(")")
}

// Names.

// define makes a variable in the innermost scope.
func (p *parser) define(name string, at Pos, t declType) *variableRef {
	v := &variableRef{Pos: at, name: name, typ: t}
	if len(p.vars) >= maxNames {
		p.syntax(at, "too many variables")
		return v
	}
	for _, have := range p.vars[p.scope:] {
		if have.name == name && name != "" {
			p.report(at, "%s is declared twice here, first at %d:%d", name, have.Line, have.Col)
			break
		}
	}
	v.slot = p.rt.slots
	p.rt.slots++
	p.vars = append(p.vars, v)
	return v
}

// declType reads a scalar type or ROW.
func (p *parser) declType() declType {
	t := declType{}
	switch p.t.word {
	case "BOOLEAN", "BOOL":
		t.kind = Boolean
	case "INTEGER", "INT":
		t.kind = Integer
	case "FLOAT":
		t.kind = Float
	case "DECIMAL", "DEC":
		p.advance()
		t.kind = Decimal
		p.precision(&t)
		return t
	case "CHARACTER", "CHAR":
		t.kind = Character
	case "BLOB":
		t.kind = Blob
	case "BIT":
		t.kind = Bit
	case "DATE":
		t.kind = Date
	case "TIME":
		t.kind = Time
	case "TIMESTAMP":
		t.kind = Timestamp
	case "GMTTIME":
		t.kind = GMTTime
	case "GMTTIMESTAMP":
		t.kind = GMTTimestamp
	case "INTERVAL":
		p.advance()
		t.kind = Interval
		t.unit = p.qualifier()
		return t
	case "ROW":
		t.kind = rowKind
	default:
		p.expected("a type like CHARACTER, INTEGER, BOOLEAN, BLOB or REFERENCE TO")
	}
	p.advance()
	return t
}

func (p *parser) precision(t *declType) {
	if !p.acceptPunct("(") {
		return
	}
	t.precision = p.smallNumber(1, maxDigits)
	if p.acceptPunct(",") {
		t.scale = p.smallNumber(0, t.precision)
	}
	p.needPunct(")")
}

func (p *parser) smallNumber(lo, hi int64) int64 {
	v, ok := parseNumber(p.t.text)
	if p.t.kind != tNumber || !ok || v.kind != Integer || v.n < lo || v.n > hi {
		p.expected("a number from " + Int(lo).String() + " to " + Int(hi).String())
		return lo
	}
	p.advance()
	return v.n
}

// qualifier reads YEAR TO MONTH and the like; nothing is no qualifier.
func (p *parser) qualifier() unit {
	first := unitOf(p.t.word)
	if first == 0 {
		return unit{}
	}
	at := p.t.pos
	p.advance()
	last := first
	if p.accept("TO") {
		if last = unitOf(p.t.word); last == 0 {
			p.expected("MONTH", "HOUR", "MINUTE", "SECOND")
		}
		p.advance()
	}
	if last < first || (first <= uMonth) != (last <= uMonth) {
		p.syntax(at, "an INTERVAL goes from YEAR to MONTH or from DAY to SECOND, the larger unit first")
	}
	return unit{first, last}
}
