package esql

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
)

// Field is an element of a tree, as qmgrd flow run lists it.
type Field struct {
	Path   string // a field reference
	Depth  int    // 0 for a child of the root
	Value  Value
	Mark   string // what the path and the value do not show, such as "array"
	IsNull bool   // it holds NULL
	IsLeaf bool
}

// String returns the path and the content.
func (f Field) String() string {
	text := f.Path
	if f.Mark != "" {
		text += " (" + f.Mark + ")"
	}
	if f.IsNull || !f.Value.IsNull() {
		text += " = " + f.Value.String()
	}
	return text
}

// Fields lists up to limit elements below a root, in document order. Each path begins with start, and prefix is as in a Spy.
// It parses copies of unparsed bodies, and so changes nothing.
func Fields(root *Node, start string, prefix func(uri string) string, limit int) (fields []Field) {
	var walk func(parent *Node, path string, depth int)
	walk = func(parent *Node, path string, depth int) {
		counts := map[string]int{}
		for n := parent.first; n != nil && len(fields) < limit; n = n.next {
			name := typeTests[n.Type] + n.spelling(prefix)
			if counts[name]++; counts[name] > 1 || parent.Type == JSONArray {
				name += fmt.Sprintf("[%d]", counts[name])
			}
			content, mark := n, ""
			if n.isLazy() {
				content = n.Clone()
				if err := new(Memory).Expand(content); err != nil {
					mark = err.Error()
				}
			}
			if n.Type == JSONArray || content.first == nil && n.isJSONContainer() {
				mark = n.typeMark()
			}
			fields = append(fields, Field{path + name, depth, n.value, mark, n.Type == TypeNameValue && n.isNull(), content.first == nil})
			walk(content, path+name+".", depth+1)
		}
	}
	walk(root, start, 0)
	return fields
}

// typeTests tell the children that are not elements from those that are.
var typeTests = map[Type]string{XMLNSCAttribute: "(XMLNSC.Attribute)", XMLNSCNamespaceDecl: "(XMLNSC.NamespaceDecl)",
	XMLNSCValue: "(XMLNSC.Value)", XMLNSCCDataValue: "(XMLNSC.CDataValue)", XMLNSCComment: "(XMLNSC.Comment)",
	XMLNSCInstruction: "(XMLNSC.ProcessingInstruction)", XMLNSCXMLDeclaration: "(XMLNSC.XmlDeclaration)"}

// spelling returns the element's name as a path has it.
func (n *Node) spelling(prefix func(uri string) string) string {
	switch {
	case n.Name == "":
		return "*"
	case n.Namespace == "":
		return quoteName(n.Name)
	case prefix(n.Namespace) != "":
		return prefix(n.Namespace) + ":" + quoteName(n.Name)
	}
	return "{'" + strings.ReplaceAll(n.Namespace, "'", "''") + "'}:" + quoteName(n.Name)
}

var plainName = lazy.Regexp(`^[A-Za-z_][A-Za-z0-9_]*$`)

func quoteName(name string) string {
	if plainName().MatchString(name) {
		return name
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}
