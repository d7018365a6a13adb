package pubsub

// walkHolders is walk for the topics that have a publisher or a subscription, in no order. Its cost does not depend on the
// topics that have nothing attached. Called with mu held.
func (t *Tree) walkHolders(f *Filter, ty StatusType, p Page, emit func(n *Node, from, max int) (int, bool)) Page {
	rows := p.rows()
	for end := p.ext + pageVisits; !p.done && p.ext < len(t.mem.exts.list); p.ext, p.off = p.ext+1, 0 {
		if p.ext == end || rows <= 0 {
			return p
		}
		n := t.mem.exts.list[p.ext].nodeWith(ty)
		if n == nil || !f.Match(t.mem.topic(n)) || f.only != nil && !f.only.Has(t.mem.topic(n)) {
			continue
		}
		gave, more := emit(n, p.off, rows)
		if rows -= gave; more {
			p.off += gave
			return p
		}
	}
	p.done = true
	return p
}

// nodeWith returns the node of e if it may have rows of a type, and otherwise nil.
func (e *ext) nodeWith(ty StatusType) *Node {
	switch {
	case e == nil:
	case ty == StatusPub && len(e.pubs) > 0:
		return e.pubs[0].node
	case ty == StatusOwnSub && len(e.subs) > 0:
		return e.subs[0].node
	case ty == StatusOwnSub && len(e.wild) > 0:
		return e.wild[0].node
	}
	return nil
}
