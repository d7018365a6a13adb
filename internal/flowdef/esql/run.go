package esql

import (
	"cmp"
	"fmt"
	"time"
)

// A run: what the caller gives to it, and the machine that executes statements.

// Invocation is all that a run sees. Trees that are nil are made, and are there when Run returns.
type Invocation struct {
	// A Filter's Root, LocalEnvironment and ExceptionList are the input trees. Run replaces InputRoot with a copy if the module deletes
	// from it.
	InputRoot, InputLocalEnvironment, InputExceptionList    *Node
	OutputRoot, OutputLocalEnvironment, OutputExceptionList *Node
	Environment                                             *Node

	Now              time.Time // CURRENT_TIMESTAMP and the others for the whole run; its location is the local time zone
	Seed             uint64    // where RAND and the UUIDs begin
	MessageFlowLabel string
	NodeLabel        string
	QueueManagerName string
	BrokerName       string
	ApplicationLabel string
	BrokerUserID     string
	ProcessID        int64

	Shared    *Shared                          // one for each running flow
	External  map[string]string                // values of EXTERNAL variables
	LookupEnv func(name string) (string, bool) // for java.lang.System.getenv

	Domain   func(name string) (Domain, bool) // parsers for PARSE and ASBITSTREAM
	Charsets Charsets
	Host     Host
	Spy      Spy // may be nil

	// Interrupted ends the run with its error; it is asked every thousand steps.
	Interrupted func() error
	Limits      Limits
	Memory      *Memory // of the message; nil gives the run its own, limited by Limits.Memory
	Lock        Locker  // guards Shared
}

// Host is what a run may do to the world.
type Host interface {
	// Propagate runs the path behind a terminal. The trees are the run's own, they are cleared when it returns.
	Propagate(p Propagation) error
	Log(r LogRecord)
	Sleep(d time.Duration) error
}

// Propagation is what PROPAGATE gives away.
type Propagation struct {
	Terminal                                 string // OUT, OUT1 to OUT4, FAILURE
	Label                                    string // set instead of Terminal by PROPAGATE TO LABEL
	Message, LocalEnvironment, ExceptionList *Node
	Finalize                                 bool // bring headers and Properties into line first
	Guarded                                  bool // a handler may catch an exception of the path
}

// LogKind says where a record came from.
type LogKind uint8

// LOG EVENT, LOG USER TRACE, and what the run itself warns of.
const (
	LogEvent LogKind = iota
	LogUserTrace
	LogWarning
)

// LogRecord is one line for a log.
type LogRecord struct {
	Kind     LogKind
	Severity int64
	Catalog  string
	Number   int64
	Text     string
	Values   []string
	Module   string
	Pos
}

// Limits bound a run; 0 stands for the default.
type Limits struct {
	Steps  int64 // statements and loop turns, and the elements that are passed on the way, 64 for a step
	Depth  int   // calls inside of calls
	Memory int64 // bytes of trees and variables that the run made and still holds
	String int64 // bytes of one value
	Turns  int64 // loop turns without PROPAGATE after which a warning is logged
}

var defaultLimits = Limits{Steps: 1e9, Depth: 256, Memory: 512 << 20, String: 100 << 20, Turns: 1e6}

func (l Limits) orDefault() Limits {
	d := defaultLimits
	if l.Steps > 0 {
		d.Steps = l.Steps
	}
	if l.Depth > 0 {
		d.Depth = l.Depth
	}
	if l.Memory > 0 {
		d.Memory = l.Memory
	}
	if l.String > 0 {
		d.String = l.String
	}
	if l.Turns > 0 {
		d.Turns = l.Turns
	}
	return d
}

// Outcome is what a module's Main decided.
type Outcome uint8

// For a Filter the terminal. For a Compute True propagates the output trees to Out, everything else does not.
const (
	False Outcome = iota
	True
	Unknown
)

func (o Outcome) String() string { return [...]string{"FALSE", "TRUE", "UNKNOWN"}[o] }

// variable is one slot.
type variable struct {
	v     Value
	node  *Node // of a REFERENCE or ROW
	moved bool  // LASTMOVE
	row   bool  // the variable owns node
}

type flowKind uint8

const (
	flowNext flowKind = iota
	flowReturn
	flowLeave
	flowIterate
)

// flow says how execution goes on.
type flow struct {
	kind  flowKind
	label int
}

type machine struct {
	inv    *Invocation
	mod    *Module
	lim    Limits
	rt     *routine
	guards int        // blocks with handlers that are running
	vars   []variable // of all frames
	base   int        // where the current one begins
	module []variable
	global []variable

	args []Value // see builtinCall

	caught error // the exception being handled
	locked bool  // this run holds the lock of inv.Shared
	atomic int   // ATOMIC blocks being executed

	memory  *Memory
	adopted map[*Node]bool
	strings stringCache

	steps, turns int64
	check        int64 // the number of steps at which tick looks around
	warned       bool
	properties   bool // OutputRoot began with a Properties child
	depth        int
	ret          Value
	returned     bool
	rand, uuids  sequence // apart, because a program can seed RAND
	zone         localZone
	omissions    *omissions // nil without a Spy
}

