package esql

import (
	"cmp"
	"slices"
)

// Statements that change trees: SET, CREATE, DELETE, MOVE, ATTACH, DETACH.

func (s *setStmt) exec(m *machine) (flow, error) {
	if s.part != "" {
		return flow{}, s.setPart(m)
	}
	if s.target.many {
		return flow{}, m.storeList(s.target, s.x)
	}
	if src, ok := s.x.(*path); ok && !s.target.scalar() && !(src.scalar()) && (src.v == nil || src.v.typ.kind != nsKind) {
		return flow{}, m.storeField(s.target, src)
	}
	if field, ok := s.x.(*evaluatedField); ok {
		return flow{}, m.storeCopy(s.target, field.nodes[0])
	}
	if row, ok := s.x.(*rowExpr); ok {
		return flow{}, m.storeRow(s.target, row)
	}
	if l, ok := s.x.(listExpr); ok && !s.target.scalar() {
		if _, isPath := l.(*path); !isPath {
			return flow{}, m.storeOne(s.target, l)
		}
	}
	if c, ok := s.x.(*listCall); ok && c.name == "THE" && !s.target.scalar() {
		return flow{}, m.storeOne(s.target, c.of)
	}
	mark := m.memory.Mark()
	v, err := s.x.eval(m)
	if m.memory.Restore(mark); err != nil {
		return flow{}, err
	}
	return flow{}, m.store(s.target, v)
}

// setPart changes the type, the names or only the value of a field.
func (s *setStmt) setPart(m *machine) error {
	v, err := s.x.eval(m)
	if err != nil {
		return err
	}
	n, err := m.ensure(s.target)
	if err != nil {
		return err
	}
	if s.part == "VALUE" {
		defer s.target.keepType(n, n.Type)
		return m.setValue(n, v)
	}
	return m.setName(n, s.part, v)
}

func (m *machine) setName(n *Node, part string, v Value) error {
	switch {
	case part == "TYPE" && v.kind != Integer:
		return fail(0, "TYPE is %s, an INTEGER like XMLNSC.Attribute is expected", v)
	case part == "TYPE":
		n.declareType(Type(v.n))
		return nil
	case v.kind != Character && !v.IsNull():
		return fail(0, "%s is %s, a CHARACTER is expected", part, v.withType())
	case part == "NAME":
		return m.rename(n, n.Namespace, v.Unpadded())
	}
	return m.rename(n, v.Unpadded(), n.Name)
}

func (m *machine) rename(n *Node, namespace, name string) error {
	if n.Namespace == namespace && n.Name == name {
		return nil
	}
	if err := cmp.Or(checkNamespace(namespace), m.memory.charge(n, nameSize(namespace, name)-nameSize(n.Namespace, n.Name))); err != nil {
		return err
	}
	n.setIdentity(n.Type, namespace, name)
	return nil
}

// maxNamespace limits the namespaces that a program gives to elements.
const maxNamespace = 2048

func checkNamespace(uri string) error {
	if len(uri) > maxNamespace {
		return fail(0, "a namespace of %d bytes exceeds the limit of %d", len(uri), maxNamespace)
	}
	return nil
}

// storeField is SET field = field: value and children are copied; what does not exist deletes.
func (m *machine) storeField(target, src *path) error {
	from, err := m.findSource(src)
	if err != nil {
		return err
	}
	return m.storeCopy(target, from)
}

// findSource is find for a field that is to be copied. The body of an unsupported domain is an error.
func (m *machine) findSource(src *path) (*Node, error) {
	from, err := m.find(src)
	if from == nil && err == nil {
		if body := m.missingBody(src); body != nil {
			err = m.memory.Expand(body)
		}
	}
	return from, err
}

