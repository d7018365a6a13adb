package flow

import (
	"cmp"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/unapplied"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

var (
	readFromESQL   = []string{"SHA256"}
	readFromPolicy = []string{"QPREFIX", "TIMEOUT", "TMOTHRDS"}
)

// Running is a unapplied.Source. A running flow cannot be changed itself, but its ESQL and its aggregation policies can.
func (e *Engine) Running(c *unapplied.Catalog) (runs []unapplied.Run) {
	replaced := map[*library][]unapplied.Reading{} // flows share libraries
	for _, f := range e.allFlows() {
		if f.status() != "RUNNING" {
			continue
		}
		sources, known := replaced[f.modules]
		if !known {
			sources = f.modules.replacedIn(c)
			replaced[f.modules] = sources
		}
		if read := append(f.onlyUsed(sources), f.replacedPolicies(c)...); len(read) > 0 {
			runs = append(runs, unapplied.Run{Key: qmgr.Key{Class: graph.ClassFlow, Name: f.graph.Name}, Read: read})
		}
	}
	slices.SortFunc(runs, func(a, b unapplied.Run) int { return cmp.Compare(a.Key.Name, b.Key.Name) })
	return runs
}

// replacedIn returns, in name order, the library's ESQL objects that have another source in a catalog, or are missing there.
func (l *library) replacedIn(c *unapplied.Catalog) (read []unapplied.Reading) {
	for _, then := range l.sources {
		if reading := c.Reading(then, readFromESQL); digestOf(reading.Now) != digestOf(then) {
			reading.Private = true
			read = append(read, reading)
		}
	}
	slices.SortFunc(read, func(a, b unapplied.Reading) int { return cmp.Compare(a.Then.Name, b.Then.Name) })
	return read
}

// onlyUsed returns the sources that the flow's nodes depend on. By default a flow links all ESQL, including that of other flows.
func (f *flow) onlyUsed(sources []unapplied.Reading) []unapplied.Reading {
	if len(sources) == 0 {
		return nil
	}
	var modules []*esql.Module
	for _, n := range f.graph.Nodes {
		if module, _ := f.modules.Find(n.Attrs["MODULE"]); module != nil { // most nodes have none
			modules = append(modules, module)
		}
	}
	used := f.modules.FilesOf(modules)
	return slices.DeleteFunc(slices.Clone(sources), func(r unapplied.Reading) bool { return !used[fileNameOf(r.Then)] })
}

// replacedPolicies returns the aggregation policies that a start would find in place of those that the flow has.
func (f *flow) replacedPolicies(c *unapplied.Catalog) (read []unapplied.Reading) {
	for _, b := range f.bindings {
		now := cmp.Or(c.Definition(qmgr.Key{Class: graph.ClassPolicy, Name: b.name}),
			c.Definition(qmgr.Key{Class: graph.ClassPolicy, Name: "DEFAULT"}))
		listed := slices.ContainsFunc(read, func(r unapplied.Reading) bool { return r.Then == b.policy && r.Now == now })
		if now != b.policy && !listed {
			read = append(read, unapplied.Reading{Then: b.policy, Now: now, Keywords: readFromPolicy})
		}
	}
	return read
}
