package flowimport

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// properties are the values of a node or flow, by their names in the toolkit.
type properties = map[string]string

func setProperty(table map[string]properties, owner, name, value string) {
	if table[owner] == nil {
		table[owner] = properties{}
	}
	table[owner][name] = value
}

// merged combines sets of properties. Later ones win.
func merged(sets ...properties) properties {
	all := properties{}
	for _, set := range sets {
		maps.Copy(all, set)
	}
	return all
}

// flowFile is a parsed .msgflow or .subflow file.
type flowFile struct {
	*file
	schemaPrefix  string // "schema." or empty
	qualifiedName string // schema.name
	nodes         []fileNode
	wires         []*element
	defaults      properties // of promoted and user-defined properties
	declared      map[string]bool
	promoted      map[*element][]promotion // by node
	references    *references
	hasEnds       bool // has the Input or Output nodes of a subflow
	inlined       bool // has been converted, alone or inside another flow
	problems      Problems
}

func (flow *flowFile) isSubflow() bool { return flow.hasEnds || hasType(flow.name, ".subflow") }

// fileNode is a node as the toolkit saved it.
type fileNode struct {
	Position
	element   *element
	id, label string
	kind      string // MQInput, the path of a subflow, or subflowEnd
	props     properties
	rows      []*element // of its property tables
}

const subflowEnd = "eflow"

func (n fileNode) isSubflow() bool { return hasType(n.kind, ".subflow", ".msgflow") }

func (w *workspace) parseFlow(f *file) *flowFile {
	if w.flowFiles[f] == nil {
		w.flowFiles[f] = parseFlow(f)
	}
	return w.flowFiles[f]
}

func parseFlow(f *file) *flowFile {
	flow := &flowFile{file: f, defaults: properties{}, declared: map[string]bool{}, promoted: map[*element][]promotion{}}
	flow.references = newReferences(&element{})
	if hasType(f.name, ".cmf") {
		flow.problems.blockf(f.start(), "compiled flows",
			`compiled flows are not supported: build the BAR file without "Compile and in-line resources"`)
		return flow
	}
	root := parseXML(f, &flow.problems).child("EPackage")
	if len(flow.problems) == 0 && len(root.find("composition")) == 0 {
		flow.problems.blockf(f.start(), unreadable, "not a message flow: it has no composition element")
	}
	flow.references = newReferences(root)
	uri := root.attrs["nsURI"]
	flow.schemaPrefix = strings.ReplaceAll(uri[:strings.LastIndex(uri, "/")+1], "/", ".")
	flow.qualifiedName = flow.schemaPrefix + stem(f.name)
	for _, e := range root.find("nodes") {
		n := parseNode(e, root)
		flow.nodes, flow.hasEnds = append(flow.nodes, n), flow.hasEnds || n.kind == subflowEnd
	}
	flow.wires = root.find("connections")
	flow.parseProperties(root)
	return flow
}

func parseNode(e, root *element) fileNode {
	translation := e.child("translation").attrs
	n := fileNode{Position: e.Position, element: e, id: e.attrs["xmi:id"], props: properties{}}
	n.label = cmp.Or(translation["string"], translation["key"], n.id)
	n.kind, _, _ = strings.Cut(e.attrs["xmi:type"], ":")
	if !n.isSubflow() {
		n.kind = strings.TrimSuffix(strings.TrimPrefix(n.kind, "ComIbm"), ".msgnode")
	} else if path := root.attrs["xmlns:"+n.kind]; path != "" {
		n.kind = unescape(path)
	}
	for name, value := range e.attrs {
		if !strings.Contains(name, ":") && name != "location" && name != "rotation" {
			n.props[name] = value
		}
	}
	n.rows = slices.DeleteFunc(slices.Clone(e.children), func(c *element) bool {
		return slices.Contains([]string{"translation", "shortDescription", "longDescription", "monitorEvents", "nsMappingTable"}, c.name)
	})
	if len(e.find("monitorEvents")) > 0 {
		n.props["monitorEvents"] = "true"
	}
	return n
}

func (flow *flowFile) parseProperties(root *element) {
	for _, e := range root.find("eStructuralFeatures") {
		name := e.attrs["name"]
		if name == "" {
			flow.problems.warnf(e.Position, "a property without a name is ignored")
			continue
		}
		flow.declared[name] = true
		if value, ok := e.attrs["defaultValueLiteral"]; ok {
			flow.defaults[name] = value
		}
	}
	for _, link := range root.find("attributeLinks") {
		flow.parsePromotion(link)
	}
}
