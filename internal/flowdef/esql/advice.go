package esql

import (
	"slices"
	"unicode/utf8"
)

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
	case utf8.RuneCountInString(pattern.groupSeparator+pattern.point) > 2:
		p.changed(at, "the separator after :groupsep= or :decsep= can have several characters: write a suffix directly after the digits")
	case to == Character && pattern.writesDifferently():
		p.changed(at, "this number pattern follows ICU in its leading zero, groups and exponent, so that '#.00' writes .50")
	case to != Character:
		p.changed(at, "a separator in a place where this number pattern writes none is an error, and is no longer dropped")
	}
}

// adviseOfCast names a CAST between types whose result has changed.
func (p *parser) adviseOfCast(c *castExpr) {
	switch from, to := staticKind(c.of[0]), c.to.kind; {
	case len(c.of) > 1:
	case from == Date && (to == Timestamp || to == GMTTimestamp):
		p.changed(c.Pos, "a DATE cast to a timestamp gets the current time: for midnight, write CAST(date, TIME '00:00:00' AS "+to.String()+")")
	case from == Float:
		p.adviseOfRounding(c.Pos, c.of[0], c.to)
	case usesOffsetOfDate(c, from):
		p.changed(c.Pos, "a TIMESTAMP has the offset of its own date, not of today, which matters in a zone with daylight saving time")
	}
}

// adviseOfRounding names a cast or an assignment that is known to round a FLOAT to 15 digits.
func (p *parser) adviseOfRounding(at Pos, x expr, to declType) {
	if staticKind(x) == Float && (to.kind == Character || to.kind == Decimal) && (to.precision == 0 || to.precision > 15) {
		p.changed(at, "a FLOAT cast to "+to.kind.String()+" keeps 15 digits")
	}
}

// usesOffsetOfDate reports whether a CAST is known to apply the local offset to a timestamp other than the current one.
func usesOffsetOfDate(c *castExpr, from Kind) bool {
	to := c.to.kind
	format, ok := c.format.(*literal)
	if !ok {
		return from == Timestamp && to == GMTTimestamp || from == GMTTimestamp && to == Timestamp
	}
	if to != Timestamp && from != Timestamp {
		return false
	}
	tokens, _ := splitPattern(format.v.s)
	return slices.ContainsFunc(tokens, func(t patternToken) bool { return t.letter == 'Z' || t.letter == 'z' })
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
