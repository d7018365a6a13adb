package flowimport

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/flowdef/esql"
)

// A map becomes a COMPUTE module. This file finds it and writes the frame of the module. map_transform.go writes the
// statements, map_path.go and map_xpath.go their operands, and map_schema.go supplies namespaces, types and order.

// mapModule is the translation of a map file.
type mapModule struct {
	name             string
	localEnvironment bool // the map builds one
	problems         Problems
}

// mapper translates one map.
type mapper struct {
	mapModule
	schemas
	at         Position // of the element being translated
	body       strings.Builder
	indent     int
	namespaces namespaces
	helpers    map[string]bool
	variables  int
}

var (
	mapReference    = lazy.Regexp(`^msl://\{?(?:\{mbsharedlib:[^{}]*\})?([^{}#]*)\}?#(.+)$`)
	assemblyPath    = lazy.Regexp(`mb:msg\(([^,]*),assembly,([^,)]*),?([^)]*)\)$`)
	mappableHeaders = strings.Fields("Properties MQMD MQDLH MQRFH2 HTTPInputHeader HTTPReplyHeader HTTPRequestHeader HTTPResponseHeader")
)

// resolveMap gives a Mapping node the properties of a Compute node.
func (f *Flow) resolveMap(n *flatNode) {
	reference := take(n.props, "mappingExpression")
	var found []*file
	if parts := mapReference().FindStringSubmatch(reference); parts != nil {
		path := strings.TrimPrefix(strings.ReplaceAll(cmp.Or(parts[1], "default"), ".", "/")+"/"+parts[2]+".map", "default/")
		found = n.scope.flow.findFiles(path, f.source.project)
	}
	if len(found) > 1 {
		f.Problems.blockf(n.Position, unresolved, "node %q: map %.200q may be %s or %s", n.label, reference, found[0].name, found[1].name)
		return
	}
	if len(found) == 0 {
		f.Problems.blockf(n.Position, faultyMap, "node %q: map %.200q is not in this project or one that it refers to", n.label, reference)
		return
	}
	m := f.workspace.translateMap(found[0])
	if f.Problems = append(f.Problems, m.problems...); m.problems.Errors() > 0 {
		return
	}
	if n.props["computeExpression"] = m.name; m.localEnvironment {
		n.props["computeMode"] = "destinationAndMessage"
	}
	f.source.project.relinkFor(m.name)
}

// translateMap adds the ESQL of a map to its project.
func (w *workspace) translateMap(source *file) *mapModule {
	if w.maps[source] == nil {
		m := &mapper{at: source.start(), helpers: map[string]bool{}}
		m.name = "Map_" + w.mapNames.name(strings.ReplaceAll(stem(source.name), ".", "_"))
		if text := m.module(source); m.problems.Errors() == 0 {
			w.addGenerated(source.name+".esql", text, source.project)
		}
		w.maps[source] = new(m.mapModule)
	}
	return w.maps[source]
}

func (m *mapper) refuse(format string, args ...any) {
	m.problems.blockf(m.at, faultyMap, "%.300s", fmt.Sprintf(format, args...))
}

// line stops writing once the compiler would reject the size.
func (m *mapper) line(format string, args ...any) {
	if m.body.Len() <= esql.MaxSource {
		m.body.WriteString(strings.Repeat("  ", 2+m.indent) + fmt.Sprintf(format, args...) + "\n")
	}
}

func (m *mapper) module(source *file) string {
	root := parseXML(source, &m.problems).child("mappingRoot")
	declarations := root.find("mappingDeclaration")
	if len(declarations) != 1 {
		m.refuse("a map must have one mappingDeclaration")
		return ""
	}
	m.schemas = loadSchemas(source, root, &m.problems)
	s := mapScope{vars: map[string]place{}}
	s.in, s.out = m.assembly(declarations[0], "input", s), m.assembly(declarations[0], "output", s)
	if m.problems.Errors() > 0 {
		return ""
	}
	m.copyHeaders(s)
	if m.transforms(declarations[0], s); m.body.Len() > esql.MaxSource {
		m.refuse("the map needs more than %d bytes of ESQL", esql.MaxSource)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "-- Generated from %s by qmgrd flow import.\nCREATE COMPUTE MODULE %s\n", printable(filepath.Base(source.name)), m.name)
	m.namespaces.declare(&b)
	b.WriteString("  CREATE FUNCTION Main() RETURNS BOOLEAN\n  BEGIN\n" + m.body.String() + "    RETURN TRUE;\n  END;\n")
	for _, name := range slices.Sorted(maps.Keys(m.helpers)) {
		b.WriteString(helperFunctions[name])
	}
	return b.String() + "END MODULE;\n"
}

