package pubsub

import (
	"hash/maphash"
	"slices"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
)

// Who gets a publication.

const (
	cacheSlots     = 1024
	maxCachedSubs  = 1024 // matches of one topic that are kept
	maxCachedTopic = 1024 // bytes of its string
)

// cacheSlot remembers the matches of one topic. An entry is good as long as its generation is the tree's. A topic is
// kept when it is asked for the second time in a row in its slot, so a stream of new topics leaves no garbage.
type cacheSlot struct {
	seen  atomic.Uint64 // hash of the topic last missed here
	entry atomic.Pointer[cacheEntry]
}

type cacheEntry struct {
	topic string
	gen   uint64
	subs  []*Sub // never changed
}

// Match appends the subscriptions that fit a topic, highest SUBLEVEL first. The topic need not be in the tree.
// Wildcard subscriptions made above a topic object with WILDCARD(BLOCK) do not get what is published at or below it.
func (t *Tree) Match(dst []*Sub, topic string) []*Sub { return t.Candidates(dst, topic, nil) }

// Candidates is Match without most of the subscriptions whose selectors exclude a publication. The caller evaluates the
// selectors of the others. properties is called only if it is needed, and without a lock.
func (t *Tree) Candidates(dst []*Sub, topic string, properties func() selector.Properties) []*Sub {
	h := maphash.String(t.seed, topic)
	slot := &t.cache[h%cacheSlots]
	if e := slot.entry.Load(); e != nil && e.gen == t.gen.Load() && e.topic == topic {
		return append(dst, e.subs...)
	}
	from, by := len(dst), sifting{all: properties == nil}
	dst, gen := t.matchNow(dst, topic, &by)
	if by.needed && !by.all {
		by.properties = properties()
		dst, _ = t.matchNow(dst[:from], topic, &by)
	}
	got := dst[from:]
	byLevel(got)
	if !by.needed && slot.seen.Swap(h) == h && len(got) <= maxCachedSubs && len(topic) <= maxCachedTopic {
		slot.entry.Store(&cacheEntry{topic: topic, gen: gen, subs: slices.Clone(got)})
	}
	return dst
}

// MayMatch reports whether a topic has subscriptions. Unlike Match, it does not list those that have selectors.
func (t *Tree) MayMatch(topic string) bool {
	var by sifting
	found, _ := t.matchNow(nil, topic, &by)
	return len(found) > 0 || by.needed
}

// matchNow is match with the generation that it is of.
func (t *Tree) matchNow(dst []*Sub, topic string, by *sifting) ([]*Sub, uint64) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.match(dst, topic, by), t.gen.Load()
}

// match finds the exact ones on the way down the tree, and how deep the lowest blocking object is.
func (t *Tree) match(dst []*Sub, topic string, by *sifting) []*Sub {
	n, depth, block := t.root, 0, 0
	rest, more := topic, topic != ""
	for more {
		var lv string
		lv, rest, more = nextLevel(rest)
		if n = t.child(n, lv); n == nil {
			break
		}
		depth++
		if o := t.mem.object(n); o != nil && o.blocks() {
			block = depth
		}
	}
	if n != nil && n.ext != 0 {
		e := t.mem.extOf(n)
		dst = by.append(dst, e.subs, e.sieve)
	}
	return t.wild.match(dst, topic, block, by)
}

// byLevel sorts by falling SUBLEVEL. Nearly always all have the same.
func byLevel(subs []*Sub) {
	for i := 1; i < len(subs); i++ {
		if subs[i].Level != subs[0].Level {
			slices.SortStableFunc(subs, func(a, b *Sub) int { return int(b.Level) - int(a.Level) })
			return
		}
	}
}

// AtLevel picks from a Match those that get a publication of a level: the ones with the highest SUBLEVEL that is not
// above it. Those with SUBLEVEL 0 get what nobody else gets.
func AtLevel(matched []*Sub, pubLevel uint8) []*Sub {
	i := 0
	for i < len(matched) && matched[i].Level > pubLevel {
		i++
	}
	j := i
	for j < len(matched) && matched[j].Level == matched[i].Level {
		j++
	}
	return matched[i:j]
}

// OncePerGroup leaves the most significant subscription of each group, since a group gets a publication once: the one whose
// topic string goes furthest before its first wildcard, and of equal ones the first. It works in place; those without a
// group all stay.
func OncePerGroup(subs []*Sub) []*Sub {
	grouped := slices.IndexFunc(subs, func(s *Sub) bool { return s.Group != "" })
	if grouped < 0 {
		return subs
	}
	at := map[string]int{} // in out
	out := subs[:grouped]
	for _, s := range subs[grouped:] {
		i, seen := at[s.Group]
		switch {
		case s.Group == "" || !seen:
			at[s.Group] = len(out)
			out = append(out, s)
		case s.filter.literalRunes() > out[i].filter.literalRunes():
			out[i] = s
		}
	}
	return out
}

// Blocked returns the wildcard subscriptions that would match a topic but for a topic object with WILDCARD(BLOCK), and
// the name of that object.
func (t *Tree) Blocked(topic string) (subs []*Sub, object string) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	n, _ := t.deepest(topic)
	depth, object := t.mem.blockAt(n)
	if depth == 0 {
		return nil, ""
	}
	return slices.DeleteFunc(t.wild.match(nil, topic, 0, &sifting{all: true}), func(s *Sub) bool { return s.filter.lits >= depth }), object
}

// blockAt returns the depth and the name of the lowest object with WILDCARD(BLOCK) at or above a node.
func (m *nodes) blockAt(n *Node) (depth int, object string) {
	for ; n != nil; n = m.up(n) {
		if o := m.object(n); o != nil && o.blocks() {
			return m.depth(n), o.Name
		}
	}
	return 0, ""
}
