package pubsub

import (
	"context"
	"runtime"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// descent visits all of a branch by recursion, so that its user can sum each subtree. It holds the read lock, and releases it at
// intervals. A topic that exists throughout is visited exactly once.
type descent struct {
	t    *Tree
	ctx  context.Context
	from BranchID

	path    []waypoint // from the branch's own topic to the current one
	work    int        // since the last pause
	resumed int        // counts the pauses in which the tree changed
	loaded  uint32     // keeps the compiler from dropping the reads of preload
}

// BranchID names a topic, to stand for it and all topics below it.
type BranchID struct {
	Topic string
	Root  bool // tells the root from the empty first level of "/a"
}

// Prefix is what the topic strings below the branch's own begin with.
func (b BranchID) Prefix() string {
	if b.Root {
		return ""
	}
	return b.Topic + "/"
}

type waypoint struct {
	node *Node // nil if it was removed during a pause
	name []byte
}

// run calls visit with the branch's own topic, if that exists.
func (d *descent) run(visit func(*Node)) (found bool) {
	d.t.mu.RLock()
	defer d.t.mu.RUnlock()
	n := d.t.findLevels(d.from.Topic, !d.from.Root)
	if n == nil {
		return false
	}
	d.path = []waypoint{{node: n}}
	visit(n)
	return true
}

// children calls visit for each child of the current topic. Afterwards, only the nodes in path are valid.
func (d *descent) children(visit func(*Node)) {
	m, depth := &d.t.mem, len(d.path)
	if d.path[depth-1].node.kids == 0 {
		return
	}
	if depth == cap(d.path) {
		d.path = append(d.path, waypoint{})
	}
	d.path = d.path[:depth+1]
	hash, from := uint32(0), ""
	for d.path[depth-1].node != nil {
		resumed, list, visited := d.resumed, m.kidsOf(d.path[depth-1].node), 0
		complete := list.from(m, hash, from, func(child *Node) bool {
			if list.n >= preloaded && visited%preloaded == 0 {
				d.preload(list, child)
			}
			visited++
			at := &d.path[depth]
			at.node, at.name = child, append(at.name[:0], m.name(child)...)
			visit(child)
			d.work++
			if d.work >= max(pageVisits, depth) {
				d.pause()
			}
			return d.resumed == resumed
		})
		if complete {
			break
		}
		last := string(d.path[depth].name)
		hash, from = d.t.hash(last), last+"\x00"
	}
	d.path = d.path[:depth]
}

// preloaded is how many siblings preload reads.
const preloaded = 64

// preload brings the next siblings into the CPU's cache. They are scattered in memory, so cache misses are most of a descent's time,
// and only in short loops do those overlap.
func (d *descent) preload(list *kids, first *Node) {
	m, batch, sum := &d.t.mem, make([]*Node, 0, preloaded), uint32(0)
	list.from(m, d.t.hashOf(first), "", func(n *Node) bool {
		batch = append(batch, n)
		return len(batch) < preloaded
	})
	for _, n := range batch {
		sum += n.kids + uint32(n.size)
	}
	for _, n := range batch {
		if n.size == longName {
			sum += uint32(m.name(n)[0])
		}
	}
	for _, n := range batch {
		if k := m.kidsOf(n); k != nil && len(k.nodes) > 0 {
			sum += k.hashes[0] + uint32(k.n) + m.at(k.nodes[0]).kids
		}
	}
	d.loaded += sum
}

// pause lets writers in, and finds the path again if they have changed the tree.
func (d *descent) pause() {
	t := d.t
	invariants.Work(d.work)
	changes := t.changes + t.gen.Load()
	t.mu.RUnlock()
	runtime.Gosched()
	cancelled := d.ctx.Err() != nil
	t.mu.RLock()
	d.work = 0
	if t.changes+t.gen.Load() == changes && !cancelled {
		return
	}
	d.resumed++
	n := t.findLevels(d.from.Topic, !d.from.Root)
	if cancelled {
		n = nil
	}
	for i := range d.path {
		if i > 0 && n != nil {
			n = t.child(n, string(d.path[i].name))
		}
		d.path[i].node = n
	}
}
