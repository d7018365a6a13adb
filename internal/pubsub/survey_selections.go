package pubsub

import (
	"cmp"
	"slices"
	"strings"
	"unsafe"
)

// The fold only proposes a Selection for each row. A row then has to count exactly the holders of its Selection, and the topics that
// no Selection has get rows of their own. That takes a second descent, unless the first has shown that it would change nothing.

// claim is the Selection of a row, and what the second descent finds in it.
type claim struct {
	Selection
	filter   *Filter
	proposer *tally
	found    tally
	branch   int  // the number of the last child that added to found
	overlaps bool // an earlier claim has taken one of its topics, so found is not all that a command would remove
}

// selectRows gives selections to the rows of a first descent, and returns the rows that result. others sums the rows that are not shown.
func (s *surveyor) selectRows(rows []*tally, others *tally, fold folder) ([]*tally, *tally) {
	var claims, doubtful []*claim
	all := append(slices.Clone(rows), others)
	for _, t := range rows {
		c := s.propose(t)
		if c == nil {
			continue
		}
		claims = append(claims, c)
		if c.countedAlready(s.from, all) {
			t.selection = &c.Selection
		} else {
			doubtful = append(doubtful, c)
		}
	}
	if len(doubtful) == 0 {
		return rows, others
	}
	everyBranch := slices.ContainsFunc(doubtful, func(c *claim) bool { return c.proposer.branches > 1 })
	if everyBranch {
		rows, others = nil, new(tally)
	} else {
		claims = doubtful
		rows = slices.DeleteFunc(rows, func(t *tally) bool {
			return slices.ContainsFunc(claims, func(c *claim) bool { return c.proposer == t })
		})
	}
	s.divide(claims, everyBranch, &fold)
	remainders, further := fold.rows()
	others.merge(further)
	rows = append(rows, remainders...)
	for _, c := range claims {
		if c.found.Topics > 0 {
			rows = append(rows, c.row(s.measure))
		}
	}
	for _, t := range rows { // a branch that has stayed whole keeps its focus
		if i := slices.IndexFunc(all, t.sameBranch); i >= 0 {
			t.focus = all[i].focus
		}
	}
	return rows, others
}

func (t *tally) sameBranch(o *tally) bool {
	return t.branches == 1 && o.branches == 1 && t.Topics == o.Topics && string(t.names[0].name) == string(o.names[0].name)
}

// propose returns the pattern of a row, down to the level that has most of its holders, with its main application.
// It returns nil if no pattern describes the row.
func (s *surveyor) propose(t *tally) *claim {
	topic, pattern := s.topicOf(t), t.toHeldLevel(s.from, s.patternOf(t))
	if !t.keeper().Removable() || strings.Trim(pattern, "/+#") == "" || AboveWildcard(topic, SchemeTopic) != topic {
		return nil
	}
	c := &claim{Selection: Selection{Pattern: pattern, Application: t.mainHolder(), KeptBy: t.keeper()}, proposer: t}
	var err error
	if c.filter, err = c.Filter(); err != nil {
		return nil
	}
	return c
}

// heldLevel returns the depth at which most topics without children have a Removable holder.
func (t *tally) heldLevel() int { return slices.Index(t.heldLeaves[:], slices.Max(t.heldLeaves[:])) }

// toHeldLevel removes the levels below heldLevel from a pattern for the children of a branch.
func (t *tally) toHeldLevel(from BranchID, pattern string) string {
	levels := strings.Split(pattern[len(from.Prefix()):], "/")
	return from.Prefix() + strings.Join(levels[:min(len(levels), t.heldLevel()+1)], "/")
}

// mainHolder returns the application that has most of the topics with the main holder. It returns "" for a crowd, which has none.
func (t *tally) mainHolder() string {
	kind := t.keeper().kind()
	main := slices.MaxFunc(t.shares, func(a, b Share) int { return cmp.Or(cmp.Compare(a.held[kind], b.held[kind]), largerShare(b, a)) })
	if main.Application == otherAdders || maxShares*int64(main.held[kind]) < t.heldBy("", kind) {
		return ""
	}
	return main.Application
}

// heldBy counts an application's topics that have a kind of holder, or those of all applications if it is "".
func (t *tally) heldBy(application string, kind int) (topics int64) {
	for i := range t.shares {
		if application == "" || t.shares[i].Application == application {
			topics += int64(t.shares[i].held[kind])
		}
	}
	return topics
}

