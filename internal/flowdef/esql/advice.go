package esql

import "unicode/utf8"

// Advice: remarks about code that compiles and runs, but may not do what its author expects.

// advise adds a remark for Program.Advice.
func (p *parser) advise(at Pos, text string) {
	if !p.failed {
		p.prog.advice = append(p.prog.advice, &Fault{File: p.file.name, Pos: at, Text: text, Kind: Advice})
	}
}

// changed advises of a line that may have given another result in release 0.10.0.
func (p *parser) changed(at Pos, text string) { p.advise(at, "changed after 0.10.0: "+text) }

// adviseOfHiddenCode warns of the comments that IBM's products appear to run. Every module that uses the file gets the warning.
func (p *parser) adviseOfHiddenCode(comments []Pos) {
	for _, at := range comments {
		p.advise(at, "this comment does not run, but IBM's products may run code in /*!{ }!*/ and after --!{: remove the markers to run it")
		p.file.warnings.add(p.prog.advice[len(p.prog.advice)-1])
	}
}

// adviseOfNumberPattern names a CAST to a type whose result has changed for some values.
func (p *parser) adviseOfNumberPattern(at Pos, pattern numberPattern, to Kind, err error) {
	switch {
	case err != nil:
	case to == Character && pattern.writesDifferently():
		p.changed(at, "this number pattern follows ICU in its leading zero, groups and exponent, so that '#.00' writes .50")
	case to != Character && pattern.firstGroup == 0:
		p.changed(at, "a separator that this number pattern does not have is an error, and is no longer dropped")
	}
}

// isOneUnit reports whether x is known to be at most one character, byte or bit.
func isOneUnit(x expr) bool {
	switch x := x.(type) {
	case *literal:
		return len(x.v.s) <= 1 || x.v.kind == Character && utf8.RuneCountInString(x.v.s) == 1
	case *castExpr:
		l, ok := x.of[0].(*literal)
		return ok && l.v.kind == Blob && len(l.v.s) == 1 && x.ccsid != nil
	}
	return false
}
