package esql

import (
	"slices"
	"strings"
)

// What qmgrd flow run learns from a run: its statements, and the paths that find nothing.

// Spy watches a run. A queue manager has none.
type Spy interface {
	// Ran is called after each statement that is not a mere block, even if it has failed.
	Ran(at Line)
	Missed(Miss)
	// Prefix returns the name of a NAMESPACE constant for a URI, or "".
	Prefix(uri string) string
}

// Line is a line of a source. File is blank in the pattern of a Trace node.
type Line struct {
	File   string
	Number int
}

// Miss is a path that has found nothing, or that has probably found the wrong thing.
type Miss struct {
	Line
	Column  int
	Text    string
	Warning bool // the tree has a near miss, which Text names
}

// lineOf returns the line of a statement. isStep is false for one that only holds others.
func lineOf(s stmt) (_ Line, isStep bool) {
	switch s.(type) {
	case *block, *guardedStmt:
		return Line{}, false
	}
	return Line{s.where().file, s.where().Line}, s.where().Line > 0
}

func (m *machine) reportStatement(s stmt) {
	if line, isStep := lineOf(s); isStep {
		m.inv.Spy.Ran(line)
		m.noteWriter(s.where())
	}
}

// Lines returns the lines of the statements that Main can reach, in no order and with repetitions.
func (m *Module) Lines() (lines []Line) {
	pending, seen := slices.Clone(m.inits), map[*routine]bool{}
	for routines := []*routine{m.main}; len(routines) > 0; routines = routines[1:] {
		if r := routines[0]; r != nil && !seen[r] {
			seen[r], pending, routines = true, append(pending, r.body), append(routines, r.callees...)
		}
	}
	for ; len(pending) > 0; pending = pending[1:] {
		if pending[0] == nil {
			continue
		}
		if line, isStep := lineOf(pending[0]); isStep {
			lines = append(lines, line)
		}
		pending = append(pending, statementsIn(pending[0])...)
	}
	return lines
}

func statementsIn(s stmt) (inner []stmt) {
	switch s := s.(type) {
	case *block:
		return s.body
	case *loopStmt:
		return s.body
	case *forStmt:
		return s.body
	case *ifStmt:
		return slices.Concat(s.then, s.els)
	case *caseStmt:
		for _, arm := range s.when {
			inner = append(inner, arm.body...)
		}
		return append(inner, s.other...)
	case *guardedStmt:
		for _, h := range s.handlers {
			inner = append(inner, h.body)
		}
		return append(inner, s.body...)
	}
	return nil
}

// reportMiss tells the spy that element i of a path has matched no child of parent.
func (m *machine) reportMiss(p path, i int, parent *Node, w matcher) {
	parts := p.written()
	text := strings.Join(parts, ".") + " finds nothing"
	if spelling := m.nearMiss(parts[i+1], parent, w); spelling != "" {
		parts[i+1] = spelling
		m.report(p, true, text+"; did you mean "+strings.Join(parts, ".")+"?")
	} else if domain := m.otherDomain(parent, w); domain != "" {
		advice := "check the DOMAIN of the node that has read it"
		if domain == "BLOB" && parent.Child("HTTPResponseHeader") != nil {
			advice = "test the status first, since a response has the node's DOMAIN only if it is 2xx and not empty"
		}
		m.report(p, true, text+", because the body has the domain "+domain+"; "+advice)
	} else {
		m.report(p, false, text)
	}
}

// reportList examines the children of parent that a path with [] selects.
func (m *machine) reportList(p path, parent *Node, w matcher) {
	switch first, _, _ := parent.nth(&w.nameTest, 1); {
	case first == nil:
		m.reportMiss(p, len(p.elems)-1, parent, w)
	case first.Type == JSONArray && !w.any && w.name != "Item":
		text := strings.Join(p.written(), ".")
		m.report(p, true, text+" selects the array itself; did you mean "+strings.TrimSuffix(text, "[]")+".Item[]?")
	}
}

func (m *machine) report(p path, warning bool, text string) {
	m.inv.Spy.Missed(Miss{Line{m.rt.src.name, p.Line}, p.Col, text, warning})
}

// nearMiss returns what would find a child of parent in the place of an element that is written so, or "".
func (m *machine) nearMiss(written string, parent *Node, w matcher) string {
	if w.any {
		return ""
	}
	index := ""
	if at := strings.LastIndexByte(written, '['); w.index != indexNone && at >= 0 {
		index = written[at:]
	}
	var near *Node
	for c := parent.first; c != nil; c = c.next {
		switch exact := c.Name == w.name && (w.nsAny || c.Namespace == w.ns); {
		case exact && c.Type == JSONArray && c.Name != "Item" && w.n > 1:
			return strings.TrimSuffix(written, index) + ".Item" + index
		case exact: // the name is right, and the index or the type is not there
			return ""
		case near == nil && c.Type != XMLNSCNamespaceDecl && strings.EqualFold(c.Name, w.name):
			near = c
		}
	}
	switch {
	case near != nil:
		return near.spelling(m.inv.Spy.Prefix) + index
	case parent.Type == JSONArray && w.name != "Item":
		return "Item." + written
	case parent.Domain() == "JSON" && parent.Child("Data") != nil:
		return "Data." + written
	}
	return ""
}

// otherDomain returns the domain of a received body in which a path looks for something of another domain, or "".
func (m *machine) otherDomain(parent *Node, w matcher) string {
	switch {
	case w.any, parent.root() == m.inv.OutputRoot:
	case parent.Domain() == "BLOB" && w.name != "BLOB":
		return "BLOB"
	case slices.Contains(bodyDomains, w.name) && parent.last != nil && slices.Contains(bodyDomains, parent.last.Domain()) &&
		parent.last.Name != w.name:
		return parent.last.Domain()
	}
	return ""
}

// written returns the start of a path and its elements, without their types. An expression becomes three periods.
func (p *path) written() []string {
	parts := []string{p.name}
	for _, e := range p.elems {
		text := quoteName(e.name)
		if e.any {
			text = "*"
		} else if e.nameOf != nil {
			text = "{" + briefly(e.nameOf) + "}"
		}
		if prefix, isName := e.ns.(*path); isName && len(prefix.elems) == 0 {
			text = prefix.name + ":" + text
		} else if e.nsMode == nsExpr {
			text = "{" + briefly(e.ns) + "}:" + text
		} else if e.nsMode == nsAny && !e.any {
			text = "*:" + text
		}
		if opening := indexOpenings[e.index]; opening != "" {
			text += opening + briefly(e.n) + "]"
		}
		parts = append(parts, text)
	}
	return parts
}

var indexOpenings = map[indexMode]string{indexLeft: "[", indexRight: "[<", indexFirst: "[>", indexLast: "[<", indexAll: "["}

func briefly(x expr) string {
	switch x := x.(type) {
	case nil:
		return ""
	case *literal:
		return x.v.String()
	case *path:
		return strings.Join(x.written(), ".")
	}
	return "..."
}
