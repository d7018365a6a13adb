package pubsub

import (
	"context"
	"strings"
)

// maxFormLevels is the most levels of a topic string that RetainedForms considers.
const maxFormLevels = 32

// levelVote finds the name that most topics have on one level, by Boyer and Moore's method.
type levelVote struct {
	name string
	lead int // at least so many topics have the name
}

func (v *levelVote) add(name string) {
	switch {
	case v.lead == 0:
		v.name, v.lead = name, 1
	case v.name == name:
		v.lead++
	default:
		v.lead--
	}
}

// formGroup is the topics with one number of levels.
type formGroup struct {
	topics int
	levels []levelVote
}

// pattern has + for each level on which no name has the given lead.
func (g *formGroup) pattern(lead int) string {
	names := make([]string, len(g.levels))
	for i, v := range g.levels {
		names[i] = "+"
		if v.lead >= lead && v.name != "#" {
			names[i] = v.name
		}
	}
	return strings.Join(names, "/")
}

// RetainedForms returns two patterns for an application's retained publications within a filter, or for all if it is blank.
// They are for the most common number of levels: the first matches all such topics, and the second has the names that most share.
func (t *Tree) RetainedForms(ctx context.Context, f *Filter, application string) []string {
	var groups [maxFormLevels + 1]formGroup
	largest := &groups[0]
	for p := (Page{}); !p.Done() && ctx.Err() == nil; {
		now := t.clk.Now().UnixNano()
		t.mu.RLock()
		p = t.walk(f, p, func(n *Node, _, _ int) (int, bool) {
			if !t.mem.hasRetained(n, now) || application != "" && t.origins.adders.at(t.origins.at(n.origin).adder).name != application {
				return 0, false
			}
			topic := t.mem.topic(n)
			if levels := strings.Count(topic, "/") + 1; levels <= maxFormLevels {
				g := &groups[levels]
				g.add(topic)
				if g.topics > largest.topics {
					largest = g
				}
			}
			return 0, false
		})
		t.mu.RUnlock()
	}
	if largest.topics == 0 {
		return nil
	}
	return []string{largest.pattern(largest.topics), largest.pattern(largest.topics/2 + 1)}
}

func (g *formGroup) add(topic string) {
	names := strings.Split(topic, "/")
	if g.topics == 0 {
		g.levels = make([]levelVote, len(names))
	}
	g.topics++
	for i, name := range names {
		g.levels[i].add(name)
	}
}
