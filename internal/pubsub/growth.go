package pubsub

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

const (
	// maxGrowths is how many pairs of a branch and an application are told apart.
	maxGrowths = 64
	// growthWindow is how long a pair is remembered after its latest topic.
	growthWindow = 10 * time.Minute
)

// Growth counts the topics that one application has added below one topic.
type Growth struct {
	Branch      string // "" for the root
	By          string
	Topics      int
	First, Last time.Time

	// weight includes that of the entry which this one replaced, so that a busy newcomer outlasts occasional ones.
	weight int
}

// growths finds the most frequent pairs with the space-saving algorithm.
type growths struct {
	mu   invariants.Ranked[invariants.Leaf]
	list [maxGrowths]Growth
}

// Grown records that an application has created the last n levels of a topic string.
func (t *Tree) Grown(topic string, n int, by string) {
	if n == 0 {
		return
	}
	branch, now := topic, t.clk.Now()
	for range n {
		branch = branch[:max(strings.LastIndexByte(branch, '/'), 0)]
	}
	t.growths.mu.Lock()
	defer t.growths.mu.Unlock()
	g, stale := &t.growths.list[0], now.Add(-growthWindow)
	for i := range t.growths.list {
		other := &t.growths.list[i]
		if other.weight > 0 && other.Last.Before(stale) {
			*other = Growth{}
		}
		if other.weight > 0 && other.Branch == branch && other.By == by {
			other.Topics, other.weight, other.Last = other.Topics+n, other.weight+n, now
			return
		}
		if other.weight < g.weight {
			g = other
		}
	}
	*g = Growth{Branch: branch, By: by, Topics: n, First: now, Last: now, weight: g.weight + n}
}

// Growths returns the branches that have grown lately, the largest growth first.
func (t *Tree) Growths() []Growth {
	stale := t.clk.Now().Add(-growthWindow)
	t.growths.mu.Lock()
	defer t.growths.mu.Unlock()
	list := slices.DeleteFunc(slices.Clone(t.growths.list[:]), func(g Growth) bool { return g.Topics == 0 || g.Last.Before(stale) })
	slices.SortStableFunc(list, func(a, b Growth) int { return cmp.Compare(b.Topics, a.Topics) })
	return list
}

// Created returns how many topics the handle's open has added to the tree.
func (p *PubHandle) Created() int { return int(p.created) }

// Created returns the topic that the subscription keeps, and how many of its levels Subscribe has added to the tree.
func (s *Sub) Created() (topic string, n int) {
	if s.filter.wild {
		return s.filter.lead, int(s.created)
	}
	return s.filter.exact, int(s.created)
}
