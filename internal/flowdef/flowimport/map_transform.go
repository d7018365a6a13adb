package flowimport

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// transformParts lists the supported transforms, and what each may contain besides its operands. * means transforms.
var transformParts = map[string]string{
	"move": "override", "passthrough": "override", "convert": "", "assign": "", "function": "param", "expression": "code", "local": "*", "foreach": "*",
}

func isOperandOrNote(e *element) bool {
	return slices.Contains([]string{"input", "output", "documentation", "task"}, e.name)
}

// transforms translates the children of an element, in the order that the schema gives their outputs.
func (m *mapper) transforms(parent *element, s mapScope) {
	var list []*element
	outputs := map[*element]place{}
	for _, e := range parent.children {
		m.at = e.Position
		switch _, supported := transformParts[e.name]; {
		case isOperandOrNote(e):
		case !supported:
			m.refuse("%s is not supported in a map", e.name)
		case len(e.named("output")) != 1:
			m.refuse("%s must have one output", e.name)
		default:
			list, outputs[e] = append(list, e), m.locate(e.child("output").attrs["path"], s.out, s)
		}
	}
	slices.SortStableFunc(list, func(a, b *element) int { return slices.Compare(outputs[a].order, outputs[b].order) })
	for _, e := range list {
		m.transform(e, outputs[e], s)
	}
}

func (m *mapper) transform(e *element, out place, s mapScope) {
	for _, part := range e.children {
		if m.at = part.Position; !isOperandOrNote(part) && transformParts[e.name] != "*" && transformParts[e.name] != part.name {
			m.refuse("%s is not supported in a map", part.name)
		}
	}
	m.at, s.vars = e.Position, maps.Clone(s.vars)
	in := m.operands(e, s)
	if len(out.lists) > 0 && s.inLoop && strings.HasPrefix(out.code, "Output") {
		m.refuse("the output of %s is inside a repeating element, and is not relative to the foreach", e.name)
	}
	for _, array := range out.arrays {
		m.line("SET %s TYPE = JSON.Array;", array)
	}
	switch e.name {
	case "move", "passthrough":
		m.move(in, out)
		for _, override := range e.named("override") {
			m.transforms(override, s)
		}
	case "convert":
		m.convert(in, out)
	case "assign":
		m.assign(e.attrs["value"], out)
	case "function":
		var args []string
		for i, param := range e.named("param") {
			value := param.attrs["value"]
			if value != "" && len(args) < i {
				m.refuse("parameter %d of %s has no value", len(args)+1, e.attrs["ref"])
			}
			if value != "" {
				args = append(args, value)
			}
		}
		m.set(out, m.xpath(e.attrs["ref"]+"("+strings.Join(args, ", ")+")", s))
	case "expression":
		m.set(out, m.xpath(e.child("code").value(), s))
	default:
		m.nested(e, in, out, s)
	}
}

// operands binds the variables of a transform, and returns its main input.
func (m *mapper) operands(e *element, s mapScope) place {
	main, count := s.in, 0
	for _, input := range e.named("input") {
		p := m.locate(input.attrs["path"], s.in, s)
		if s.vars[input.attrs["var"]] = p; input.attrs["auxiliary"] != "true" {
			main, count = p, count+1
		}
	}
	if count != 1 && e.name != "assign" && e.name != "function" && e.name != "expression" {
		m.refuse("%s must have one input", e.name)
	}
	return main
}

func (m *mapper) move(in, out place) {
	switch {
	case in.code == out.code: // the Environment
	case len(in.lists) > 0 && out.many:
		m.refuse("a move from inside a list to a list is not supported: use a foreach")
	case in.many && out.many && in.json == out.json:
		m.line("SET %s[] = %s[];", out.code, in.code)
	case in.many && out.many, in.json != out.json && out.field.scalar == "" && len(in.field.children) > 0:
		m.refuse("a move of a structure or list between JSON and another domain is not supported")
	case out.field.scalar == "" || len(in.field.children) > 0 && len(out.field.children) > 0:
		m.line("SET %s = %s;", out.code, in.code)
	case in.json && out.json && in.field.scalar == out.field.scalar: // keeps null
		m.line("IF EXISTS(%[1]s) THEN SET %[2]s VALUE = %[1]s; END IF;", in.code, out.code)
	default:
		m.set(out, fieldValue(in))
	}
}