// storeCopy copies a field, which may be nil, to the target.
func (m *machine) storeCopy(target *path, from *Node) error {
	if from == nil {
		return m.storeNull(target)
	}
	if from.value.IsNull() && from.first == nil && !from.isLazy() && from.Type.Class() == TypeNameValue {
		return m.storeNull(target) // a field that holds NULL
	}
	to, err := m.ensureLike(target, from)
	if err != nil {
		return err
	}
	defer target.keepType(to, to.Type)
	return m.copyInto(to, from, false)
}

// ensureLike is ensure, but a target that ends with * takes name and type of the source when it must be made: the usual
// CopyMessageHeaders says SET OutputRoot.*[i] = InputRoot.*[i].
func (m *machine) ensureLike(target *path, src *Node) (*Node, error) {
	last := len(target.elems) - 1
	if last < 0 || !target.elems[last].any {
		return m.ensure(target)
	}
	parent, err := m.ensure(new(target.front()))
	if err != nil {
		return nil, err
	}
	w, err := m.matcher(&target.elems[last])
	if err != nil {
		return nil, err
	}
	n, count, err := m.among(parent, &w)
	if n != nil || err != nil {
		return n, err
	}
	w.any, w.nsAny, w.name, w.ns = false, false, src.Name, src.Namespace
	if !w.hasType {
		w.hasType, w.typ = true, src.Type
	}
	if n, err = m.makeChild(parent, &w, count); err == nil && src.Domain() != "" {
		n.SetDomain(src.Domain())
	}
	return n, err
}

// storeOne is SET field = the first of a list of elements.
func (m *machine) storeOne(target *path, l listExpr) error {
	nodes, owned, err := l.list(m)
	if err != nil {
		return err
	}
	if len(nodes) == 0 {
		return m.storeNull(target)
	}
	if n := nodes[0]; n.first == nil && !n.isLazy() {
		return m.store(target, n.value)
	}
	to, err := m.ensure(target)
	if err != nil {
		return err
	}
	defer target.keepType(to, to.Type)
	return m.copyInto(to, nodes[0], owned)
}

// storeList is SET field[] = list: the fields that were there go, the new ones take their name.
func (m *machine) storeList(target *path, x expr) error {
	var nodes []*Node
	var owned bool
	var err error
	if l, ok := x.(listExpr); ok {
		if nodes, owned, err = l.list(m); err != nil {
			return err
		}
	}
	last := len(target.elems) - 1
	parent, err := m.ensure(new(target.front()))
	if err != nil {
		return err
	}
	w, err := m.matcher(&target.elems[last])
	if err != nil {
		return err
	}
	if w.any && owned && len(nodes) > 0 {
		return fail(0, "*[] has no name for the new fields: specify one")
	}
	made := make([]*Node, 0, len(nodes))
	for _, n := range nodes { // copied before anything is deleted: the source may be the target
		c := &Node{Type: TypeName, Namespace: w.ns, Name: w.name}
		if w.any {
			c.Type, c.Namespace, c.Name = n.Type, n.Namespace, n.Name
			c.SetDomain(n.Domain())
		}
		if w.hasType && w.typ != XMLElement {
			c.Type, c.base64 = w.typ.cutBase64()
		}
		err := m.prepare(c, parent, func() error {
			defer target.keepType(c, c.Type)
			return m.copyInto(c, n, owned)
		})
		if err != nil {
			for _, c := range made {
				m.memory.refund(parent, c.Size()+c.treeSize())
			}
			return err
		}
		made = append(made, c)
	}
	if err := m.deleteTarget(target); err != nil {
		return err
	}
	for _, c := range made {
		parent.Append(c)
	}
	return nil
}

// prepare fills a new element as if it were a child of parent already, for its domain and its memory.
func (m *machine) prepare(n, parent *Node, fill func() error) error {
	if err := m.memory.charge(parent, n.Size()); err != nil {
		return err
	}
	n.parent = parent
	err := fill()
	if n.parent = nil; err != nil {
		m.memory.refund(parent, n.Size()+n.treeSize())
	}
	return err
}

