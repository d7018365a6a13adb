package esql

import (
	"cmp"
	"math"
	"slices"
)

// Paths at run time: finding elements, making them, changing them.

// startOf is the element at which a path begins; it is never nil.
func (m *machine) startOf(p *path) (*Node, error) {
	if p.v != nil {
		if n := m.slot(p.v).node; n != nil {
			return n, nil
		}
		if p.v.typ.kind >= rowKind && p.v.typ.kind != nsKind { // used before its DECLARE ran
			return m.inv.Environment, fail(0, "%s is used before its DECLARE", p.v.name)
		}
		return m.inv.Environment, fail(0, "%s is a variable of type %s and has no fields", p.v.name, p.v.typ)
	}
	if n := m.rootOf(p.root); n != nil {
		return n, nil
	}
	return m.inv.InputRoot, nil // an empty message has no body
}

func (m *machine) rootOf(r rootID) *Node {
	switch r {
	case rootInputRoot:
		return m.inv.InputRoot
	case rootInputBody:
		return m.inv.InputRoot.last
	case rootInputProperties:
		return m.inv.InputRoot.Child("Properties")
	case rootInputLE:
		return m.inv.InputLocalEnvironment
	case rootInputEL:
		return m.inv.InputExceptionList
	case rootOutputRoot:
		return m.inv.OutputRoot
	case rootOutputLE:
		return m.inv.OutputLocalEnvironment
	case rootOutputEL:
		return m.inv.OutputExceptionList
	}
	return m.inv.Environment
}

// matcher is a path element with everything evaluated.
type matcher struct {
	nameTest
	index indexMode
	n     int64
}

type nameTest struct {
	typ        Type
	hasType    bool
	class      bool // typ stands for every type of its class
	nsAny, any bool
	ns, name   string
}

func (w *nameTest) matches(c *Node) bool {
	switch {
	case !w.any && c.Name != w.name, !w.nsAny && c.Namespace != w.ns:
		return false
	case !w.hasType, w.typ == c.Type:
		return true
	case w.class, w.typ == TypeValue:
		return w.typ == c.Type.Class()
	case w.typ == XMLElement:
		return c.Type.isElement()
	}
	typ, _ := w.typ.cutBase64()
	return typ == c.Type || typ == XMLNSCField && c.Type == XMLNSCCDataField
}

func (m *machine) matcher(e *pathElem) (matcher, error) {
	w := matcher{nameTest: nameTest{typ: e.fixed, hasType: e.hasType, class: e.class, nsAny: e.nsMode == nsAny, any: e.any, name: e.name}, index: e.index}
	if e.typ != nil {
		v, err := e.typ.eval(m)
		if err != nil {
			return w, err
		}
		if v.kind != Integer {
			return w, fail(0, "an element type is %s, an INTEGER like XMLNSC.Attribute is expected", v)
		}
		w.typ = Type(v.n)
	}
	if e.nsMode == nsExpr {
		s, err := m.text(e.ns, "a namespace")
		if err != nil {
			return w, err
		}
		w.ns = s
	}
	if e.nameOf != nil {
		s, err := m.text(e.nameOf, "a field name")
		if err != nil {
			return w, err
		}
		w.name = s
	}
	if e.n != nil {
		v, err := e.n.eval(m)
		if err != nil {
			return w, err
		}
		if v = WholeAsInteger(v); v.kind != Integer {
			return w, fail(NumIndex, "an index is %s: it must be an INTEGER, CAST it", v.withType())
		}
		if v.n < 1 {
			return w, fail(NumIndex, "indexes start at 1; %d is not valid", v.n)
		}
		w.n = v.n
	}
	return w, nil
}

// text evaluates a name or another option, which must be CHARACTER.
func (m *machine) text(x expr, what string) (string, error) {
	v, err := x.eval(m)
	if err != nil {
		return "", err
	}
	if v.kind != Character {
		return "", fail(0, "%s is %s, a CHARACTER is expected", what, v.withType())
	}
	return v.Unpadded(), nil
}

// among finds the child of n that the matcher means, nil when there is none. count is the number of matches seen from the
// left when an index was counted.
func (m *machine) among(n *Node, w *matcher) (found *Node, count int64, err error) {
	if err := m.memory.Expand(n); err != nil {
		return nil, 0, err
	}
	want := max(w.n, 1)
	if w.index == indexRight || w.index == indexLast {
		if want == 1 && n.last != nil && w.matches(n.last) {
			return n.last, 1, nil
		}
		if _, count = m.nth(n, w, math.MaxInt64); count < want {
			return nil, count, nil
		}
		want = count - want + 1
	}
	found, count = m.nth(n, w, want)
	return found, count, nil
}

