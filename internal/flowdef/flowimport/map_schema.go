package flowimport

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/textfile"
)

// maxSchemaSteps bounds the definitions that make up one type, which may refer to each other in a cycle.
const maxSchemaSteps = 10_000

// schemaField is an element, attribute or JSON member.
type schemaField struct {
	name, namespace string // the name of an attribute starts with @
	code            string // its ESQL path, if that does not follow from its parent's
	scalar          string // the ESQL type of its value, or ""
	repeats, json   bool
	open            bool // it may have children that no schema describes
	children        []*schemaField
	resolve         func() // fills scalar and children on first use, because types can be recursive
}

func (f *schemaField) resolved() *schemaField {
	if resolve := f.resolve; resolve != nil {
		f.resolve = nil
		resolve()
	}
	return f
}

func (f *schemaField) index(name string) int {
	return slices.IndexFunc(f.resolved().children, func(c *schemaField) bool { return c.name == name })
}

// schemaPart is an element of an XML schema, with the root of its document.
type schemaPart struct {
	*element
	schema *element
}

// schemas holds the XML and JSON schemas of a map.
type schemas struct {
	project   *project
	report    *Problems
	globals   map[string][]schemaPart // by kind and name
	loaded    map[*file]bool
	jsonTypes map[string]*jsonSchema
}

var scalarTypes = map[string]string{
	"int": "INTEGER", "integer": "INTEGER", "long": "INTEGER", "short": "INTEGER", "byte": "INTEGER", "positiveInteger": "INTEGER",
	"nonNegativeInteger": "INTEGER", "unsignedInt": "INTEGER", "decimal": "DECIMAL", "number": "DECIMAL", "double": "DECIMAL",
	"float": "DECIMAL", "boolean": "BOOLEAN", "date": "DATE", "time": "TIME", "dateTime": "TIMESTAMP", "hexBinary": "BLOB", "base64Binary": "BLOB",
}

func loadSchemas(source *file, root *element, report *Problems) schemas {
	s := schemas{source.project, report, map[string][]schemaPart{}, map[*file]bool{}, map[string]*jsonSchema{}}
	for _, e := range root.children {
		switch e.name {
		case "inlinedXMLSchema":
			s.addXML(&file{name: source.name, text: e.value()}, "")
		case "input", "output":
			s.load(source, strings.TrimPrefix(e.attrs["path"], "mbsharedlib://"), "")
		}
	}
	return s
}

// load reads a schema of the workspace. A missing one is reported where the map needs it.
func (s *schemas) load(from *file, path, namespace string) {
	path = unescape(path)
	beside := filepath.ToSlash(absolute(filepath.Join(filepath.Dir(from.name), path)))
	var found []*file
	for _, spelling := range []string{strings.TrimPrefix(beside, "/"), strings.TrimLeft(path, "./"), filepath.Base(path)} {
		if len(found) == 0 {
			found = s.project.findFiles(spelling, from)
		}
	}
	if len(found) == 0 || s.loaded[found[0]] {
		return
	}
	f := found[0]
	if len(found) > 1 {
		s.report.warnf(from.start(), "schema %s may be %s or %s; the first is used", path, f.name, found[1].name)
	}
	if s.loaded[f] = true; hasType(f.name, ".json") {
		s.addJSON(f)
	} else {
		s.addXML(f, namespace)
	}
}

// addXML indexes a schema. An included one without a namespace takes that of its includer.
func (s *schemas) addXML(f *file, namespace string) {
	root := parseXML(f, s.report).child("schema")
	root.attrs = merged(properties{"targetNamespace": namespace}, root.attrs)
	for _, e := range root.children {
		switch e.name {
		case "include":
			s.load(f, e.attrs["schemaLocation"], root.attrs["targetNamespace"])
		case "import":
			s.load(f, e.attrs["schemaLocation"], "")
		case "element", "attribute", "group", "attributeGroup", "simpleType", "complexType":
			key := strings.TrimPrefix(strings.TrimPrefix(e.name, "simple"), "complex") + " " + e.attrs["name"]
			s.globals[key] = append(s.globals[key], schemaPart{e, root})
		}
	}
}

func (s *schemas) global(kind, namespace, name string) (schemaPart, bool) {
	found := s.globals[kind+" "+name]
	for _, d := range found {
		if d.schema.attrs["targetNamespace"] == namespace || len(found) == 1 && namespace == "" {
			return d, true
		}
	}
	return schemaPart{}, false
}

