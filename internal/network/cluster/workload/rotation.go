package workload

import "slices"

// Rotation is the state of the smooth weighted round robin for one target name. The zero value is ready to use. It
// restarts when the remaining candidates or their weights change, so a member that returns does not catch up.
type Rotation struct{ shares []share }

type share struct {
	qmgr, channel  string
	weight, credit int
	index          int // in the current candidates
}

// Clone returns an independent copy, with which a caller can look at the next choice without using a turn.
func (r *Rotation) Clone() *Rotation { return &Rotation{slices.Clone(r.shares)} }

func (r *Rotation) next(all []Candidate) int {
	if !r.match(all) {
		r.restart(all)
	}
	best, total := &r.shares[0], 0
	for i := range r.shares {
		s := &r.shares[i]
		s.credit += s.weight
		total += s.weight
		all[s.index].RuledOut = Weight
		if s.credit > best.credit {
			best = s
		}
	}
	best.credit -= total
	all[best.index].RuledOut = ""
	return best.index
}

// match pairs the shares with the remaining candidates, and reports whether they are the same as last time.
func (r *Rotation) match(all []Candidate) bool {
	rest := r.shares
	for i := range all {
		c := &all[i]
		if c.RuledOut != "" {
			continue
		}
		if len(rest) == 0 || rest[0].qmgr != c.QMgr || rest[0].channel != c.Channel || rest[0].weight != c.Weight {
			return false
		}
		rest[0].index, rest = i, rest[1:]
	}
	return len(rest) == 0
}

func (r *Rotation) restart(all []Candidate) {
	r.shares = r.shares[:0]
	for i := range all {
		if c := &all[i]; c.RuledOut == "" {
			r.shares = append(r.shares, share{qmgr: c.QMgr, channel: c.Channel, weight: c.Weight, index: i})
		}
	}
}
