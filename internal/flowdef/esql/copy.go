package esql

import (
	"cmp"
	"slices"
	"strings"
)

// copier copies trees. A parsed body that has not changed is copied as its bytes.
type copier struct {
	generic bool // drop the types of the source's domain
	toJSON  bool // the attributes of an element with text stay attributes, which JSON omits
	weigh   bool // count source bytes, because the copy may outlive the message that they came with
}

// Clone copies n with all that is below it.
func (n *Node) Clone() *Node { return copier{}.clone(n) }

func (k copier) asBytes(n *Node) bool {
	s := n.source()
	return s != nil && (!n.extra.expanded || s.domain != nil && !k.generic)
}

func (k copier) weight(n *Node) int64 {
	if s := n.source(); s != nil && (k.weigh || n.extra.weight > 0) {
		return int64(len(s.data))
	}
	return 0
}

// walk visits top and what must be copied below it. up is the number of levels from the previous element to the parent.
func (k copier) walk(top *Node, visit func(n *Node, up int)) {
	for n, up := top, 0; ; {
		visit(n, up)
		if n.first != nil && !k.asBytes(n) {
			n, up = n.first, 0
			continue
		}
		for up = 1; n != top && n.next == nil; up++ {
			n = n.parent
		}
		if n == top {
			return
		}
		n = n.next
	}
}

// cost is the memory that a copy of the content of top takes.
func (k copier) cost(top *Node) (size int64) {
	k.walk(top, func(n *Node, _ int) { size += n.bareSize() + n.value.size() + k.weight(n) })
	return size - top.bareSize()
}

func (k copier) clone(top *Node) *Node {
	var at *Node
	k.walk(top, func(n *Node, up int) {
		for range up {
			at = at.parent
		}
		c := k.alone(n)
		if at != nil {
			at.link(c, at.last, nil)
		}
		at = c
	})
	return at.root()
}

func (k copier) alone(n *Node) *Node {
	c := &Node{Type: n.Type, pristine: n.pristine, base64: n.base64 && !k.generic, Namespace: n.Namespace, Name: n.Name, value: n.value}
	if k.generic && !n.IsAnnotation() && !(k.toJSON && n.IsAttributeOfText()) {
		c.Type = n.Type.Class()
	}
	if s := n.source(); s != nil {
		c.extra = &extra{weight: k.weight(n), expanded: !k.asBytes(n)}
		if !k.generic || n.isLazy() {
			c.extra.source = s
		}
	}
	c.SetDomain(n.Domain())
	return c
}

// SchemaInstance is the namespace of xsi:nil and xsi:type.
const SchemaInstance = "http://www.w3.org/2001/XMLSchema-instance"

// propertyTypes are the values of the dt attribute in an MQRFH2 folder.
var propertyTypes = strings.Fields("string boolean bin.hex i1 i2 i4 i8 int r4 r8")

// IsAnnotation reports whether an XML item describes its parent and is not data of its own.
func (n *Node) IsAnnotation() bool {
	switch n.Type {
	case XMLNSCNamespaceDecl, XMLNSCComment, XMLNSCInstruction, XMLNSCDocumentType:
		return true
	case XMLNSCAttribute:
		return n.Namespace == SchemaInstance || n.Name == "dt" && slices.Contains(propertyTypes, n.value.s)
	}
	return false
}

// IsAttributeOfText reports whether n is an XML attribute of an element that has text.
func (n *Node) IsAttributeOfText() bool {
	return n.Type == XMLNSCAttribute && n.parent != nil && strings.TrimSpace(n.parent.value.Plain()) != ""
}

// Assign makes n hold a copy of what src holds, as SET does.
func (mem *Memory) Assign(n, src *Node) error {
	return mem.assign(n, src, n.parent != nil)
}

func (mem *Memory) assign(n, src *Node, weigh bool) error {
	from, to := src.domainName(), n.domainName()
	if s := src.source(); s != nil && from == "" { // a body that was parked in the Environment
		from = s.name
	}
	k := copier{generic: from != "" && to != "" && family(from) != family(to), toJSON: to == "JSON", weigh: weigh}
	if k.generic {
		if err := mem.Expand(src); err != nil {
			return err
		}
	}
	if err := mem.charge(n, k.cost(src)); err != nil {
		return err
	}
	c := k.clone(src) // first, because src may be inside n
	mem.empty(n)
	n.takeChildren(c)
	c.SetDomain(n.Domain())
	n.value, n.extra, n.pristine = c.value, c.extra, c.pristine && c.source() != nil
	n.base64 = n.base64 || c.base64
	switch {
	case n.Type == JSONArray && n.first == nil && strings.TrimSpace(n.value.Plain()) != "": // an array cannot hold a value
		n.setType(TypeNameValue)
	case n.Type != TypeName && n.Type != TypeNameValue: // a particular type stays
	case c.Type == JSONArray, c.Type.isElement():
		n.setType(c.Type)
	case c.Type.Class() == TypeName:
		n.setType(TypeName)
	default:
		n.setType(TypeNameValue)
	}
	return nil
}

// copyInto makes n hold what src holds; its own name and place stay. An owned src is used up.
func (m *machine) copyInto(n, src *Node, owned bool) error {
	if n == src {
		return nil
	}
	if err := m.memory.assign(n, src, n.root() != m.inv.OutputRoot); err != nil {
		return err
	}
	if owned {
		m.memory.remove(src)
	}
	for c := n.first; c != nil && n == m.inv.OutputRoot; c = c.next {
		c.SetDomain(cmp.Or(c.Domain(), c.Name))
	}
	return nil
}

// family is the same for domains that share their element types.
func family(domain string) string {
	switch domain {
	case "XMLNSC", "XMLNS":
		return "XML"
	case "MQRFH2C":
		return "MQRFH2"
	}
	return domain
}