// assembly reads the input or output message of a map, and its Environment.
func (m *mapper) assembly(declaration *element, side string, s mapScope) (message place) {
	for _, e := range declaration.named(side) {
		m.at = e.Position
		p := place{code: "Environment", field: &schemaField{open: true}}
		if !strings.HasSuffix(e.attrs["path"], "mb:env(Environment)") {
			if message.field != nil {
				m.refuse("a map with several %s messages is not supported", side)
			}
			message = m.message(e, strings.ToUpper(side[:1])+side[1:])
			p = message
		}
		s.vars[e.attrs["var"]] = p
		for _, cast := range e.named("cast") {
			m.applyCast(cast, p, s)
		}
	}
	if message.field == nil {
		m.refuse("the map has no %s message", side)
	}
	return message
}

func (m *mapper) message(e *element, side string) place {
	p := place{code: side + "Root", field: &schemaField{}}
	parts := assemblyPath().FindStringSubmatch(e.attrs["path"])
	if parts == nil {
		m.refuse("%s is not a message assembly; submaps are not supported", e.attrs["path"])
		return p
	}
	for name := range strings.FieldsFuncSeq(parts[3], func(r rune) bool { return r == ',' }) {
		header := &schemaField{name: name, open: true}
		if name == "LocalEnvironment" {
			header.code, m.localEnvironment = side+name, m.localEnvironment || side == "Output"
		} else if !slices.Contains(mappableHeaders, name) {
			m.refuse("the header %s is not supported in a map", name)
		}
		p.field.children = append(p.field.children, header)
	}
	body := &schemaField{name: parts[2], open: true, json: parts[2] == "JSON"}
	switch parts[2] {
	case "JSON":
	case "BLOB":
		body.children = []*schemaField{{name: "value", code: p.code + ".BLOB.BLOB", scalar: "BLOB"}}
	case "XMLNSC", "XMLNS", "":
		if body = m.globalElement(e.attrs["namespace"], parts[1]); body == nil {
			m.refuse("the element %s is not in the schemas of the map", parts[1])
			return p
		}
		domain := p.code + "." + cmp.Or(parts[2], "XMLNSC")
		if parts[2] == "" && side == "Input" { // the map takes whichever domain arrives
			domain = "InputBody"
		}
		body.code = domain + "." + m.stepCode(body)
	default:
		m.problems.blockf(m.at, fmt.Sprintf("the %.40s domain", parts[2]), "the %.40s domain is not supported", parts[2])
	}
	p.field.children = append(p.field.children, body)
	return p
}

// copyHeaders passes on the headers that the map does not mention.
func (m *mapper) copyHeaders(s mapScope) {
	skipped := []string{"Properties", "XMLNSC", "XMLNS", "XML", "JSON", "BLOB", "ComIbmAggregateReplyBody"}
	for _, name := range mappableHeaders {
		switch mapped := s.in.field.index(name) >= 0 || s.out.field.index(name) >= 0; {
		case name == "Properties" && !mapped:
			m.line("SET OutputRoot.Properties = InputRoot.Properties;")
		case name != "Properties" && mapped:
			skipped = append(skipped, name)
		}
	}
	m.line("FOR header AS InputRoot.*[] DO")
	m.line("  IF FIELDNAME(header) NOT IN ('%s') THEN", strings.Join(skipped, "', '"))
	m.line("    CREATE LASTCHILD OF OutputRoot FROM header;")
	m.line("  END IF;")
	m.line("END FOR;")
}
