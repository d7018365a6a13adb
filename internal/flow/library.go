package flow

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"weak"

	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// library is the compiled ESQL of a flow. It is immutable, and flows share its code through the engine's compiler. The values of
// SHARED variables belong to each flow, and those of EXTERNAL variables to each node.
type library struct {
	*esql.Program
	sources map[string]*objdef.Def // by name
}

func newCompiler() *esql.Compiler { return &esql.Compiler{Options: esql.Options{Lenient: true}} }

func patternsOf(flow *objdef.Def) []string { return objdef.Items(cmp.Or(flow.Get("ESQL"), "*")) }

func linksESQL(flow *objdef.Def, name string) bool {
	return slices.ContainsFunc(patternsOf(flow), func(p string) bool { return objdef.Generic(p, name) })
}

// link compiles the ESQL objects that a flow uses, except the one named by without. The caller holds e.admin, or has a scratch copy.
func (e *Engine) link(flow *objdef.Def, without string) (*library, graph.Findings) {
	objects, generic := e.sourcesOf(flow)
	var defs []*objdef.Def
	for _, o := range objects {
		if d := o.Def(); d != nil && d.Name != without {
			defs = append(defs, d)
		}
	}
	if last := e.lastGeneric.Value(); last != nil && last.isMadeOf(defs) {
		return last, nil
	}
	slices.SortFunc(defs, func(a, b *objdef.Def) int { return cmp.Compare(a.Name, b.Name) })
	l := &library{sources: map[string]*objdef.Def{}}
	var files []*esql.File
	var found graph.Findings
	for _, d := range defs {
		file, err := e.fileOf(d)
		if err != nil {
			found.Errorf("", "ESQL(%s): %v", d.Name, err)
		}
		files, l.sources[d.Name] = append(files, file), d
	}
	l.Program = e.compiler.Link(files)
	if generic && len(found) == 0 {
		e.lastGeneric = weak.Make(l)
	}
	return l, found
}

// sourcesOf returns the ESQL objects of a flow in no order, and whether it has a generic name for some.
func (e *Engine) sourcesOf(flow *objdef.Def) (objects []*qmgr.Object, generic bool) {
	patterns := patternsOf(flow)
	for _, pattern := range patterns {
		if prefix, isGeneric := strings.CutSuffix(pattern, "*"); isGeneric {
			objects, generic = e.qm.Catalog().AppendMatching(objects, graph.ClassESQL, prefix), true
		} else {
			objects = append(objects, e.qm.List(pattern, graph.ClassESQL)...)
		}
	}
	if len(patterns) == 1 {
		return objects, generic
	}
	distinct := map[*qmgr.Object]bool{}
	for _, o := range objects {
		distinct[o] = true
	}
	return slices.Collect(maps.Keys(distinct)), generic
}

func (l *library) isMadeOf(defs []*objdef.Def) bool {
	return len(defs) == len(l.sources) && !slices.ContainsFunc(defs, func(d *objdef.Def) bool { return l.sources[d.Name] != d })
}

// fileOf decodes and scans an ESQL object, unless the compiler has that version.
func (e *Engine) fileOf(d *objdef.Def) (_ *esql.File, err error) {
	file := e.compiler.File(fileNameOf(d), d.Name+" "+digestOf(d), func() []byte {
		var source esql.Source
		source, _, err = sourceOf(d)
		return source.Text
	})
	return file, err
}

func fileNameOf(d *objdef.Def) string { return cmp.Or(d.Get("SRCFILE"), d.Name) }

// digestOf identifies the source of an ESQL object. It is blank for nil.
func digestOf(d *objdef.Def) string {
	if d == nil {
		return ""
	}
	return d.Get("SHA256")
}
