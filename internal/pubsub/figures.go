package pubsub

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"
)

// The figures of a branch, and how they add up.

// Keeper is a reason for a topic to be in the tree.
type Keeper string

// The reasons.
const (
	KeptByRetained   Keeper = "retained"
	KeptByDurable    Keeper = "durable"
	KeptByNondurable Keeper = "nondurable"
	KeptByProxy      Keeper = "proxy"
	KeptByPublisher  Keeper = "publishers"
	KeptByObject     Keeper = "objects"
	KeptByTreeLife   Keeper = "treelife"
	// KeptByChildren is for a row whose topics all have children, which the row does not count.
	KeptByChildren Keeper = "children"
)

// keepers is in the order of Counts.holders. Of equal reasons, the first is the main one.
var keepers = [...]Keeper{KeptByRetained, KeptByDurable, KeptByNondurable, KeptByProxy, KeptByPublisher, KeptByObject, KeptByTreeLife}

// removable lists the holders that a command can remove from a Selection. It is in the order of Counts.removable.
var removable = [...]Keeper{KeptByRetained, KeptByDurable, KeptByNondurable, KeptByPublisher}

// Counts are those of a topic and of all topics below it. A wildcard subscription counts at the topic before its first wildcard.
type Counts struct {
	Topics     int64 `json:"topics"`
	LastMinute int64 `json:"addedLastMinute"` // of Topics
	LastDay    int64 `json:"addedLastDay"`    // likewise
	Retained   int64 `json:"retained"`
	Bytes      int64 `json:"retainedBytes"`
	Durable    int64 `json:"durableSubscriptions"`
	Nondurable int64 `json:"nondurableSubscriptions"`
	Proxies    int64 `json:"proxySubscriptions"`
	Publishers int64 `json:"publishers"`
	Objects    int64 `json:"objects"`
	Unused     int64 `json:"unused"`
}

// Subscriptions counts those of all kinds.
func (c *Counts) Subscriptions() int64 { return c.Durable + c.Nondurable + c.Proxies }

func (c *Counts) holders() [len(keepers)]int64 {
	return [...]int64{c.Retained, c.Durable, c.Nondurable, c.Proxies, c.Publishers, c.Objects, c.Unused}
}

func (c *Counts) removable() [len(removable)]int64 {
	return [...]int64{c.Retained, c.Durable, c.Nondurable, c.Publishers}
}

// has reports whether there is a Removable holder of one kind.
func (c *Counts) has(k Keeper) bool { return c.removable()[k.kind()] > 0 }

// Add adds the counts of another branch.
func (c *Counts) Add(o *Counts) {
	c.Topics += o.Topics
	c.LastMinute += o.LastMinute
	c.LastDay += o.LastDay
	c.Retained += o.Retained
	c.Bytes += o.Bytes
	c.Durable += o.Durable
	c.Nondurable += o.Nondurable
	c.Proxies += o.Proxies
	c.Publishers += o.Publishers
	c.Objects += o.Objects
	c.Unused += o.Unused
}

// Measure ranks branches. That of a sum must be the sum of the measures.
type Measure func(*Counts) int64

// BySize weighs topics, subscriptions and retained data by the space that they roughly take.
func BySize(c *Counts) int64 {
	return c.Topics*nodeBytes + c.Retained*retainedBytes + c.Subscriptions()*subBytes + c.Bytes
}

// Share is the topics of a branch that one application has added.
type Share struct {
	Application string    `json:"application"`
	Topics      int64     `json:"topics"`
	LastDay     int64     `json:"addedLastDay"`
	Last        time.Time `json:"last,omitzero"` // zero if all were loaded at the start

	second uint32
	held   [len(removable)]int32 // of Topics, those that have each kind of holder
}

// Crowd sums the applications that have each added less than a tenth of a branch's new topics, as MQTT clients with one topic each do.
type Crowd struct {
	Share             // Application is an example
	Applications int  // 0 unless there are more than a row names
	More         bool // some applications were not told apart
}

// inCrowd takes the new topics of the whole branch.
func (s *Share) inCrowd(lastDay int64) bool {
	return s.LastDay > 0 && (maxShares*s.LastDay < lastDay || s.Application == otherAdders)
}

// InCrowd reports whether Crowd includes a share.
func (r *BranchRow) InCrowd(s Share) bool { return r.Crowd.Applications > 0 && s.inCrowd(r.LastDay) }

func (t *tally) crowd() (c Crowd) {
	for i := range t.shares {
		s := &t.shares[i]
		if !s.inCrowd(t.LastDay) {
			continue
		}
		c.LastDay, c.second = c.LastDay+s.LastDay, max(c.second, s.second)
		if s.Application == otherAdders {
			c.More = true
		} else {
			c.Applications, c.Application = c.Applications+1, cmp.Or(c.Application, s.Application)
		}
	}
	if c.Applications <= maxShares {
		return Crowd{}
	}
	return c
}

const (
	// patternLevels is how many levels a pattern spells out.
	patternLevels = 8
	// searchedShares is the most shares that a tally has without an index.
	searchedShares = 8
)

// commonName is what the topics at one depth are called.
type commonName struct {
	name   []byte
	differ bool
}