// Run executes the module's Main. The error is an *Exception, or what Host or Interrupted returned.
func (m *Module) Run(inv *Invocation) (Outcome, error) {
	if len(m.faults) > 0 {
		return False, m.faults
	}
	if m.deletesInput && inv.InputRoot != nil { // other branches of the flow, and its error paths, need the whole message
		inv.InputRoot = inv.InputRoot.Clone()
	}
	x := m.newMachine(inv)
	defer x.finish()
	for _, tree := range inv.trees() {
		if err := x.adopt(*tree); err != nil {
			return False, err
		}
	}
	if m.shared && inv.Shared == nil {
		inv.Shared = &Shared{}
	}
	if m.shared && x.memory.shared == nil { // else an earlier node of this message holds the lock
		if err := x.lock(); err != nil {
			return False, err
		}
		defer x.unlock()
	}
	if _, err := x.exec(m.inits); err != nil {
		return False, err
	}
	if _, err := x.execOne(m.main.body); err != nil {
		return False, err
	}
	outcome := x.outcome()
	if outcome == True {
		x.reportOmissions(inv.OutputRoot)
	}
	return outcome, nil
}

func (inv *Invocation) trees() [7]**Node {
	return [...]**Node{&inv.InputRoot, &inv.InputLocalEnvironment, &inv.InputExceptionList, &inv.OutputRoot,
		&inv.OutputLocalEnvironment, &inv.OutputExceptionList, &inv.Environment}
}

func (l Limits) checkMemory(total int64) error {
	if total > l.Memory {
		return fmt.Errorf("the program holds more than %d bytes of trees and variables", l.Memory)
	}
	return nil
}

func (m *Module) newMachine(inv *Invocation) *machine {
	for _, t := range inv.trees() {
		if *t == nil {
			*t = NewRoot()
		}
	}
	x := &machine{inv: inv, mod: m, lim: inv.Limits.orDefault(), rt: m.main, zone: zoneAt(inv.Now),
		rand: sequence(inv.Seed), uuids: sequence(^inv.Seed),
		module: make([]variable, m.slots), global: make([]variable, len(m.globals)), vars: make([]variable, m.frame)}
	if x.memory = inv.Memory; x.memory == nil {
		x.memory = &Memory{Resize: x.lim.checkMemory}
	}
	x.properties = inv.OutputRoot.Child("Properties") != nil
	return x
}

// outcome: END without RETURN propagates.
func (m *machine) outcome() Outcome {
	switch {
	case m.ret.IsTrue(), !m.returned && m.mod.Kind == Compute:
		return True
	case m.ret.IsNull():
		return Unknown
	}
	return False
}

// exec runs statements in turn.
func (m *machine) exec(list []stmt) (flow, error) {
	for _, s := range list {
		f, err := m.execOne(s)
		if err != nil || f.kind != flowNext {
			return f, err
		}
	}
	return flow{}, nil
}

func (m *machine) execOne(s stmt) (flow, error) {
	err := m.tick()
	var f flow
	if err == nil {
		mark, handled := m.memory.Mark(), m.memory.handled
		f, err = s.exec(m)
		m.memory.Restore(mark)
		m.scanned(m.memory.handled - handled)
	}
	if m.inv.Spy != nil {
		m.reportStatement(s)
	}
	if err != nil {
		err = m.locate(err, s.where())
	}
	return f, err
}

// locate says in an exception where it happened, once.
func (m *machine) locate(err error, at *stmtPos) error {
	if h, ok := err.(*Halt); ok && h.Line == 0 {
		return &Halt{Text: h.Text, File: at.file, Pos: at.Pos}
	}
	e, ok := err.(*Exception)
	if !ok || e.Line > 0 {
		return err
	}
	c := *e // it may be one that is shared
	c.File, c.Pos, c.Function = at.file, at.Pos, m.rt.name
	c.Module = m.mod.Name
	c.Statement = oneLine(at.text)
	return &c
}

// oneLine is a statement's text without line ends, cut.
func oneLine(s string) string {
	s = shorten(s, 400)
	out := make([]rune, 0, len(s))
	blank := false
	for _, r := range s {
		if r == ' ' || r == '\t' || r == '\n' || r == '\r' {
			blank = true
			continue
		}
		if blank && len(out) > 0 {
			out = append(out, ' ')
		}
		blank = false
		out = append(out, r)
	}
	return shorten(string(out), 200)
}

// tick counts a step.
func (m *machine) tick() error {
	if m.steps++; m.steps < m.check {
		return nil
	}
	m.check = min(m.steps+1000, m.lim.Steps+1)
	if m.steps > m.lim.Steps {
		return fail(0, "the program took more than %d steps: check for an infinite loop", m.lim.Steps)
	}
	if m.inv.Interrupted != nil {
		return m.inv.Interrupted()
	}
	return nil
}

