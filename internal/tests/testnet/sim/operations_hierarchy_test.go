package sim

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

const (
	join           = "join a parent"
	move           = "move to another parent"
	mistypeParent  = "mistype the parent"
	leaveHierarchy = "leave the hierarchy"
)

func setParent(name string) string { return "ALTER QMGR PARENT('" + name + "')" }

var hierarchyOperations = []operation{
	{name: join, claim: "parent", applies: func(n *node) bool { return !n.joined }, run: action.join},
	{name: move, claim: "parent", applies: func(n *node) bool { return len(n.newParents()) > 0 }, run: func(a action) {
		var parent *node
		a.w.locked(func() { parent = pick(a.rand, a.node.newParents()...) })
		a.moveTo(parent)
	}},
	{name: mistypeParent, claim: "parent", applies: hasParent, run: func(a action) {
		a.change(setParent("TYPO"), setParent(a.node.parent.name))
	}},
	{name: leaveHierarchy, claim: "parent", applies: hasParent, run: func(a action) {
		a.change(setParent(" "), setParent(a.node.parent.name))
	}},
}

func (a action) join() {
	a.w.locked(func() { a.node.joined = true })
	a.node.insist(setParent(a.node.parent.name))
}

func (a action) moveTo(parent *node) {
	a.w.locked(func() { a.from, a.to, a.node.parent = a.node.parent, parent, parent })
	a.node.insist(setParent(parent.name))
}

// The callers of the functions below hold world.mu, except that of awaitingProxies.

func hasParent(n *node) bool { return n.parent != nil && n.joined }

// isAbove reports whether other is n or one of its descendants.
func (n *node) isAbove(other *node) bool {
	return other != nil && (other == n || n.isAbove(other.parent))
}

// attached reports whether the relations from n up to the root carry publications.
func (n *node) attached() bool {
	away := slices.ContainsFunc(n.w.disturbances, func(d *disturbance) bool {
		return d.node == n && d.period == n.w.period && d.is(leaveHierarchy, leaveCluster, removeMember)
	})
	return !away && n.proxyUp && n.proxyDown && (n.parent == nil || n.parent.attached())
}

// newParents lists where n can move within its hierarchy. A parent precedes its children, so no loop arises.
func (n *node) newParents() []*node {
	if n.parent == nil || !n.attached() {
		return nil
	}
	return n.w.nodesWhere(func(o *node) bool { return o.index < n.index && o != n.parent && o.attached() })
}

// awaitingProxies lists the subscribers whose route from n has a relation in which the proxy subscription has never been seen.
func (n *node) awaitingProxies() (subscribers []*node) {
	w := n.w
	for _, child := range w.nodesWhere(func(o *node) bool { return o.late }) {
		parent := w.nodes[child.childOf]
		up, down := child.hasProxyOf(parent), parent.hasProxyOf(child)
		w.locked(func() {
			child.proxyUp, child.proxyDown = child.proxyUp || up, child.proxyDown || down
			inside := child.isAbove(n)
			if inside && !child.proxyUp || !inside && !child.proxyDown {
				subscribers = append(subscribers, w.nodesWhere(func(o *node) bool { return child.isAbove(o) != inside })...)
			}
		})
	}
	return subscribers
}

func (n *node) hasProxyOf(neighbor *node) bool {
	p := n.process.Load()
	return p != nil && slices.Contains(p.manager.Subscriptions().InterestedPeers("t/news/any"), pubsub.Peer{QMgr: neighbor.name})
}