func (m *machine) nth(n *Node, w *matcher, want int64) (*Node, int64) {
	found, count, passed := n.nth(&w.nameTest, want)
	m.work(passed)
	m.memory.chargeIndex(n)
	return found, count
}

// find follows a path; nil when it does not resolve.
func (m *machine) find(p *path) (*Node, error) {
	n, err := m.startOf(p)
	if err != nil || n.disconnected || p.v == nil && m.rootOf(p.root) == nil {
		return nil, err
	}
	for i := range p.elems {
		w, err := m.matcher(&p.elems[i])
		if err != nil {
			return nil, err
		}
		if w.typ.Class() == TypeValue && w.n <= 1 && !n.value.IsNull() { // the parser keeps a leaf's text in the leaf itself
			n = &Node{Type: w.typ, value: n.value}
			continue
		}
		child, _, err := m.among(n, &w)
		if err != nil {
			return nil, err
		}
		if child == nil {
			if m.inv.Spy != nil {
				m.reportMiss(*p, i, n, w)
			}
			return nil, m.checkAbsent(n, w.name, i+1 < len(p.elems) || p.isFront)
		}
		n = child
	}
	return n, nil
}

// all gives the elements that a path with [] means.
func (m *machine) all(p *path) ([]*Node, error) {
	if !p.many {
		n, err := m.find(p)
		if n == nil || err != nil {
			return nil, err
		}
		return []*Node{n}, nil
	}
	n, w, err := m.listParent(p)
	if n == nil || err != nil {
		return nil, err
	}
	return m.matching(n, &w), nil
}

// matching returns the children of n that pass a test.
func (m *machine) matching(n *Node, w *matcher) (out []*Node) {
	passed := int64(0)
	for c := n.first; c != nil; c = c.next {
		if passed++; w.matches(c) {
			out = append(out, c)
		}
	}
	m.work(passed)
	return out
}

// listParent finds the element whose children a path with [] means.
func (m *machine) listParent(p *path) (*Node, matcher, error) {
	n, err := m.find(new(p.front()))
	if n == nil || err != nil {
		return nil, matcher{}, err
	}
	w, err := m.matcher(&p.elems[len(p.elems)-1])
	if err == nil {
		err = m.memory.Expand(n)
	}
	if m.inv.Spy != nil && err == nil {
		m.reportList(*p, n, w)
	}
	return n, w, err
}

// front is the path without its last element.
func (p *path) front() path {
	front := *p
	front.elems, front.many, front.isFront = p.elems[:len(p.elems)-1], false, true
	return front
}

// mutable refuses to change a tree that a program may only read.
func (m *machine) mutable(n *Node) error {
	r, passed := n, int64(0)
	for ; r.parent != nil; r = r.parent {
		passed++
	}
	m.work(passed)
	switch {
	case r == m.inv.InputRoot, r == m.inv.InputExceptionList && r != m.inv.OutputExceptionList:
		return fail(0, "%s belongs to an input tree and cannot be changed", n.Path())
	}
	return nil
}

// ensure follows a path and makes what is missing on it.
func (m *machine) ensure(p *path) (*Node, error) { return m.create(p, false) }

// create is ensure. With optional set, it returns nil at an element that cannot be created.
func (m *machine) create(p *path, optional bool) (*Node, error) {
	n, err := m.startOf(p)
	if n.disconnected { // what is written here is discarded
		n = &Node{Type: TypeName, deleted: true}
	} else if err == nil && p.v != nil && p.v.typ.kind == refKind {
		if err = m.mutable(n); err == nil && p.v.name != "" { // the unnamed reference is to a temporary row
			err = m.adopt(n)
		}
	}
	if err != nil {
		return nil, err
	}
	for i := range p.elems {
		w, err := m.matcher(&p.elems[i])
		if err != nil {
			return nil, err
		}
		c, count, err := m.among(n, &w)
		if err == nil && c == nil {
			if optional && (w.any || w.nsAny || w.n > count+1) {
				return nil, nil
			}
			c, err = m.makeChild(n, &w, count)
		}
		if err != nil {
			return nil, err
		}
		n = c
	}
	return n, nil
}