// tally collects the figures of one branch or of several.
type tally struct {
	Counts
	branches int
	kept     [len(keepers)]int64 // topics that would go with each reason
	shares   []Share
	index    map[string]int // of shares
	names    [patternLevels + 1]commonName
	depth    int    // of the names that are set
	focus    string // see BranchRow.MostlyIn
	rank     int64
	usual    *vote // of a folded row, if most of its branches have one shape

	heldLevels [len(removable)]uint16   // has a bit for each depth, up to patternLevels, at which a topic has the holder
	heldLeaves [patternLevels + 1]int32 // by depth, the topics that have a Removable holder and no children
	selection  *Selection               // of a row that counts exactly its holders
}

// reset keeps the memory.
func (t *tally) reset() {
	t.Counts, t.kept, t.heldLeaves = Counts{}, [len(keepers)]int64{}, [patternLevels + 1]int32{}
	t.shares, t.index, t.depth, t.branches, t.heldLevels = t.shares[:0], nil, 0, 1, [len(removable)]uint16{}
}

func (t *tally) addName(depth int, name []byte, differ bool) {
	if depth > patternLevels {
		return
	}
	c := &t.names[depth]
	if depth == t.depth {
		c.name, c.differ = append(c.name[:0], name...), differ
		t.depth++
		return
	}
	c.differ = c.differ || differ || !bytes.Equal(c.name, name)
}

// topicFigures are the figures of one topic alone.
type topicFigures struct {
	Counts
	application string // "" for the root
	second      uint32 // of its origin
	frees       bool   // removing its holders would free it, because it has no children
}

// held reports whether there is a Removable holder.
func (c *Counts) held() bool { return c.Retained+c.Durable+c.Nondurable+c.Publishers > 0 }

// addTopic counts one topic. chain counts it and those of its ancestors that lead only to it.
func (t *tally) addTopic(own *topicFigures, chain int64) {
	t.Add(&own.Counts)
	if own.application != "" {
		s := t.shareOf(own.application)
		s.Topics, s.LastDay, s.second = s.Topics+1, s.LastDay+own.LastDay, max(s.second, own.second)
		if own.held() {
			for kind, holders := range own.removable() {
				s.held[kind] += int32(min(holders, 1))
			}
		}
	}
	if !own.frees {
		return
	}
	holders := own.holders()
	if !own.held() && own.Proxies+own.Objects == 0 { // also during an MQPUT1
		holders = (&Counts{Unused: 1}).holders()
	}
	for i, count := range holders {
		t.kept[i] += min(count, 1) * chain
	}
}

// noteHeld records the depth of a topic that has a Removable holder.
func (t *tally) noteHeld(depth int, own *topicFigures) {
	for kind, holders := range own.removable() {
		t.heldLevels[kind] |= uint16(min(holders, 1)) << depth
	}
	if own.frees {
		t.heldLeaves[depth]++
	}
}

func (t *tally) addShare(o *Share) {
	s := t.shareOf(o.Application)
	s.Topics, s.LastDay, s.second = s.Topics+o.Topics, s.LastDay+o.LastDay, max(s.second, o.second)
	for kind, topics := range o.held {
		s.held[kind] += topics
	}
}

func (t *tally) shareOf(application string) *Share {
	for i := range min(len(t.shares), searchedShares) {
		if t.shares[i].Application == application {
			return &t.shares[i]
		}
	}
	if i, ok := t.index[application]; ok {
		return &t.shares[i]
	}
	if len(t.shares) == searchedShares {
		t.index = map[string]int{}
	}
	if t.index != nil {
		t.index[application] = len(t.shares)
	}
	t.shares = append(t.shares, Share{Application: application})
	return &t.shares[len(t.shares)-1]
}

func (t *tally) merge(o *tally) {
	t.Add(&o.Counts)
	t.branches, t.rank = t.branches+o.branches, t.rank+o.rank
	for kind, levels := range o.heldLevels {
		t.heldLevels[kind] |= levels
	}
	for depth := range o.depth {
		t.heldLeaves[depth] += o.heldLeaves[depth]
	}
	for i, n := range o.kept {
		t.kept[i] += n
	}
	for i := range o.shares {
		t.addShare(&o.shares[i])
	}
	for i := range o.depth {
		t.addName(i, o.names[i].name, o.names[i].differ)
	}
}

func (t *tally) keeper() Keeper {
	most := slices.Max(t.kept[:])
	if most == 0 {
		return KeptByChildren
	}
	return keepers[slices.Index(t.kept[:], most)]
}

func largerShare(a, b Share) int {
	return cmp.Or(cmp.Compare(b.Topics, a.Topics), strings.Compare(a.Application, b.Application))
}

// pattern has + for each level whose names differ.
func (t *tally) pattern() string {
	if t.depth == 0 {
		return ""
	}
	return string(t.appendShape(t.appendLevel(nil, 0)))
}

// appendShape appends the pattern without its first level, such as /+/state.
func (t *tally) appendShape(b []byte) []byte {
	for i := 1; i < t.depth; i++ {
		b = t.appendLevel(append(b, '/'), i)
	}
	return b
}

func (t *tally) appendLevel(b []byte, i int) []byte {
	switch {
	case i == patternLevels:
		return append(b, '#')
	case t.names[i].differ:
		return append(b, '+')
	}
	return append(b, t.names[i].name...)
}