func (s *createStmt) exec(m *machine) (flow, error) {
	at, err := m.ensure(s.of)
	if err != nil {
		return flow{}, err
	}
	if s.pos == posField {
		if err = s.fill(m, at, nil); err == nil && s.as != nil {
			*m.slot(s.as) = variable{node: at, moved: true}
		}
		return flow{}, err
	}
	if at.parent == nil && (s.pos == posPrevious || s.pos == posNext) {
		return flow{}, fail(0, "%s is the root of a tree and has no siblings", s.of.name)
	}
	n := &Node{Type: TypeName}
	if s.repeat {
		n.Type, n.base64, n.Name, n.Namespace = at.Type, at.base64, at.Name, at.Namespace
	}
	if s.domain != nil {
		name, err := m.text(s.domain, "DOMAIN")
		if err != nil {
			return flow{}, err
		}
		n.SetDomain(cmp.Or(name, "BLOB"))
		n.Name = n.Domain()
	}
	parent := at
	if s.pos == posPrevious || s.pos == posNext {
		parent = at.parent
	}
	if err := m.memory.Expand(parent); err != nil {
		return flow{}, err
	}
	if err := m.prepare(n, parent, func() error { return s.fill(m, n, siblingBefore(s.pos, at)) }); err != nil {
		return flow{}, err
	}
	place(n, s.pos, at)
	if s.as != nil {
		*m.slot(s.as) = variable{node: n, moved: true}
	}
	return flow{}, nil
}

// expandFor parses what a new child would stand beside.
func (m *machine) expandFor(at *Node, pos position) error {
	if (pos == posFirst || pos == posLast) && at.isLazy() {
		return m.memory.Expand(at)
	}
	return nil
}

// siblingBefore returns the element that a new one will follow, or nil.
func siblingBefore(pos position, at *Node) *Node {
	switch pos {
	case posLast:
		return at.last
	case posPrevious:
		return at.prev
	case posNext:
		return at
	}
	return nil
}

func place(n *Node, pos position, at *Node) {
	switch pos {
	case posFirst:
		at.insert(n, nil, at.first)
	case posLast:
		at.insert(n, at.last, nil)
	case posPrevious:
		at.parent.insert(n, at.prev, at)
	case posNext:
		at.parent.insert(n, at, at.next)
	}
}

// fill applies the clauses of CREATE to an element. before is the sibling that it will follow, or nil.
func (s *createStmt) fill(m *machine, n, before *Node) error {
	if s.from != nil {
		src, err := m.find(s.from)
		if err == nil && src != nil {
			if s.pos != posField && n.domainName() == "" {
				n.SetDomain(src.Domain())
			}
			if n.Name == "" {
				n.setType(src.Type)
				err = m.rename(n, src.Namespace, src.Name)
			}
			err = cmp.Or(err, m.copyInto(n, src, false))
		}
		if err != nil {
			return err
		}
	}
	if err := m.applyNames(&s.names, n); err != nil {
		return err
	}
	if s.value != nil {
		v, err := s.value.eval(m)
		if err != nil {
			return err
		}
		if err := m.setValue(n, v); err != nil {
			return err
		}
	}
	switch {
	case s.parse == nil:
		return nil
	case s.domain != nil:
		return m.parseInto(n, before, s.parse)
	}
	return s.parseElement(m, n)
}

// parseElement is PARSE without DOMAIN: the parser is that of the tree around, and n becomes the element that the bytes hold.
func (s *createStmt) parseElement(m *machine, n *Node) error {
	top := NewPart(n.domainName())
	if err := m.parseInto(top, nil, s.parse); err != nil {
		return err
	}
	src := top.last
	for src != nil && src.IsAnnotation() {
		src = src.prev
	}
	if src == nil {
		return nil
	}
	n.setType(src.Type)
	if err := cmp.Or(m.rename(n, src.Namespace, src.Name), m.copyInto(n, src, true)); err != nil {
		return err
	}
	return m.applyNames(&s.names, n)
}

