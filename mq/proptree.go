package mq

import (
	"cmp"
	"hash/maphash"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// propKey orders properties by name, then by position in the message, which may repeat a name.
type propKey struct {
	name     string
	position int
}

func (k propKey) compare(o propKey) int {
	return cmp.Or(cmp.Compare(k.name, o.name), k.position-o.position)
}

// propTree is an immutable treap. A change copies one path, so copies of a Properties stay independent at logarithmic
// cost. nil is the empty tree.
type propTree struct {
	key         propKey
	prop        *mqi.Property
	priority    uint64
	left, right *propTree
}

var propSeed = maphash.MakeSeed()

// withChildren returns a copy of the node.
func (t *propTree) withChildren(left, right *propTree) *propTree {
	return &propTree{t.key, t.prop, t.priority, left, right}
}

// with adds or replaces a property. The root of the result is always a new node.
func (t *propTree) with(key propKey, prop *mqi.Property) *propTree {
	if t == nil {
		return &propTree{key: key, prop: prop, priority: maphash.Comparable(propSeed, key)}
	}
	t = t.withChildren(t.left, t.right)
	switch c := key.compare(t.key); {
	case c == 0:
		t.prop = prop
	case c < 0:
		child := t.left.with(key, prop)
		if t.left = child; child.priority > t.priority {
			t.left, child.right = child.right, t
			return child
		}
	default:
		child := t.right.with(key, prop)
		if t.right = child; child.priority > t.priority {
			t.right, child.left = child.left, t
			return child
		}
	}
	return t
}

// without removes a key that is in the tree.
func (t *propTree) without(key propKey) *propTree {
	switch c := key.compare(t.key); {
	case c < 0:
		return t.withChildren(t.left.without(key), t.right)
	case c > 0:
		return t.withChildren(t.left, t.right.without(key))
	}
	return joinTrees(t.left, t.right)
}

func joinTrees(low, high *propTree) *propTree {
	switch {
	case low == nil || high == nil:
		return cmp.Or(low, high)
	case low.priority > high.priority:
		return low.withChildren(low.left, joinTrees(low.right, high))
	}
	return high.withChildren(joinTrees(low, high.left), high.right)
}

// from returns the first node whose name is not less than name, or nil.
func (t *propTree) from(name string) (first *propTree) {
	for t != nil {
		if t.key.name < name {
			t = t.right
		} else {
			first, t = t, t.left
		}
	}
	return first
}

// find returns the first node with a name, or nil.
func (t *propTree) find(name string) *propTree {
	if n := t.from(name); n != nil && n.key.name == name {
		return n
	}
	return nil
}

// relatives returns the properties that could conflict with name: one in a group of that name, and those named like
// its own groups.
func (t *propTree) relatives(name string) (list []mqi.Property) {
	if n := t.from(name + "."); n != nil {
		list = append(list, *n.prop)
	}
	for i, c := range name {
		if c != '.' {
			continue
		}
		if n := t.find(name[:i]); n != nil {
			list = append(list, *n.prop)
		}
	}
	return list
}

func (t *propTree) appendNodes(to []*propTree) []*propTree {
	if t == nil {
		return to
	}
	return t.right.appendNodes(append(t.left.appendNodes(to), t))
}

// list returns the properties in the order of the message.
func (t *propTree) list() []mqi.Property {
	nodes := t.appendNodes(nil)
	slices.SortFunc(nodes, func(a, b *propTree) int { return a.key.position - b.key.position })
	list := make([]mqi.Property, len(nodes))
	for i, n := range nodes {
		list[i] = *n.prop
	}
	return list
}
