package pubsub

import (
	"context"
	"slices"
	"strings"
)

// Selection is a set of topics. One Selection defines a row of a survey, the row's count and the command that removes what it counts.
type Selection struct {
	Pattern    string `json:"pattern"`
	Characters bool   `json:"characters,omitempty"` // Pattern has the wildcards of SchemeChar
	// Application, if set, selects only its topics. A topic belongs to the publisher of its latest retained publication, or else to
	// the application that added it.
	Application string `json:"application,omitempty"`
	// KeptBy, if set, selects only the topics that have such a holder. It must be Removable.
	KeptBy Keeper `json:"keptBy,omitempty"`
}

// Removable reports whether a command can remove this kind of holder from a Selection.
func (k Keeper) Removable() bool { return k.kind() >= 0 }

// kind returns the index in removable, or -1.
func (k Keeper) kind() int { return slices.Index(removable[:], k) }

// Filter returns the filter with which walks of the tree visit exactly the selected topics. Its Match checks only the pattern.
func (s Selection) Filter() (*Filter, error) {
	scheme := SchemeTopic
	if s.Characters {
		scheme = SchemeChar
	}
	f, err := ParseFilter(s.Pattern, scheme)
	if err != nil {
		return nil, err
	}
	f.application, f.keptBy = s.Application, s.KeptBy
	return f, nil
}

// ByApplication reports whether the filter selects the topics of one application only.
func (f *Filter) ByApplication() bool { return f.application != "" }

// Plain reports whether ParseFilter would rebuild the filter from its text with SchemeTopic.
func (f *Filter) Plain() bool {
	return f.scheme == SchemeTopic && f.application == "" && f.keptBy == ""
}

// StaysIn reports whether every topic that the filter can match is in a branch.
func (f *Filter) StaysIn(b BranchID) bool {
	if f.wild {
		return b.Root || f.lits > 0 && strings.HasPrefix(f.lead+"/", b.Prefix())
	}
	return strings.HasPrefix(f.exact+"/", b.Prefix())
}

// admits reports whether a topic has the application and the holder that a filter asks for. The caller holds mu.
func (t *Tree) admits(f *Filter, n *Node) bool {
	if f.application != "" && t.applicationOf(n) != f.application {
		return false
	}
	if f.keptBy == "" {
		return true
	}
	var own Counts
	t.countAttached(n, &own)
	return own.has(f.keptBy)
}

// Selects reports whether a topic that matches a filter's pattern also belongs to its application, if it has one.
func (t *Tree) Selects(f *Filter, topic string) bool {
	if !f.ByApplication() {
		return true
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	n := t.find(topic)
	return n != nil && t.admits(f, n)
}

// visitSelected calls visit for each topic of a filter, under the read lock, which it releases between pages.
func (t *Tree) visitSelected(ctx context.Context, f *Filter, visit func(*Node)) {
	for p := (Page{}); !p.Done() && ctx.Err() == nil; {
		t.mu.RLock()
		p = t.walk(f, p, func(n *Node, _, _ int) (int, bool) {
			if n != t.root {
				visit(n)
			}
			return 0, false
		})
		t.mu.RUnlock()
	}
}

// SurveySelection returns a survey whose only row counts the topics of a selection. It has no row if there are none.
// Survey.Topics lists q.Limit of the topics, after the first skip.
func (t *Tree) SurveySelection(ctx context.Context, selection Selection, q SurveyQuery, skip int) (*Survey, error) {
	f, err := selection.Filter()
	if err != nil {
		return nil, err
	}
	s, sum, before := t.newSurveyor(ctx, q), new(tally), t.version()
	result := &Survey{Time: s.now, Rows: []BranchRow{}}
	t.visitSelected(ctx, f, func(n *Node) {
		if sum.Topics >= int64(skip) && len(result.Topics) < q.Limit {
			result.Topics = append(result.Topics, t.mem.topic(n))
		}
		var own topicFigures
		s.count(n, &own)
		own.frees = own.frees || own.Retained > 0 // the user has asked for this topic, whatever is below it
		sum.addTopic(&own, 1)
	})
	result.Exact, result.Total = t.version() == before, s.row(sum)
	result.Total.Pattern = selection.Pattern
	if selection.KeptBy != "" {
		result.Total.KeptBy = selection.KeptBy
	}
	if sum.Topics == 0 {
		return result, ctx.Err()
	}
	row := result.Total
	if row.KeptBy.Removable() {
		selection.KeptBy = row.KeptBy
		row.Selection = &selection
	}
	result.Rows = append(result.Rows, row)
	return result, ctx.Err()
}

// version returns a number that rises with every change that a survey would show.
func (t *Tree) version() uint64 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.changes + t.gen.Load()
}

// LeafHolders returns the subscriptions of a filter's topics that have no children, and the connection of each of their publishers.
func (t *Tree) LeafHolders(ctx context.Context, f *Filter) (subs []*Sub, publishers []string) {
	t.visitSelected(ctx, f, func(n *Node) {
		if e := t.mem.extOf(n); e != nil && n.kids == 0 {
			subs = append(append(subs, e.subs...), e.wild...)
			for _, p := range e.pubs {
				publishers = append(publishers, p.conn)
			}
		}
	})
	return subs, publishers
}