// work counts what one step does beside itself, elements that it passes and the like: 64 of them are a step.
func (m *machine) work(n int64) { m.steps += n >> 6 }

// turn counts a loop turn.
func (m *machine) turn(at Pos) error {
	m.turns++
	if m.turns == m.lim.Turns && !m.warned && m.inv.Host != nil {
		m.warned = true
		m.inv.Host.Log(LogRecord{Kind: LogWarning, Severity: 2, Text: "a loop ran " + Int(m.turns).String() + " iterations without PROPAGATE", Module: m.mod.Name, Pos: at})
	}
	return m.tick()
}

// Variables.

func (m *machine) slot(v *variableRef) *variable {
	switch {
	case v.shared:
		return &m.sharedSlot(v).variable
	case v.module:
		return &m.module[v.slot]
	case v.slot == schemaSlot:
		return &m.global[m.mod.globals[v]]
	}
	return &m.vars[m.base+v.slot]
}

// assign gives a scalar variable a value, cast to its type.
func (m *machine) assign(ref *variableRef, v Value) error {
	if v.kind != ref.typ.kind || ref.typ.precision > 0 || ref.typ.kind == Interval {
		t := ref.typ
		if t.kind == nsKind {
			t.kind = Character
		}
		var err error
		if v, err = castTo(v, t, m.castOptions()); err != nil {
			return err
		}
	}
	s := m.slot(ref)
	if d, memory := v.size()-s.v.size(), m.memory; d != 0 {
		if ref.shared {
			memory = memory.shared
		}
		if err := memory.add(d); err != nil {
			return err
		}
	}
	s.v = v
	return nil
}

func (m *machine) castOptions() castOptions {
	return castOptions{zone: &m.zone, charsets: m.inv.Charsets}
}

// call runs a routine in a new frame.
func (m *machine) call(c *userCall) (Value, error) {
	r := c.routine
	if m.depth >= m.lim.Depth {
		return Value{}, fail(0, "calls are nested more than %d deep: check %s for infinite recursion", m.lim.Depth, r.name)
	}
	args := make([]variable, len(r.params))
	for i, par := range r.params {
		if err := m.argument(par, c.args[i], &args[i]); err != nil {
			m.releaseScalars(args)
			return Value{}, err
		}
	}
	scalars := scalarsAmong(args)
	caller, base, ret, returned := m.rt, m.base, m.ret, m.returned
	m.base, m.rt = len(m.vars), r
	m.vars = append(m.vars, make([]variable, r.slots)...)
	m.ret, m.returned = Value{}, false
	m.depth++
	var err error
	for i, par := range r.params {
		if s := m.slot(par.v); par.v.typ.kind != refKind && err == nil {
			err = m.assign(par.v, args[i].v)
		} else {
			s.node, s.moved = args[i].node, args[i].moved
		}
	}
	if err == nil {
		_, err = m.execOne(r.body)
	}
	result := m.ret
	for i, par := range r.params {
		args[i] = *m.slot(par.v)
	}
	m.releaseVariables(m.vars[m.base:])
	m.depth--
	clear(m.vars[m.base:])
	m.vars, m.base, m.rt, m.ret, m.returned = m.vars[:m.base], base, caller, ret, returned
	if scalars != nil {
		err = cmp.Or(err, m.storeScalars(c, scalars))
		m.releaseScalars(scalars)
	}
	if err != nil {
		return Value{}, err
	}
	for i, par := range r.params {
		if par.out {
			if err := m.giveBack(c.args[i].(*path), args[i]); err != nil {
				return Value{}, err
			}
		}
	}
	if r.result.kind != Null && r.result.kind < rowKind {
		return castTo(result, r.result, m.castOptions())
	}
	return result, nil
}

func (m *machine) argument(par param, x expr, to *variable) error {
	if par.v.typ.kind == refKind {
		if field, ok := x.(*path); !ok || field.scalar() || field.v != nil && field.v.typ.kind == nsKind {
			return m.referToScalar(x, to)
		}
		n, err := m.find(x.(*path))
		if n == nil && err == nil {
			n, err = m.unresolved(x.(*path))
		} else {
			to.moved = true
		}
		to.node = n
		return err
	}
	if !par.in {
		return nil
	}
	var err error
	to.v, err = x.eval(m)
	return err
}

// giveBack stores an OUT or INOUT parameter.
func (m *machine) giveBack(target *path, a variable) error {
	switch {
	case a.node != nil && target.v != nil && target.v.typ.kind == refKind && len(target.elems) == 0:
		s := m.slot(target.v)
		s.node, s.moved = a.node, a.moved
		return nil
	case a.node != nil:
		return nil
	}
	return m.store(target, a.v)
}
