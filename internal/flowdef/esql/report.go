package esql

import (
	"cmp"
	"fmt"
	"slices"
)

// FaultKind classifies a compile error.
type FaultKind uint8

// The kinds of compile error.
const (
	SemanticFault    FaultKind = iota // an undefined or misused name
	SyntaxFault                       // text that cannot be parsed
	UnsupportedFault                  // valid ESQL that is not implemented
	EmptyFault                        // a source with nothing but comments
	Advice                            // no error: the code runs, but may not do what its author expects
)

// maxFaults limits the errors kept for a routine, and those of each kind listed for a file.
const maxFaults = 50

func (p *parser) report(at Pos, format string, args ...any) {
	p.record(SemanticFault, at, fmt.Sprintf(format, args...))
}

// unsupported reports a feature that is not implemented. Parsing continues.
func (p *parser) unsupported(at Pos, feature, advice string) {
	if !p.failed {
		p.record(UnsupportedFault, at, feature+" is not supported: "+advice)
	}
}

// cannotRun reports code that compiles, but fails if it runs. Stored flows may contain such code in a branch that never
// runs, and must still start.
func (p *parser) cannotRun(at Pos, text string) {
	switch {
	case p.failed:
	case p.lenient && p.rt != nil:
		p.rt.warnings.add(&Fault{File: p.file.name, Pos: at, Text: text, Kind: UnsupportedFault})
	default:
		p.record(UnsupportedFault, at, text)
	}
}

// mistaken reports a statement that is wrong in any dialect, and fails only if it runs. That is a warning even without Options.Lenient.
func (p *parser) mistaken(at Pos, text string) {
	defer func(lenient bool) { p.lenient = lenient }(p.lenient)
	p.lenient = true
	p.cannotRun(at, text)
}

// record adds an error to the program and to the routine or module being compiled.
func (p *parser) record(kind FaultKind, at Pos, text string) {
	f := &Fault{File: p.file.name, Pos: at, Text: text, Kind: kind, order: p.file.id}
	switch {
	case p.rt != nil:
		p.rt.faults.add(f)
	case p.mod != nil:
		p.mod.faults.add(f)
	}
	key := faultList{p.file.File, kind}
	list := p.listed[key]
	if list.add(f) {
		p.listed[key], p.prog.faults = list, append(p.prog.faults, f)
	}
}

// faultList identifies errors that maxFaults limits together.
type faultList struct {
	file *File
	kind FaultKind
}

func (f *Faults) add(x *Fault) bool {
	if len(*f) >= maxFaults || slices.ContainsFunc(*f, func(have *Fault) bool { return *have == *x }) {
		return false
	}
	*f = append(*f, x)
	return true
}

func (f Faults) sort() {
	slices.SortStableFunc(f, func(a, b *Fault) int { return cmp.Or(a.order-b.order, a.Line-b.Line, a.Col-b.Col) })
}
