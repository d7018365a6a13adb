package pubsub

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// What the branches below a topic cost. They are counted on request, so publishers keep no sums.

const (
	// maxAlike is the most like branches that are not folded.
	maxAlike = 20
	// maxShares is how many applications a row names.
	maxShares = 10
	// minFocus is the fewest topics that BranchRow.MostlyIn points to.
	minFocus = 100

	// OverviewRows is the Limit of Overview.
	OverviewRows = 50
	// Overview reuses its result for overviewLife per topic, if there are more than freshOverview. That takes about 1% of a CPU.
	overviewLife  = 20 * time.Microsecond
	freshOverview = 20_000
)

// SurveyQuery asks for the children of one topic.
type SurveyQuery struct {
	BranchID
	Measure  Measure
	Limit    int    // of the rows, at least 1; one more sums the others
	Match    string // lists only the children whose names contain this, in any case. With a /, it is sought in their patterns
	Unfolded bool
	Names    bool // set Survey.Matches
}

// BranchRow describes one branch, or several siblings together.
type BranchRow struct {
	Topic    string `json:"topic"`    // of several, their parent
	Branches int    `json:"branches"` // how many
	Pattern  string `json:"pattern"`  // the form of the longest topic strings
	Size     int64  `json:"size"`     // by the query's Measure
	Counts
	KeptBy       Keeper  `json:"keptBy"`
	AddedBy      []Share `json:"addedBy"` // the largest first
	Applications int     `json:"applications"`
	MostlyIn     string  `json:"mostlyIn,omitempty"` // a topic further down that has two thirds of Size
	Example      string  `json:"example,omitempty"`  // the topic of one of several branches that has Pattern
	AnyBranch    string  `json:"-"`                  // the topic of one of several branches, of whatever form
	Crowd        Crowd   `json:"-"`
}

// MatchedBranch is a child that SurveyQuery.Match has selected.
type MatchedBranch struct {
	Topic           string
	KeptBy          Keeper
	Retained, Bytes int64
}

// Survey is a branch and its children.
type Survey struct {
	Time  time.Time   `json:"time"`
	Exact bool        `json:"exact"` // false if the tree changed while it was counted
	Total BranchRow   `json:"total"` // Match does not affect it
	Rows  []BranchRow `json:"rows"`
	Form  string      `json:"-"` // of the longest topic strings in the whole branch

	Matches []MatchedBranch `json:"-"` // all of them, whatever the Limit
	Matched BranchRow       `json:"-"` // their sum
}

type surveyor struct {
	descent
	measure Measure
	now     time.Time
	second  uint32
	current *tally
}

// Survey visits every topic of a branch. It returns nil if the branch does not exist or ctx has ended.
func (t *Tree) Survey(ctx context.Context, q SurveyQuery) *Survey {
	if q.Unfolded {
		return t.survey(ctx, q, q.Limit)
	}
	return t.survey(ctx, q, maxAlike)
}

// Overview surveys the top level for callers that poll. The result is shared, and that of a large tree may be some seconds old.
func (t *Tree) Overview() *Survey {
	if last := t.overview.Load(); last != nil {
		topics := min(int64(t.Count()), last.Total.Topics)
		if topics > freshOverview && t.clk.Now().Sub(last.Time) < time.Duration(topics)*overviewLife {
			return last
		}
	}
	s := t.survey(context.Background(), SurveyQuery{BranchID: BranchID{Root: true}, Measure: BySize, Limit: OverviewRows}, OverviewRows)
	t.overview.Store(s)
	return s
}

func (t *Tree) survey(ctx context.Context, q SurveyQuery, keep int) *Survey {
	total, now := new(tally), t.clk.Now()
	s := surveyor{descent{t: t, ctx: ctx, from: q.BranchID}, q.Measure, now, t.origins.secondOf(now), total}
	children, match := folder{keep: keep, unfolded: q.Unfolded}, bytes.ToLower([]byte(q.Match))
	var matches []MatchedBranch
	found := s.run(func(n *Node) {
		s.count(n, 1)
		s.current = new(tally)
		s.children(func(child *Node) {
			c := s.current
			c.reset()
			c.focus = s.visit(child, 0, 1).topic
			c.rank = q.Measure(&c.Counts)
			if !c.matches(match) {
				total.merge(c)
				return
			}
			if q.Names {
				matches = append(matches, MatchedBranch{q.Prefix() + string(c.names[0].name), c.keeper(), c.Retained, c.Bytes})
			}
			s.current = children.add(c)
		})
	})
	if !found || ctx.Err() != nil {
		return nil
	}
	result := &Survey{Time: now, Exact: s.resumed == 0, Rows: []BranchRow{}, Matches: matches}
	matched := new(tally)
	for _, c := range children.rows(q.Limit) {
		matched.merge(c)
		result.Rows = append(result.Rows, s.row(c))
	}
	total.merge(matched)
	result.Total, result.Matched = s.row(total), s.row(matched)
	result.Form = result.Total.Pattern
	result.Total.Topic, result.Total.Branches, result.Total.Pattern = q.Topic, 1, q.Prefix()+"#"
	return result
}