// countedAlready reports whether the claim has all holders of its kind in its proposer, and can have none of another row.
// The first levels of a tally's pattern match all its topics of that depth.
func (c *claim) countedAlready(from BranchID, rows []*tally) bool {
	t, kind, level := c.proposer, c.KeptBy.kind(), uint16(1)<<c.proposer.heldLevel()
	matchesLevel := c.Pattern == t.toHeldLevel(from, from.Prefix()+t.pattern())
	if !matchesLevel || t.heldLevels[kind] != level || t.heldBy(c.Application, kind) != t.heldBy("", kind) {
		return false
	}
	return t.branches == 1 || !slices.ContainsFunc(rows, func(o *tally) bool {
		return o != t && o.heldBy(c.Application, kind) > 0 && (o.heldLevels[kind]&level != 0 || strings.Contains(c.Pattern, "#"))
	})
}

// row returns what the second descent has found.
func (c *claim) row(measure Measure) *tally {
	t := &c.found
	t.rank, t.usual = measure(&t.Counts), c.proposer.usual
	if !c.overlaps {
		t.selection = &c.Selection
	}
	return t
}

// divider is a descent that gives each topic to the first claim that selects it, and leaves the others to a folder.
type divider struct {
	*surveyor
	claims []*claim // those that can select topics of the current child
	branch int      // numbers the children from 1
	topic  []byte   // the current topic's string
}

// divide counts the claims. Unless everyBranch is set, it visits only the branches that have proposed one.
func (s *surveyor) divide(claims []*claim, everyBranch bool, remainders *folder) {
	var shared []*claim
	ofBranch := map[string]*claim{}
	for _, c := range claims {
		if c.proposer.branches > 1 {
			shared = append(shared, c)
		} else {
			ofBranch[string(c.proposer.names[0].name)] = c
		}
	}
	d, prefix := divider{surveyor: s}, s.from.Prefix()
	s.current = new(tally)
	s.run(func(*Node) {
		s.children(func(child *Node) {
			own := ofBranch[string(s.t.mem.name(child))]
			d.claims, d.branch = append(d.claims[:0], shared...), d.branch+1
			if own != nil {
				d.claims = append(d.claims, own)
			} else if !everyBranch {
				return
			}
			rest := s.current
			rest.reset()
			d.topic = append(append(d.topic[:0], prefix...), s.t.mem.name(child)...)
			d.visit(child, 1)
			if rest.Topics > 0 {
				rest.rank = s.measure(&rest.Counts)
				s.current = remainders.add(rest)
			}
		})
	})
}

// visit counts a subtree, and returns the claim that has its top. A topic that no claim selects goes to the one that has all its
// children, unless it has that claim's kind of holder.
func (d *divider) visit(n *Node, chain int64) *claim {
	var own topicFigures
	d.count(n, &own)
	owner := d.claimOf(n)
	if n.kids != 0 {
		below := chain + 1
		if d.t.mem.kidsOf(n).n > 1 {
			below = 1
		}
		var common *claim
		first, length := true, len(d.topic)
		d.children(func(child *Node) {
			d.topic = append(append(d.topic[:length], '/'), d.t.mem.name(child)...)
			c := d.visit(child, below)
			if first {
				common, first = c, false
			} else if c != common {
				common = nil
			}
		})
		if owner == nil && common != nil && !own.has(common.KeptBy) {
			owner = common
		}
	}
	sum := d.current
	if owner != nil {
		sum = &owner.found
		if owner.branch != d.branch {
			owner.branch, sum.branches = d.branch, sum.branches+1
		}
	}
	for depth, at := range d.path[1:min(len(d.path), patternLevels+2)] {
		sum.addName(depth, at.name, false)
	}
	sum.addTopic(&own, chain)
	return owner
}

// claimOf returns the first claim that selects the current topic, or nil. It marks the later ones that select it too.
func (d *divider) claimOf(n *Node) (first *claim) {
	topic := unsafe.String(unsafe.SliceData(d.topic), len(d.topic)) // Match does not keep it
	for _, c := range d.claims {
		switch {
		case !d.t.admits(c.filter, n) || !c.filter.Match(topic):
		case first == nil:
			first = c
		default:
			c.overlaps = true
		}
	}
	return first
}