func (m *machine) parseInto(n, before *Node, c *parseClause) error {
	v, err := c.data.eval(m)
	if err != nil || v.IsNull() {
		return err
	}
	if !v.kind.isString() {
		return fail(0, "PARSE takes a BLOB, BIT or CHARACTER, not %s", v.withType())
	}
	o, err := m.parseOptions(c, before)
	if err != nil {
		return err
	}
	d, err := m.domain(n.Domain())
	if err != nil {
		return err
	}
	if v.kind == Character {
		o.CCSID = cmp.Or(o.CCSID, 1208)
	}
	if v, err = castTo(v, typeOf(Blob), castOptions{hasCCSID: true, page: o.CodePage(), charsets: m.inv.Charsets}); err != nil {
		return err
	}
	m.memory.empty(n)
	if err := m.memory.charge(n, v.size()); err != nil {
		return err
	}
	n.SetUnparsed(d, []byte(v.s), o)
	n.extra.weight = v.size()
	if err = m.memory.Expand(n); slices.Contains(headerDomains, n.Domain()) {
		n.touch() // the bytes may go on after the header
	}
	return err
}

func (m *machine) applyNames(c *nameClause, n *Node) error {
	if c.identity != nil {
		w, err := m.matcher(c.identity)
		if err != nil {
			return err
		}
		if w.hasType {
			n.declareType(w.typ)
		}
		if w.any {
			return nil
		}
		return m.rename(n, w.ns, w.name)
	}
	for _, part := range [3]struct {
		x    expr
		name string
	}{{c.typ, "TYPE"}, {c.ns, "NAMESPACE"}, {c.name, "NAME"}} {
		if part.x == nil {
			continue
		}
		v, err := part.x.eval(m)
		if err == nil {
			err = m.setName(n, part.name, v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *deleteStmt) exec(m *machine) (flow, error) {
	n, err := m.find(s.of)
	if n == nil || err != nil {
		return flow{}, err
	}
	switch s.pos {
	case posFirst, posLast:
		if err := m.expandFor(n, s.pos); err != nil {
			return flow{}, err
		}
		if s.pos == posFirst {
			n = n.first
		} else {
			n = n.last
		}
	case posPrevious:
		n = n.prev
	case posNext:
		n = n.next
	}
	if n == nil {
		return flow{}, nil
	}
	if s.of.v != nil {
		if err := m.mutable(n); err != nil {
			return flow{}, err
		}
	}
	n.disconnect()
	m.memory.remove(n)
	return flow{}, nil
}

func (s *moveStmt) exec(m *machine) (flow, error) {
	ref := m.slot(s.ref)
	if s.to != nil {
		n, err := m.find(s.to)
		if err != nil {
			return flow{}, err
		}
		ref = m.slot(s.ref) // a call in the path may have moved the slots
		if ref.moved = n != nil; ref.moved {
			ref.node = n
		} else if body := m.missingBody(s.to); body != nil {
			ref.node = body
		}
		return flow{}, nil
	}
	cur := ref.node
	if cur == nil {
		return flow{}, fail(0, "%s is used before its DECLARE", s.ref.name)
	}
	if ref.moved = false; cur.disconnected {
		return flow{}, nil
	}
	w, err := s.wanted(m, cur)
	if err != nil {
		return flow{}, err
	}
	if err := m.expandFor(cur, s.pos); err != nil {
		return flow{}, err
	}
	n, next := moveFrom(cur, s.pos)
	exactType := s.repeatType && cur.domainName() == "XMLNSC" // there, a leaf and a folder have different types
	for n != nil && (!w.matches(n) || exactType && n.Type != cur.Type) {
		n = next(n)
	}
	ref = m.slot(s.ref) // evaluating names may have moved the slots
	if n != nil {
		ref.node, ref.moved = n, true
	}
	return flow{}, nil
}

// moveFrom is the first candidate and the way to the next one.
func moveFrom(cur *Node, pos position) (*Node, func(*Node) *Node) {
	switch pos {
	case posParent:
		return cur.parent, (*Node).Parent
	case posFirst:
		return cur.first, (*Node).Next
	case posLast:
		return cur.last, (*Node).Prev
	case posPrevious:
		return cur.prev, (*Node).Prev
	}
	return cur.next, (*Node).Next
}

// wanted is what MOVE stops at.
func (s *moveStmt) wanted(m *machine, cur *Node) (matcher, error) {
	w := matcher{nameTest: nameTest{any: true, nsAny: s.names.name == nil || s.names.anyNamespace, class: s.names.class}}
	if s.repeatType {
		if w.hasType, w.typ = true, cur.Type; cur.Type.isElement() {
			w.typ = XMLElement
		}
	}
	if s.repeatName {
		w.any, w.nsAny, w.name, w.ns = false, false, cur.Name, cur.Namespace
	}
	if s.names.identity != nil {
		return m.matcher(s.names.identity)
	}
	if s.names.typ != nil {
		v, err := s.names.typ.eval(m)
		if err != nil || v.kind != Integer {
			return w, orFail(err, "TYPE is %s, an INTEGER like XMLNSC.Attribute is expected", v)
		}
		w.hasType, w.typ = true, Type(v.n)
	}
	if s.names.ns != nil {
		ns, err := m.text(s.names.ns, "NAMESPACE")
		if err != nil {
			return w, err
		}
		w.nsAny, w.ns = false, ns
	}
	if s.names.name != nil {
		name, err := m.text(s.names.name, "NAME")
		if err != nil {
			return w, err
		}
		w.any, w.name = false, name
	}
	return w, nil
}

func (s *attachStmt) exec(m *machine) (flow, error) {
	n := m.slot(s.ref).node
	at, err := m.ensure(s.to)
	if err != nil {
		return flow{}, err
	}
	switch {
	case n == nil:
		return flow{}, fail(0, "%s is used before its DECLARE", s.ref.name)
	case n.disconnected:
		return flow{}, nil
	case n.parent != nil:
		return flow{}, fail(0, "%s is still attached to %s: DETACH it first", s.ref.name, n.parent.Path())
	case at.root() == n:
		return flow{}, fail(0, "%s cannot be attached inside itself", s.ref.name)
	case at.parent == nil && (s.pos == posPrevious || s.pos == posNext):
		return flow{}, fail(0, "%s is the root of a tree and has no siblings", s.to.name)
	case m.isRoot(n):
		return flow{}, fail(0, "%s points to the root of a tree, which cannot be attached", s.ref.name)
	}
	if err := m.expandFor(at, s.pos); err != nil {
		return flow{}, err
	}
	if m.disown(n); m.memory.ownerOf(n) != nil {
		return flow{}, fail(0, "%s points to the root of a tree, which cannot be attached", s.ref.name)
	}
	for c := n; c != nil; c = step(c, n) {
		if c.source() != nil {
			c.extra.weight = copier{weigh: at.root() != m.inv.OutputRoot}.weight(c)
		}
	}
	if err := m.memory.charge(at, n.Size()+n.treeSize()); err != nil {
		return flow{}, err
	}
	place(n, s.pos, at)
	return flow{}, nil
}

func (m *machine) isRoot(n *Node) bool {
	for r := rootInputRoot; r <= rootEnvironment; r++ {
		if n == m.rootOf(r) && n.parent == nil {
			return true
		}
	}
	return false
}

func (s *detachStmt) exec(m *machine) (flow, error) {
	n, err := m.find(s.of)
	if n == nil || err != nil {
		return flow{}, err
	}
	if n.parent == nil {
		return flow{}, fail(0, "%s is not attached", s.of)
	}
	if err := m.mutable(n); err != nil {
		return flow{}, err
	}
	m.memory.refund(n, n.Size()+n.treeSize())
	n.Detach()
	return flow{}, m.adopt(n)
}
