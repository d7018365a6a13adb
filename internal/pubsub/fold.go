package pubsub

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
)

// Folding turns any number of sibling branches into a few rows, in bounded memory.

const (
	// maxFamilies is how many kinds of siblings are told apart by their application, and how many more by their shape.
	// Further kinds form one family.
	maxFamilies = 64
	// The branches of more than maxApart applications are folded together if they are otherwise alike. Each MQTT client is an application.
	maxApart = 50
	// outlierFactor is how many times larger than the average a branch or family must be to keep its own row.
	outlierFactor = 10
)

// likeness is what like branches have in common: what mainly keeps them, and either the application that added most of their topics
// or, if that is blank, their shape.
type likeness struct {
	application string
	keeper      Keeper
	shape       string // see tally.appendShape
}

// family is a set of like branches.
type family struct {
	likeness
	largest []*tally // in order
	rest    tally
	vote    vote // among the branches of rest
}

type folder struct {
	keep     int  // the most branches of a family that are listed one by one
	unfolded bool // all branches are one family, and its largest are always listed
	families []*family
}

func largerTally(a, b *tally) int {
	if a.rank != b.rank {
		return cmp.Compare(b.rank, a.rank)
	}
	return bytes.Compare(a.names[0].name, b.names[0].name)
}

// add takes a branch's tally, and returns one that the caller can reset for the next branch.
func (f *folder) add(t *tally) *tally {
	return f.familyOf(t).add(t, f.keep)
}

func (m *family) add(t *tally, keep int) *tally {
	if len(m.largest) < keep || largerTally(t, m.largest[keep-1]) < 0 {
		at, _ := slices.BinarySearchFunc(m.largest, t, largerTally)
		m.largest = slices.Insert(m.largest, at, t)
		if len(m.largest) <= keep {
			return new(tally)
		}
		t, m.largest = m.largest[keep], m.largest[:keep]
	}
	m.absorb(t)
	return t
}

func (m *family) absorb(t *tally) {
	m.rest.merge(t)
	m.vote.add(t)
}

func (f *folder) familyOf(t *tally) *family {
	var like likeness
	if !f.unfolded {
		like = likeness{application: slices.MinFunc(t.shares, largerShare).Application, keeper: t.keeper()}
	}
	if m := f.find(like, maxFamilies); m != nil {
		return m
	}
	return cmp.Or(f.find(t.likeInShape(), 2*maxFamilies), f.families[len(f.families)-1])
}

// find returns a family, which it adds if there are fewer than limit. Otherwise it returns nil.
func (f *folder) find(like likeness, limit int) *family {
	for _, m := range f.families {
		if m.likeness == like {
			return m
		}
	}
	if len(f.families) >= limit {
		return nil
	}
	f.families = append(f.families, &family{likeness: like})
	return f.families[len(f.families)-1]
}

func (t *tally) likeInShape() likeness {
	return likeness{keeper: t.keeper(), shape: string(t.appendShape(nil))}
}

// joinCrowds makes one family of those that differ only in their application, if there are many. Outliers stay apart.
func (f *folder) joinCrowds() {
	type crowd struct {
		applications, rank int64
		joined             *family
	}
	crowds := map[likeness]*crowd{}
	for _, m := range f.families {
		like := m.largest[0].likeInShape()
		c := cmp.Or(crowds[like], &crowd{})
		crowds[like], c.applications, c.rank = c, c.applications+m.applications(), c.rank+m.rank()
	}
	var kept []*family
	for _, m := range f.families {
		like, apart := m.largest[0].likeInShape(), int64(maxApart)
		if hasOneTopic := !strings.Contains(like.shape, "+"); hasOneTopic { // its own row would say nothing but its name
			apart = min(apart, int64(f.keep))
		}
		switch c := crowds[like]; {
		case c.applications <= apart, m.rank()/m.applications() > outlierFactor*max(c.rank/c.applications, 1):
			kept = append(kept, m)
		case c.joined == nil:
			c.joined, kept = m, append(kept, m)
		default:
			c.joined.rest.merge(&m.rest)
			c.joined.vote.merge(&m.vote)
			for _, t := range m.largest {
				c.joined.add(t, f.keep)
			}
		}
	}
	f.families = kept
}

// applications is an estimate for a family that has several.
func (m *family) applications() int64 {
	if m.application != "" {
		return 1
	}
	return int64(len(m.largest) + len(m.rest.shares))
}

func (m *family) rank() int64 {
	sum := m.rest.rank
	for _, t := range m.largest {
		sum += t.rank
	}
	return sum
}

// rows returns the tallies that can be rows, and the sum of the branches that have none.
func (f *folder) rows() (rows []*tally, others *tally) {
	others = new(tally)
	if !f.unfolded {
		f.joinCrowds()
	}
	for _, m := range f.families {
		switch {
		case f.unfolded:
			rows, others = m.largest, &m.rest
		case m.rest.branches == 0:
			rows = append(rows, m.largest...)
		default:
			rows = append(rows, m.fold()...)
		}
	}
	return rows, others
}

// largestRows returns up to limit tallies, largest first, and adds the remaining ones to others.
func largestRows(rows []*tally, others *tally, limit int) []*tally {
	slices.SortStableFunc(rows, largerTally)
	for ; len(rows) > limit; rows = rows[:len(rows)-1] {
		others.merge(rows[len(rows)-1])
	}
	return rows
}

// fold makes one row of a family, except for the branches that are over ten times the average of the smaller ones.
func (m *family) fold() []*tally {
	apart := len(m.largest)
	for ; apart > 0 && m.largest[apart-1].rank <= outlierFactor*max(m.rest.rank/int64(m.rest.branches), 1); apart-- {
		m.absorb(m.largest[apart-1])
	}
	if 2*m.vote.lead > m.rest.branches {
		m.rest.usual = &m.vote
	}
	return append(m.largest[:apart], &m.rest)
}

// vote finds the shape that most branches have, by Boyer and Moore's method. At least lead branches have that shape.
type vote struct {
	shape   []byte
	example []byte // the name of one of them, with a digit if possible, as those of a leak have
	lead    int
	buffer  []byte
}

func (v *vote) add(t *tally) {
	v.buffer = t.appendShape(v.buffer[:0])
	v.merge(&vote{shape: v.buffer, example: t.names[0].name, lead: 1})
}

func (v *vote) merge(o *vote) {
	switch {
	case v.lead > 0 && bytes.Equal(v.shape, o.shape):
		v.lead += o.lead
		if !hasDigit(v.example) && hasDigit(o.example) {
			v.example = append(v.example[:0], o.example...)
		}
	case v.lead >= o.lead:
		v.lead -= o.lead
	default:
		v.shape, v.example, v.lead = append(v.shape[:0], o.shape...), append(v.example[:0], o.example...), o.lead-v.lead
	}
}

func hasDigit(name []byte) bool { return bytes.ContainsAny(name, "0123456789") }
