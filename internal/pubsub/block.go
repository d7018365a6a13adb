package pubsub

import "strings"

// WouldBlock returns the wildcard subscriptions that would lose publications if a topic had WILDCARD(BLOCK).
func (t *Tree) WouldBlock(topic string) (subs []*Sub) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	n, exact := t.deepest(topic)
	alreadyBlocked, _ := t.mem.blockAt(n)
	if exact {
		n = t.mem.up(n)
	}
	for ; n != nil; n = t.mem.up(n) {
		if n.ext == 0 {
			continue
		}
		for _, s := range t.mem.extOf(n).wild {
			if s.filter.lits >= alreadyBlocked && s.filter.reaches(topic) {
				subs = append(subs, s)
			}
		}
	}
	return subs
}

// reaches reports whether a wildcard filter matches a topic or any topic below it.
func (f *Filter) reaches(topic string) bool {
	if f.scheme == SchemeChar {
		token := func(i int) (levelKind, rune) { return f.glob[i].kind, f.glob[i].r }
		return f.Match(topic) || canBeginWith([]rune(topic+"/"), len(f.glob), token)
	}
	return canBeginWith(strings.Split(topic, "/"), len(f.kind), func(i int) (levelKind, string) { return f.kind[i], f.level[i] })
}

// canBeginWith reports whether a pattern of n tokens matches any sequence that begins with prefix.
func canBeginWith[T comparable](prefix []T, n int, token func(int) (levelKind, T)) bool {
	for i, have := range prefix[:min(n, len(prefix))] {
		switch kind, want := token(i); {
		case kind == hash:
			return true
		case kind == literal && have != want:
			return false
		}
	}
	return n >= len(prefix)
}

// Blocks reports whether a topic object with WILDCARD(BLOCK) keeps a topic from a filter that matches it.
func (t *Tree) Blocks(f *Filter, topic string) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	n, _ := t.deepest(topic)
	depth, _ := t.mem.blockAt(n)
	return f.wild && depth > f.lits
}