// matches takes a text in lower case.
func (t *tally) matches(text []byte) bool {
	if bytes.IndexByte(text, '/') >= 0 {
		return bytes.Contains(bytes.ToLower([]byte(t.pattern())), text)
	}
	return len(text) == 0 || bytes.Contains(bytes.ToLower(t.names[0].name), text)
}

// focus is the lowest topic that has most of a subtree, and its measure.
type focus struct {
	topic string
	size  int64
}

// visit adds a subtree to the current tally. chain counts n and those of its ancestors that lead only to it.
func (s *surveyor) visit(n *Node, depth int, chain int64) (most focus) {
	c, m := s.current, &s.t.mem
	c.addName(depth, m.name(n), false)
	s.count(n, chain)
	if n.kids == 0 {
		return most
	}
	if m.kidsOf(n).n > 1 {
		chain = 0
	}
	topicsBefore, sizeBefore := c.Topics, s.measure(&c.Counts)
	s.children(func(child *Node) {
		below := s.visit(child, depth+1, chain+1)
		if below.size > most.size {
			most = below
		}
	})
	n, size := s.path[len(s.path)-1].node, s.measure(&c.Counts)-sizeBefore
	switch {
	case 3*most.size >= 2*size:
		return most
	case n == nil || depth == 0 || depth >= patternLevels || c.Topics-topicsBefore < minFocus:
		return focus{}
	}
	return focus{m.topic(n), size}
}

// count adds one topic to the current tally.
func (s *surveyor) count(n *Node, chain int64) {
	own, c := Counts{Topics: 1}, s.current
	if n != s.t.root {
		from := s.t.origins.at(n.origin)
		if from.second != 0 && from.second+60 > s.second {
			own.LastMinute = 1
		}
		if from.second != 0 && from.second+24*60*60 > s.second {
			own.LastDay = 1
		}
		c.addShare(s.t.origins.adders.at(from.adder).name, 1, own.LastDay, from.second)
	}
	if n.retained() {
		own.Retained, own.Bytes = 1, int64(n.detail)
	}
	if n.unused() {
		own.Unused = 1
	}
	if e := s.t.mem.extOf(n); e != nil {
		e.count(&own)
		s.work += int(own.Subscriptions())
	}
	c.Add(&own)
	if n.kids != 0 { // removing its holders would free nothing
		return
	}
	holders := own.holders()
	if n.ext == 0 && !n.retained() { // also during an MQPUT1
		holders = (&Counts{Unused: 1}).holders()
	}
	for i, count := range holders {
		c.kept[i] += min(count, 1) * chain
	}
}

func (e *ext) count(c *Counts) {
	c.Publishers = int64(len(e.pubs))
	if e.object != nil {
		c.Objects = 1
	}
	for _, list := range [...][]*Sub{e.subs, e.wild} {
		for _, s := range list {
			switch {
			case s.Type == SubProxy:
				c.Proxies++
			case s.Durable:
				c.Durable++
			default:
				c.Nondurable++
			}
		}
	}
}

// row ends the use of a tally.
func (s *surveyor) row(t *tally) BranchRow {
	slices.SortFunc(t.shares, largerShare)
	r := BranchRow{Topic: s.from.Topic, Branches: t.branches, Pattern: s.from.Prefix() + t.pattern(), Size: s.measure(&t.Counts),
		Counts: t.Counts, KeptBy: t.keeper(), Applications: len(t.shares), MostlyIn: t.focus, Crowd: t.crowd(),
		AddedBy: append([]Share{}, t.shares[:min(len(t.shares), maxShares)]...)}
	if t.branches == 1 {
		r.Topic = s.from.Prefix() + string(t.names[0].name)
	} else if t.branches > 1 {
		r.AnyBranch = s.from.Prefix() + string(t.names[0].name)
	}
	if t.usual != nil && t.branches > 1 {
		r.Pattern, r.Example = s.from.Prefix()+"+"+string(t.usual.shape), s.from.Prefix()+string(t.usual.example)
	}
	for i := range r.AddedBy {
		s.setLast(&r.AddedBy[i])
	}
	s.setLast(&r.Crowd.Share)
	return r
}

func (s *surveyor) setLast(share *Share) {
	if share.second != 0 {
		share.Last = clock.FromTicks(s.t.origins.epoch+int64(share.second-1)*int64(time.Second), s.now)
	}
}

// RetainedShares counts the retained publications that a clear with a filter would remove, by the application that added their topic.
func (t *Tree) RetainedShares(ctx context.Context, f *Filter) (byApplication map[string]int64, bytes int64) {
	byApplication = map[string]int64{}
	for p := (Page{}); !p.Done() && ctx.Err() == nil; {
		now := t.clk.Now().UnixNano()
		t.mu.RLock()
		p = t.walk(f, p, func(n *Node, _, _ int) (int, bool) {
			if t.mem.hasRetained(n, now) {
				byApplication[t.origins.adders.at(t.origins.at(n.origin).adder).name]++
				bytes += int64(n.detail)
			}
			return 0, false
		})
		t.mu.RUnlock()
	}
	return byApplication, bytes
}

// UnusedCount is the number of unused topics.
func (t *Tree) UnusedCount() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.idle.n
}
