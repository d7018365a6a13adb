// Package flowimport converts IBM App Connect Enterprise and Integration Bus projects to MQSC, and checks flow and ESQL
// files. It needs no queue manager.
//
// Files are loaded into a workspace of projects (load.go, project.go). Each flow file is parsed (flowfile.go), its subflows
// are inlined (inline.go), its nodes are translated (nodes.go, convert.go), and the result is written as a script (script.go).
package flowimport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// Position is a place in a file. Lines and columns start at 1.
type Position struct {
	File         string
	Line, Column int
}

// Problem is an error or a warning about a place in a file.
type Problem struct {
	Position
	Warning bool
	Text    string

	cause string // of an error, as the summary counts it
}

func (p Problem) String() string {
	if p.Warning {
		p.Text = "warning: " + p.Text
	}
	return printable(fmt.Sprintf("%s:%d:%d: %s", p.File, p.Line, p.Column, p.Text))
}

// Problems is a list of errors and warnings.
type Problems []Problem

// Errors counts the problems that are not warnings.
func (p Problems) Errors() int {
	n := 0
	for _, x := range p {
		if !x.Warning {
			n++
		}
	}
	return n
}

func (p *Problems) errorf(at Position, format string, args ...any) {
	*p = append(*p, Problem{Position: at, Text: fmt.Sprintf(format, args...)})
}

// blockf is errorf with a cause for the summary.
func (p *Problems) blockf(at Position, cause, format string, args ...any) {
	*p = append(*p, Problem{Position: at, Text: fmt.Sprintf(format, args...), cause: cause})
}

func (p *Problems) warnf(at Position, format string, args ...any) {
	*p = append(*p, Problem{Position: at, Warning: true, Text: fmt.Sprintf(format, args...)})
}

func (p *Problems) addFaults(faults esql.Faults, warning bool) {
	for _, f := range faults {
		cause := faultyESQL
		if feature, _, found := strings.Cut(f.Text, " is not supported"); found && f.Kind == esql.UnsupportedFault {
			cause = feature
			if !strings.HasSuffix(feature, " domain") { // nodes and maps name domains too
				cause = "ESQL with " + feature
			}
		}
		*p = append(*p, Problem{Position{f.File, f.Line, f.Col}, warning, f.Text, cause})
	}
}

// sorted orders problems by position and keeps the first of each set of duplicates.
func (p Problems) sorted() Problems {
	slices.SortStableFunc(p, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.File, b.File), a.Line-b.Line, a.Column-b.Column, cmp.Compare(a.Text, b.Text))
	})
	return slices.CompactFunc(p, func(a, b Problem) bool { return a.Position == b.Position && a.Text == b.Text })
}

// printable replaces control characters, which could start a new line in a script or drive a terminal.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, s)
}