// makeChild appends what the matcher did not find; an index may be one more than there are.
func (m *machine) makeChild(n *Node, w *matcher, count int64) (*Node, error) {
	if name, ok := impliedNames[w.typ]; ok && w.any {
		w.any, w.nsAny, w.name = false, false, name
	}
	switch {
	case w.any:
		return nil, fail(0, "%s has no such child, and * cannot name a new one", n.Path())
	case w.n > count+1:
		return nil, fail(0, "%s[%d] cannot be created in %s, which has %d of them: the next is [%d]", w.name, w.n, n.Path(), count, count+1)
	case w.nsAny:
		return nil, fail(0, "*:%s cannot be created in %s: specify its namespace", w.name, n.Path())
	}
	c := &Node{Type: TypeName, Namespace: w.ns, Name: w.name}
	if w.hasType && w.typ != XMLElement {
		c.Type, c.base64 = w.typ.cutBase64()
	}
	if n == m.inv.OutputRoot {
		c.SetDomain(w.name)
	}
	if err := cmp.Or(checkNamespace(w.ns), m.memory.charge(n, c.Size())); err != nil {
		return nil, err
	}
	return n.Append(c), nil
}

// setValue gives an element a value, in place of any text among its children.
func (m *machine) setValue(n *Node, v Value) error {
	if err := cmp.Or(m.memory.Expand(n), m.memory.charge(n, v.size()-n.value.size())); err != nil {
		return err
	}
	for c, next := n.first, n; c != nil && n.value.IsNull(); c = next {
		wasNil := c.pristine && c.Namespace == SchemaInstance && c.Name == "nil" && v.Plain() != ""
		if next = c.next; c.Type.Class() == TypeValue || wasNil {
			m.memory.remove(c)
		}
	}
	m.dropStaleType(n, v, false)
	if n.Type == TypeName && (n.first == nil || !v.IsNull()) {
		n.setType(TypeNameValue)
	}
	n.SetValue(v)
	return nil
}

// store is SET target = v.
func (m *machine) store(target *path, v Value) error {
	if target.scalar() {
		return m.assign(target.v, v)
	}
	if v.IsNull() {
		return m.storeNull(target)
	}
	n, err := m.ensure(target)
	if err != nil {
		return err
	}
	if (n.first != nil || n.Type == JSONArray) && n.domainName() == "JSON" { // JSON cannot hold both a value and children
		m.memory.empty(n)
		n.setType(TypeNameValue)
	}
	if p := n.parent; n.Type.Class() == TypeValue && p != nil && !p.value.IsNull() && target.isFirstText() {
		m.memory.refund(p, p.value.size()) // reading that path gave the parent's value
		p.SetValue(Value{})
	}
	m.dropStaleType(n, v, true)
	defer target.keepType(n, n.Type)
	return m.setValue(n, v)
}

// keepType runs after an assignment. An XML element keeps a type that the path states, so that the path finds it again.
func (p *path) keepType(n *Node, before Type) {
	if n.Type == before || len(p.elems) == 0 || !before.isElement() || !n.Type.isElement() || n.domainName() == "JSON" {
		return
	}
	if e := &p.elems[len(p.elems)-1]; e.hasType && e.fixed != XMLElement {
		n.setType(before)
	}
}

func (p *path) isFirstText() bool {
	return len(p.elems) > 0 && p.elems[len(p.elems)-1].index == indexNone
}

// storeNull creates the path to the target, as every assignment does, and then deletes the target.
func (m *machine) storeNull(target *path) error {
	if len(target.elems) < 2 || target.root == rootOutputRoot && !m.isOutputBody(target.elems[0].name) {
		return m.deleteTarget(target)
	}
	parent, err := m.create(new(target.front()), true)
	if parent == nil || err != nil {
		return err
	}
	w, err := m.matcher(&target.elems[len(target.elems)-1])
	if err != nil {
		return err
	}
	n, _, err := m.among(parent, &w)
	if n != nil {
		m.memory.remove(n)
	}
	return err
}

// isOutputBody keeps the deletion of a field from adding a header or a second body.
func (m *machine) isOutputBody(name string) bool {
	for c := m.inv.OutputRoot.first; c != nil; c = c.next {
		if slices.Contains(bodyDomains, c.Name) {
			return c.Name == name
		}
	}
	return slices.Contains(bodyDomains, name) && name != "BLOB"
}

func (m *machine) deleteTarget(target *path) error {
	nodes, err := m.all(target)
	for _, n := range nodes {
		if target.v != nil && err == nil {
			err = m.mutable(n)
		}
		if err == nil {
			m.memory.remove(n)
		}
	}
	return err
}
