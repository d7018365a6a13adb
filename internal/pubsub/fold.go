package pubsub

import (
	"bytes"
	"cmp"
	"slices"
)

// Folding turns any number of sibling branches into a few rows, in bounded memory.

// maxFamilies is how many kinds of siblings are told apart. Further kinds form one family.
const maxFamilies = 64

// likeness is what like branches have in common: the application that added most of their topics, and what mainly keeps them.
type likeness struct {
	application string
	keeper      Keeper
}

// family is a set of like branches.
type family struct {
	likeness
	largest []*tally // in order
	rest    tally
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
	var like likeness
	if !f.unfolded {
		like = likeness{slices.MinFunc(t.shares, largerShare).Application, t.keeper()}
	}
	m := f.familyOf(like)
	if len(m.largest) < f.keep || largerTally(t, m.largest[f.keep-1]) < 0 {
		at, _ := slices.BinarySearchFunc(m.largest, t, largerTally)
		m.largest = slices.Insert(m.largest, at, t)
		if len(m.largest) <= f.keep {
			return new(tally)
		}
		t, m.largest = m.largest[f.keep], m.largest[:f.keep]
	}
	m.rest.merge(t)
	return t
}

func (f *folder) familyOf(like likeness) *family {
	for _, m := range f.families {
		if m.likeness == like {
			return m
		}
	}
	if len(f.families) <= maxFamilies {
		f.families = append(f.families, &family{likeness: like})
	}
	return f.families[len(f.families)-1]
}

// rows returns up to limit tallies, largest first, and then one for all others.
func (f *folder) rows(limit int) (rows []*tally) {
	others := new(tally)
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
	slices.SortFunc(rows, largerTally)
	for ; len(rows) > limit; rows = rows[:len(rows)-1] {
		others.merge(rows[len(rows)-1])
	}
	if others.branches > 0 {
		rows = append(rows, others)
	}
	return rows
}

// fold makes one row of a family, except for the branches that are over ten times the average of the smaller ones.
func (m *family) fold() []*tally {
	for i, t := range slices.Backward(m.largest) {
		if t.rank > 10*max(m.rest.rank/int64(m.rest.branches), 1) {
			return append(m.largest[:i+1], &m.rest)
		}
		m.rest.merge(t)
	}
	return []*tally{&m.rest}
}
