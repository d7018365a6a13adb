package flowimport

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
)

const maxPathSteps = 200

// place is a field that a map reads or writes.
type place struct {
	code   string // as ESQL
	parent string
	field  *schemaField
	json   bool
	many   bool     // it repeats, and has no index
	lists  []string // such fields on the way to it
	arrays []string // the JSON arrays on the way to it
	order  []int    // its position in the schema
}

// mapScope is where the paths of a transform start.
type mapScope struct {
	in, out place
	vars    map[string]place
	inLoop  bool
}

var (
	pathStep  = lazy.Regexp(`^(?:spath\('([^']+)',\d+\)|(@?)(?:[\w.-]+:)?([\pL_][\pL\pN_.-]*))(\[[1-9]\d*\])?$`)
	plainName = lazy.Regexp(`^[A-Za-z_]\w*$`)
)

func quoteText(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// namespaces are the URIs for which generated ESQL has the constants ns1, ns2 and so on.
type namespaces []string

func (list namespaces) declare(b *strings.Builder) {
	for i, uri := range list {
		fmt.Fprintf(b, "  DECLARE ns%d NAMESPACE %s;\n", i+1, quoteText(uri))
	}
}

func (m *mapper) stepCode(f *schemaField) string { return m.namespaces.step(f.namespace, f.name) }

// step returns one element of an ESQL path. The name of an attribute begins with @.
func (list *namespaces) step(uri, name string) string {
	name, isAttribute := strings.CutPrefix(name, "@")
	if !plainName().MatchString(name) {
		name = `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
	}
	if uri != "" {
		if !slices.Contains(*list, uri) {
			*list = append(*list, uri)
		}
		name = fmt.Sprintf("ns%d:%s", 1+slices.Index(*list, uri), name)
	}
	if isAttribute {
		return "(XMLNSC.Attribute)" + name
	}
	return name
}

// locate follows a path from p, or from the variable that it starts with.
func (m *mapper) locate(path string, p place, s mapScope) place {
	for i, step := range strings.SplitN(path, "/", maxPathSteps) {
		ok := true
		if name, isVariable := strings.CutPrefix(step, "$"); isVariable && i == 0 {
			p, ok = s.vars[name]
		} else if step != "." && step != ".[1]" {
			p, ok = m.descend(p, step)
		}
		if !ok {
			m.refuse("%s in the path %s is not supported, or is not in the schemas of the map", step, path)
			return place{field: &schemaField{open: true}}
		}
	}
	return p
}

func (m *mapper) descend(p place, step string) (place, bool) {
	if step == "text()" && p.field.name == "BLOB" && p.field.open {
		step = "value"
	} else if step == "text()" || step == "mixed" && p.field.index(step) < 0 && !p.field.open {
		p.field = &schemaField{name: p.field.name, namespace: p.field.namespace, scalar: cmp.Or(p.field.scalar, "CHARACTER")}
		return p, true
	}
	parts := pathStep().FindStringSubmatch(step)
	if parts == nil {
		return p, false
	}
	name, index := parts[1]+parts[2]+parts[3], parts[4]
	if p.field.index(name) < 0 && p.field.open && name != "any" {
		p.field.children = append(p.field.children, &schemaField{name: name, open: true, repeats: p.json && name == "Item"})
	}
	i := p.field.index(name)
	if i < 0 {
		return p, false
	}
	f := p.field.children[i].resolved()
	if p.json { // members have no namespace and no order
		if f.namespace, i = "", 0; f.repeats {
			p.arrays = append(slices.Clip(p.arrays), p.code)
		}
	}
	if p.many {
		p.lists = append(slices.Clip(p.lists), p.code)
	}
	occurrence, _ := strconv.Atoi(strings.Trim(index, "[]"))
	return place{code: cmp.Or(f.code, p.code+"."+m.stepCode(f)+index), parent: p.code, field: f, json: p.json || f.json,
		many: f.repeats && index == "", lists: p.lists, arrays: p.arrays, order: append(slices.Clip(p.order), i, max(occurrence, 1))}, true
}

// applyCast gives a wildcard an element or a type. Casts that no longer resolve are common, and matter only if they are used.
func (m *mapper) applyCast(cast *element, from place, s mapScope) {
	path, known := cast.attrs["path"], len(m.problems)
	last := strings.LastIndexByte(path, '/')
	f := m.locate(path[:max(last, 0)], from, s).field
	m.problems = m.problems[:known]
	namespace, name, qualified := strings.Cut(strings.TrimPrefix(cast.attrs["qualifier"], "{"), "}")
	if !qualified {
		namespace, name = "", namespace
	}
	if strings.HasPrefix(path[last+1:], "type(") {
		m.applyType(f.resolved(), namespace, name, new(int))
	} else if child := m.globalElement(namespace, name); child != nil {
		f.children = append(f.resolved().children, child)
	}
}
