package pubsub

import (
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
	Limit    int // of the rows, at least 1; one more sums the others
	Unfolded bool
	Select   bool // gives each row a Selection if one fits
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

	// Selection has exactly the holders that the row counts of the kind KeptBy. It is nil if no command could remove just those.
	Selection *Selection `json:"selection,omitempty"`
}

// Survey is a branch and its children.
type Survey struct {
	Time  time.Time   `json:"time"`
	Exact bool        `json:"exact"` // false if the tree changed while it was counted
	Total BranchRow   `json:"total"`
	Rows  []BranchRow `json:"rows"`
	Form  string      `json:"-"` // of the longest topic strings in the whole branch

	Topics []string `json:"selectedTopics,omitempty"` // see SurveySelection
}

type surveyor struct {
	descent
	measure Measure
	now     time.Time
	second  uint32
	current *tally
}

func (t *Tree) newSurveyor(ctx context.Context, q SurveyQuery) *surveyor {
	now := t.clk.Now()
	return &surveyor{descent: descent{t: t, ctx: ctx, from: q.BranchID}, measure: q.Measure, now: now, second: t.origins.secondOf(now)}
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
	s, total, children := t.newSurveyor(ctx, q), new(tally), folder{keep: keep, unfolded: q.Unfolded}
	var version uint64
	found := s.run(func(n *Node) {
		version = t.changes + t.gen.Load()
		var own topicFigures
		s.count(n, &own)
		total.addTopic(&own, 1)
		s.current = new(tally)
		s.children(func(child *Node) {
			c := s.current
			c.reset()
			c.focus = s.visit(child, 0, 1).topic
			c.rank = q.Measure(&c.Counts)
			s.current = children.add(c)
		})
	})
	if !found || ctx.Err() != nil {
		return nil
	}
	result := &Survey{Time: s.now, Exact: s.resumed == 0, Rows: []BranchRow{}}
	rows, others := children.rows()
	rows = largestRows(rows, others, q.Limit)
	for _, c := range rows {
		total.merge(c)
	}
	total.merge(others)
	if q.Select {
		rows, others = s.selectRows(rows, others, folder{keep: keep, unfolded: q.Unfolded})
		rows = largestRows(rows, others, q.Limit)
		result.Exact = t.version() == version
	}
	if others.branches > 0 {
		rows = append(rows, others)
	}
	for _, c := range rows {
		result.Rows = append(result.Rows, s.row(c))
	}
	result.Total = s.row(total)
	result.Form = result.Total.Pattern
	result.Total.Topic, result.Total.Branches, result.Total.Pattern = q.Topic, 1, q.Prefix()+"#"
	return result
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
	var own topicFigures
	s.count(n, &own)
	c.addTopic(&own, chain)
	if own.held() {
		c.noteHeld(min(depth, patternLevels), &own)
	}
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

// count sets the figures of one topic in own, which must be zero.
func (s *surveyor) count(n *Node, own *topicFigures) {
	s.t.countAttached(n, &own.Counts)
	own.Topics, own.application, own.second, own.frees = 1, s.t.applicationOf(n), s.t.origins.at(n.origin).second, n.kids == 0
	if own.second != 0 && own.second+60 > s.second {
		own.LastMinute = 1
	}
	if own.second != 0 && own.second+24*60*60 > s.second {
		own.LastDay = 1
	}
	s.work += int(own.Subscriptions())
}

// countAttached counts what is attached to one topic in own, which must be zero. The caller holds mu.
func (t *Tree) countAttached(n *Node, own *Counts) {
	if n.retained() {
		own.Retained, own.Bytes = 1, int64(n.detail)
	}
	if n.unused() {
		own.Unused = 1
	}
	if n.ext != 0 {
		t.mem.extOf(n).count(own)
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
	r := BranchRow{Topic: s.topicOf(t), Branches: t.branches, Pattern: s.patternOf(t), Size: s.measure(&t.Counts),
		Counts: t.Counts, KeptBy: t.keeper(), Applications: len(t.shares), MostlyIn: t.focus, Crowd: t.crowd(),
		AddedBy: append([]Share{}, t.shares[:min(len(t.shares), maxShares)]...), Selection: t.selection}
	if t.branches > 1 {
		r.AnyBranch = s.from.Prefix() + string(t.names[0].name)
	}
	if t.usual != nil && t.branches > 1 {
		r.Example = s.from.Prefix() + string(t.usual.example)
	}
	if t.selection != nil {
		r.Pattern, r.KeptBy = t.selection.Pattern, t.selection.KeptBy
	}
	for i := range r.AddedBy {
		s.setLast(&r.AddedBy[i])
	}
	s.setLast(&r.Crowd.Share)
	return r
}

// topicOf returns the topic of a tally's only branch, or else the parent of its branches.
func (s *surveyor) topicOf(t *tally) string {
	if t.branches == 1 {
		return s.from.Prefix() + string(t.names[0].name)
	}
	return s.from.Topic
}

// patternOf returns the form of a tally's longest topic strings. That of a folded row is the form of most of its branches.
func (s *surveyor) patternOf(t *tally) string {
	if t.usual != nil && t.branches > 1 {
		return s.from.Prefix() + "+" + string(t.usual.shape)
	}
	return s.from.Prefix() + t.pattern()
}

func (s *surveyor) setLast(share *Share) {
	if share.second != 0 {
		share.Last = clock.FromTicks(s.t.origins.epoch+int64(share.second-1)*int64(time.Second), s.now)
	}
}

// UnusedCount is the number of unused topics.
func (t *Tree) UnusedCount() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.idle.n
}