func (d schemaPart) qualify(name string) (namespace, local string) {
	key := "xmlns"
	if prefix, local, ok := strings.Cut(name, ":"); ok {
		key, name = key+":"+prefix, local
	}
	return cmp.Or(d.attrs[key], d.schema.attrs[key]), name
}

func (s *schemas) globalElement(namespace, name string) *schemaField {
	if d, ok := s.global("element", namespace, name); ok {
		return s.declare(d, true)
	}
	return nil
}

func (s *schemas) declare(d schemaPart, global bool) *schemaField {
	f := &schemaField{name: d.attrs["name"]}
	if global || cmp.Or(d.attrs["form"], d.schema.attrs[d.name+"FormDefault"]) == "qualified" {
		f.namespace = d.schema.attrs["targetNamespace"]
	}
	if d.name == "attribute" {
		f.name = "@" + f.name
	}
	f.resolve = func() { s.collect(f, d, false, new(int)) }
	return f
}

// collect adds to f what a definition says about its content.
func (s *schemas) collect(f *schemaField, d schemaPart, repeats bool, steps *int) {
	if *steps += 1 + len(d.children); *steps > maxSchemaSteps {
		return
	}
	if namespace, name := d.qualify(cmp.Or(d.attrs["type"], d.attrs["base"])); name != "" {
		s.applyType(f, namespace, name, steps)
	}
	for _, e := range d.children {
		part, many := schemaPart{e, d.schema}, repeats || cmp.Or(e.attrs["maxOccurs"], "1") != "1"
		namespace, name := part.qualify(e.attrs["ref"])
		target, isReference := s.global(e.name, namespace, name)
		if isReference {
			part = target
		}
		switch e.name {
		case "annotation":
		case "element", "attribute":
			child := s.declare(part, isReference)
			child.repeats, f.children = many, append(f.children, child)
		default:
			s.collect(f, part, many, steps)
		}
	}
}

func (s *schemas) applyType(f *schemaField, namespace, name string, steps *int) {
	if namespace == "http://www.w3.org/2001/XMLSchema" && name != "anyType" {
		f.scalar = cmp.Or(scalarTypes[name], "CHARACTER")
	} else if d, ok := s.global("Type", namespace, name); ok {
		s.collect(f, d, false, steps)
	} else if item, ok := strings.CutPrefix(name, "JSONArray_"); ok {
		t := s.jsonTypes[item]
		if t == nil || t.Items == nil {
			t = &jsonSchema{Items: &jsonSchema{Ref: item, Type: item}}
		}
		s.applyJSON(f, t)
	} else {
		s.applyJSON(f, s.jsonTypes[name])
	}
}

// jsonSchema is a JSON schema, or the part of an OpenAPI document that holds some.
type jsonSchema struct {
	Ref                     string `json:"$ref"`
	Type                    any
	Items                   *jsonSchema
	Properties, Definitions map[string]*jsonSchema
	Components              struct{ Schemas map[string]*jsonSchema }
}

func (s *schemas) addJSON(f *file) {
	root := &jsonSchema{}
	err := f.load()
	if err == nil {
		err = cmp.Or(textfile.CheckEncoding(f.text), json.Unmarshal([]byte(f.text), root))
	}
	if _, partly := errors.AsType[*json.UnmarshalTypeError](err); err != nil && !partly {
		s.report.errorf(f.start(), "%v", err)
	}
	s.jsonTypes[stem(f.name)] = root
	maps.Copy(s.jsonTypes, root.Definitions)
	maps.Copy(s.jsonTypes, root.Components.Schemas)
}

func (s *schemas) applyJSON(f *schemaField, t *jsonSchema) {
	if t == nil {
		return
	}
	t = cmp.Or(s.jsonTypes[filepath.Base(t.Ref)], t)
	add := func(name string, t *jsonSchema, repeats bool) {
		child := &schemaField{name: name, repeats: repeats, open: true}
		child.resolve = func() { s.applyJSON(child, t) }
		f.children = append(f.children, child)
	}
	if t.Items != nil {
		add("Item", t.Items, true)
	}
	for name, member := range t.Properties {
		add(name, member, false)
	}
	for _, name := range []string{"boolean", "integer", "number", "string"} {
		if strings.Contains(fmt.Sprint(t.Type), name) { // it may be a list, with "null"
			f.scalar = cmp.Or(scalarTypes[name], "CHARACTER")
		}
	}
}