func (m *mapper) convert(in, out place) {
	switch to := out.field.scalar; {
	case in.many && out.many, to != "CHARACTER" && !isJSONType(to) && (to == "" || in.field.scalar != "CHARACTER"):
		m.refuse("convert is supported for one value, from a string or to a string, number or boolean")
	case to == "INTEGER":
		m.line("SET %s = CAST(TRUNCATE(CAST(%s AS DECIMAL), 0) AS INTEGER);", out.code, in.code)
	case isJSONType(to):
		m.line("SET %s = CAST(%s AS %s);", out.code, in.code, to)
	default:
		m.set(out, fieldValue(in))
	}
}

func (m *mapper) assign(value string, out place) {
	switch {
	case out.code == "OutputRoot.Properties.Persistence":
		m.line("SET %s = CAST(%s AS BOOLEAN);", out.code, quoteText(value))
	case out.json && out.field.scalar == "":
		m.refuse("the type of %s is not in the schemas of the map", out.code)
	default:
		m.set(out, operand{code: quoteText(value), scalar: "CHARACTER"})
	}
}

func isJSONType(scalar string) bool {
	return scalar == "INTEGER" || scalar == "DECIMAL" || scalar == "BOOLEAN"
}

// set casts where the domain shows the type of a value.
func (m *mapper) set(out place, v operand) {
	switch to := out.field.scalar; {
	case v.scalar == to:
	case out.json && isJSONType(to), out.code == "OutputRoot.BLOB.BLOB":
		v.code = "CAST(" + v.code + " AS " + to + ")"
	case out.json && to != "":
		v.code = v.characters()
	}
	m.line("SET %s = %s;", out.code, v.code)
}

// nested translates local and foreach.
func (m *mapper) nested(e *element, in, out place, s mapScope) {
	outer := m.indent
	source := m.beginLoops(in, e.name == "foreach")
	s.in = place{code: source, field: in.field, json: in.json}
	s.out = place{code: fmt.Sprint("target", m.variables), field: out.field, json: out.json, order: out.order}
	for _, input := range e.named("input") {
		if input.attrs["auxiliary"] != "true" {
			s.vars[input.attrs["var"]] = s.in
		}
	}
	s.vars[e.child("output").attrs["var"]], s.inLoop = s.out, s.inLoop || e.name == "foreach"
	m.line("DECLARE %s REFERENCE TO OutputRoot;", s.out.code)
	switch {
	case e.name == "local":
		m.line("CREATE FIELD %s AS %s;", out.code, s.out.code)
	case out.parent == "" || out.field.code != "":
		m.refuse("a foreach that makes several messages is not supported")
	default:
		m.line("CREATE LASTCHILD OF %s AS %s IDENTITY %s;", out.parent, s.out.code, m.stepCode(out.field))
	}
	for m.transforms(e, s); m.indent > outer; m.line("END FOR;") {
		m.indent--
	}
}

// beginLoops visits every occurrence of a field or, without all, the first if there is one. It returns the variable.
func (m *mapper) beginLoops(in place, all bool) (variable string) {
	paths, done := []string{in.code}, ""
	if all {
		paths = append(slices.Clip(in.lists), in.code)
	}
	for _, path := range paths {
		list := variable + strings.TrimPrefix(path, done)
		if all && in.parent != "" && !strings.HasSuffix(list, "]") {
			list += "[]"
		}
		m.variables++
		variable, done = fmt.Sprint("source", m.variables), path
		m.line("FOR %s AS %s DO", variable, list)
		m.indent++
	}
	return variable
}
