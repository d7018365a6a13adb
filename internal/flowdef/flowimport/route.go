package flowimport

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// A Route node becomes FILTER nodes, and its filter table an ESQL file with a schema of its own.

const maxRouteRows = 500

// routeKey names a translation. A promoted property can give the uses of one subflow different distribution modes.
type routeKey struct {
	node      *element
	firstOnly bool
}

// routeTable is the translation of a filter table. Module FilterN tests the Nth of its tests, and AnyFilter all of them.
type routeTable struct {
	schema   string
	tests    []routeTest // one for each row, or with distribution mode All for each terminal
	problems Problems
}

type routeTest struct {
	terminal   string
	conditions []string // as ESQL; one of them must hold
}

func (t *routeTable) module(i int) string { return fmt.Sprintf("%s.Filter%d", t.schema, i+1) }

// expandRoute turns a Route node into its first FILTER node, and returns the others.
func (f *Flow) expandRoute(n *flatNode) (added []*flatNode) {
	mode := properties{}
	f.translate(n.Position, rule{"distributionMode", choice("all=ALL first=FIRST")}, take(n.props, "distributionMode"), mode, "MODE")
	firstOnly := mode["MODE"] == "FIRST"
	t := f.workspace.translateRoute(n, firstOnly)
	f.Problems = append(f.Problems, t.problems...)
	n.kind = "Filter"
	n.rows = slices.DeleteFunc(slices.Clone(n.rows), func(e *element) bool { return e.name == "filterTable" || e.name == "outTerminals" })
	if t.problems.Errors() > 0 {
		return nil
	}
	f.source.project.relinkFor(t.module(0))
	unmatched, failures := n.takeWires("default"), n.takeWires("failure")
	matched := f.takeRoutes(n, t.tests)
	newFilter := func(suffix string, test int) *flatNode {
		next := n.sibling(suffix, "Filter", properties{"computeExpression": t.module(test)})
		next.connect("TRUE", matched[t.tests[test].terminal]...)
		next.connect("FAILURE", failures...)
		added = append(added, next)
		return next
	}
	last := n
	if firstOnly || len(t.tests) == 1 {
		n.props["computeExpression"] = t.module(0)
		n.connect("TRUE", matched[t.tests[0].terminal]...)
		for i := 1; i < len(t.tests); i++ {
			next := newFilter(strconv.Itoa(i+1), i)
			last.connect("FALSE", wireTo(next))
			last = next
		}
	} else {
		n.props["computeExpression"] = t.schema + ".AnyFilter"
		for i, test := range t.tests {
			n.connect("TRUE", wireTo(newFilter(test.terminal, i)))
		}
	}
	last.connect("FALSE", unmatched...)
	n.connect("FAILURE", failures...)
	return added
}

// takeRoutes removes the remaining wires of a Route node, and returns those of the terminals that its rows name.
func (f *Flow) takeRoutes(n *flatNode, tests []routeTest) map[string][]flatWire {
	matched := map[string][]flatWire{}
	for _, w := range n.wires {
		terminal := strings.TrimPrefix(w.from, "OutTerminal.")
		if slices.ContainsFunc(tests, func(t routeTest) bool { return t.terminal == terminal }) {
			matched[terminal] = append(matched[terminal], w)
		} else {
			f.Problems.warnf(n.Position, "node %q: the wire from terminal %.100q is left out, because no filter chooses it", n.label,
				terminal)
		}
	}
	n.wires = nil
	return matched
}

// translateRoute adds the ESQL of a Route node to the project of its file.
func (w *workspace) translateRoute(n *flatNode, firstOnly bool) *routeTable {
	key := routeKey{n.element, firstOnly}
	if t := w.routes[key]; t != nil {
		return t
	}
	source, label := n.scope.flow, strings.TrimPrefix(n.label, n.scope.prefix)
	name := w.mapNames.name(strings.ReplaceAll(label, ".", "_"))
	t := &routeTable{schema: "Route_" + strings.ReplaceAll(objectName(stem(source.name)), ".", "_") + "_" + name}
	w.routes[key] = t
	rows, x := n.element.named("filterTable"), newFilterTranslator(n.element.named("nsMappingTable"))
	if len(rows) == 0 || len(rows) > maxRouteRows {
		t.problems.blockf(n.Position, faultyRoute, "node %q: the filter table must have 1 to %d rows", label, maxRouteRows)
		return t
	}
	for _, row := range rows {
		t.addRow(row, x, firstOnly)
	}
	if t.problems.Errors() == 0 {
		head := fmt.Sprintf("-- Generated from node %s of %s by qmgrd flow import.", label, filepath.Base(source.name))
		w.addGenerated(source.name+"."+name+".esql", printable(head)+t.esql(x, firstOnly), source.project)
	}
	return t
}

func (t *routeTable) addRow(row *element, x *filterTranslator, firstOnly bool) {
	pattern, terminal := row.attrs["filterPattern"], cmp.Or(row.attrs["routingOutputTerminal"], "Match")
	code, refused := x.condition(pattern)
	if refused != "" {
		t.problems.blockf(row.Position, faultyRoute, "%.200s is not supported in the filter pattern of a Route node", refused)
	}
	if strings.EqualFold(terminal, "default") || strings.EqualFold(terminal, "failure") {
		t.problems.blockf(row.Position, faultyRoute, "a filter of a Route node cannot choose the terminal %s", terminal)
	}
	i := slices.IndexFunc(t.tests, func(test routeTest) bool { return test.terminal == terminal })
	if i < 0 || firstOnly {
		i, t.tests = len(t.tests), append(t.tests, routeTest{terminal: terminal})
	}
	t.tests[i].conditions = append(t.tests[i].conditions, "-- XPath: "+printable(pattern)+"\n      "+code)
}

func (t *routeTable) esql(x *filterTranslator, firstOnly bool) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\nBROKER SCHEMA %s\n", t.schema)
	x.namespaces.declare(&b)
	var all []string
	for i, test := range t.tests {
		writeFilter(&b, fmt.Sprint("Filter", i+1), test.conditions)
		all = append(all, test.conditions...)
	}
	if !firstOnly && len(t.tests) > 1 {
		writeFilter(&b, "AnyFilter", all)
	}
	for _, name := range slices.Sorted(maps.Keys(x.helpers)) {
		b.WriteString(helperFunctions[name])
	}
	return b.String()
}

func writeFilter(b *strings.Builder, name string, conditions []string) {
	fmt.Fprintf(b, "CREATE FILTER MODULE %s\n  CREATE FUNCTION Main() RETURNS BOOLEAN BEGIN\n    RETURN %s;\n  END;\nEND MODULE;\n",
		name, strings.Join(conditions, "\n    OR "))
}
