package pubsub

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// namedHolders is how many subscriptions and publishers a Usage identifies.
const namedHolders = 5

// Usage says what keeps a topic in the tree, or when it will be removed.
type Usage struct {
	Topic    string `json:"topic"`
	Children int    `json:"children,omitempty"`
	Object   string `json:"object,omitempty"`

	// Below counts all levels, and is set by CountBranches. BelowAtLeast says that the branch is too large to count.
	Below        int  `json:"below,omitempty"`
	BelowAtLeast bool `json:"belowAtLeast,omitempty"`

	Retained      bool      `json:"retained,omitempty"`
	RetainedUntil time.Time `json:"retainedUntil,omitzero"`

	Publishers  int      `json:"publishers,omitempty"`
	Connections []string `json:"connections,omitempty"` // of the first publishers
	// Subscribers includes wildcard subscriptions that start at the topic without matching it, unlike SUBCOUNT.
	Subscribers   int        `json:"subscribers,omitempty"`
	Subscriptions []SubUsage `json:"subscriptions,omitempty"` // the first ones

	Unused   bool      `json:"unused,omitempty"`
	RemoveAt time.Time `json:"removeAt,omitzero"` // zero while in use, and with TREELIFE(0)

	// The fields above in words, set by Level.Explain.
	KeptBy  []string `json:"keptBy,omitempty"`
	Removal string   `json:"removal,omitempty"` // of an unused topic
}

// SubUsage is a subscription that keeps a topic in use.
type SubUsage struct {
	Name     string `json:"name"`
	Filter   string `json:"filter"`
	Durable  bool   `json:"durable"`
	Open     bool   `json:"open"`
	ProxyFor string `json:"proxyFor,omitempty"` // the queue manager that has asked for a proxy subscription
	Backlog  *int   `json:"backlog,omitempty"`  // the depth of its managed queue; the tree does not set it
}

// LevelQuery selects a page of the children of one topic.
type LevelQuery struct {
	Topic string
	Root  bool   // tells the root from the empty first level of "/a"
	From  string // Next of the previous page
	Limit int    // 1 to PageRows
}

// Level is a topic and a page of its children.
type Level struct {
	Self     Usage   `json:"self"`
	Children []Usage `json:"children"`
	Sorted   bool    `json:"sorted"`
	Next     string  `json:"next"` // empty on the last page
}

// A cursor is one of these letters and the name of the next child, so a listing keeps its order as the level changes.
const (
	nameOrder = "n"
	hashOrder = "h"
)

// Level lists a page of children. Its cost does not depend on the size of the tree.
// A listing in name order starts again if the level has become too wide to sort.
func (t *Tree) Level(q LevelQuery) (page Level, found bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	n := t.findLevels(q.Topic, !q.Root)
	if n == nil {
		return page, false
	}
	children := t.mem.kidsOf(n)
	order, from, hash := nameOrder, "", uint32(0)
	switch {
	case q.From != "" && q.From[:1] == hashOrder:
		order, from, hash = hashOrder, q.From[1:], t.hash(q.From[1:])
	case q.From != "" && children.len() <= 4*sortedKids:
		from = q.From[1:]
	case children.len() > sortedKids:
		order = hashOrder
	}
	page = Level{Self: t.usage(n), Children: make([]Usage, 0, min(q.Limit, children.len())), Sorted: order == nameOrder}
	add := func(child *Node) bool {
		if len(page.Children) == q.Limit {
			page.Next = order + string(t.mem.name(child))
			return false
		}
		page.Children = append(page.Children, t.usage(child))
		return true
	}
	if !page.Sorted {
		children.from(&t.mem, hash, from, add)
		return page, true
	}
	for _, child := range children.sorted(&t.mem) {
		if string(t.mem.name(child)) >= from && !add(child) {
			break
		}
	}
	return page, true
}

// usage is called with mu held.
func (t *Tree) usage(n *Node) Usage {
	u := Usage{Topic: t.mem.topic(n), Children: t.mem.kidsOf(n).len(), Retained: n.retained(), Unused: n.unused()}
	if life := t.life.Load(); u.Unused && life > 0 {
		u.RemoveAt = clock.FromTicks(t.idle.at(n.detail).at+life, t.clk.Now())
	}
	e := t.mem.extOf(n)
	if e == nil {
		return u
	}
	if e.object != nil {
		u.Object = e.object.Name
	}
	if e.expiry != nil {
		u.RetainedUntil = timeOf(e.expiry.at)
	}
	u.Publishers, u.Subscribers = len(e.pubs), len(e.subs)+len(e.wild)
	for _, p := range e.pubs[:min(len(e.pubs), namedHolders)] {
		u.Connections = append(u.Connections, p.conn)
	}
	for _, subs := range [][]*Sub{e.subs, e.wild} {
		for _, s := range subs[:min(len(subs), namedHolders-len(u.Subscriptions))] {
			u.Subscriptions = append(u.Subscriptions,
				SubUsage{Name: s.Name, Filter: s.Topic, Durable: s.Durable, Open: s.Conn() != "", ProxyFor: proxyFor(s)})
		}
	}
	return u
}
