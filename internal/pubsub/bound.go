package pubsub

import (
	"fmt"
	"time"
)

// The limits of the tree's memory. Beyond Limits.Bound, unused topics go before TREELIFE ends. Near Limits.Hard, the tree also refuses
// what it could not remove again.

// Limits are in bytes. The zero value has none.
type Limits struct {
	Bound int64 // of the tree's own memory
	Hard  int64 // at which the system kills the process

	// With Hard, Live returns the memory that the last garbage collection found in use, and Collect runs one.
	Live    func() int64
	Collect func()
	// Warn may be nil. Run calls it without a lock when a limit takes effect, and at most once in warnInterval for each kind of effect.
	Warn func(p Pressure, refusing bool)
}

// Estimates of memory, which include the spare capacity of tables.
const (
	nodeBytes     = 68
	idleBytes     = 24
	kidsBytes     = 104
	extBytes      = 104
	longNameBytes = 48
	retainedBytes = 96   // outside the tree, without the data
	subBytes      = 1024 // likewise
)

// Percentages of Limits.Hard that the process has in use. The rest is for messages and for garbage. Retained publications are refused
// first, so that a leak of them leaves applications able to open topics and to subscribe.
const (
	shedFrom           = 50
	refuseRetainedFrom = 60
	refuseTopicsFrom   = 66
)

const (
	// A tree with less than one part in minShare of Limits.Hard is not why memory is short.
	minShare = 16
	// sampleStep is by how much the tree changes between two calls of Limits.Live.
	sampleStep = 64 << 10
	// extraShed is what a new topic frees in a tree that is too large, beyond its own size.
	extraShed = 2 << 10

	warnInterval    = 10 * time.Minute
	collectInterval = 10 * time.Second
)

// Pressure is the tree's size and what its limits have caused.
type Pressure struct {
	Bytes        int64  `json:"estimatedBytes"`
	Bound        int64  `json:"boundBytes"`
	RemovedEarly Effect `json:"removedEarly"` // counts topics
	Refused      Effect `json:"refused"`      // counts calls
}

// Effect counts one effect of a limit since the start.
type Effect struct {
	Count int64     `json:"count"`
	Last  time.Time `json:"last,omitzero"`
	// Application is the one whose topics took the most memory at about that time.
	Application string `json:"application,omitempty"`

	warned  time.Time
	warnDue bool
}

// limiter is guarded by Tree.mu.
type limiter struct {
	Limits
	removed, refused Effect
	live             int64 // the last result of Live
	liveAt           int64 // the tree's footprint when that result was new
	sampledAt        int64 // the same with the retained data, at the last call
	collected        time.Time
	collectDue       bool
}

// Pressure returns the current values.
func (t *Tree) Pressure() Pressure {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return Pressure{t.size(), t.limit.Bound, t.limit.removed, t.limit.refused}
}

// size estimates the tree's own memory. Called with mu held.
func (t *Tree) size() int64 {
	m := &t.mem
	return int64(t.nodes)*nodeBytes + int64(t.idle.n)*idleBytes + int64(m.kids.len())*kidsBytes + int64(m.exts.len())*extBytes +
		int64(m.long.len())*longNameBytes + m.longBytes
}

// uses reports whether the process, with more bytes of topics, would use a percentage of the hard limit. It adds the tree's growth
// since the last garbage collection to what that one found. Called with mu held for writing.
func (t *Tree) uses(percent, more int64) bool {
	l := &t.limit
	footprint := t.size() + int64(t.retained)*retainedBytes + int64(t.subs)*subBytes
	withData := footprint + t.retainedData
	if l.Hard == 0 || withData+more < l.Hard/minShare || t.origins.loading {
		return false
	}
	over := func() bool { return l.live+footprint-l.liveAt+more >= l.Hard/100*percent }
	if l.live == 0 || over() || max(withData-l.sampledAt, l.sampledAt-withData) >= sampleStep {
		l.sampledAt = withData
		if live := l.Live(); live != l.live {
			l.live, l.liveAt = live, footprint
		}
	}
	return over()
}

func (t *Tree) mustShed() bool {
	return t.idle.n > 0 && t.life.Load() > 0 && (t.limit.Bound > 0 && t.size() > t.limit.Bound || t.uses(shedFrom, 0))
}

// shed removes the oldest unused topics of a tree that is too large, until it is extraShed smaller than a size. Parents that nothing
// else keeps go with them, or the tree would fill up with those. Called with mu held for writing, and no new node may be without its use.
func (t *Tree) shed(size int64) {
	before := t.nodes
	for t.size() > size-extraShed && t.mustShed() {
		n := t.mem.at(t.idle.first().node)
		t.idle.remove(n)
		for n.uses == 0 {
			n = t.removeNode(n)
		}
	}
	if t.nodes < before {
		t.note(&t.limit.removed, before-t.nodes)
	}
}

func (t *Tree) note(e *Effect, n int) {
	now := t.clk.Now()
	if now.Unix() != e.Last.Unix() {
		e.Application = t.origins.largest().name
	}
	e.Count, e.Last = e.Count+int64(n), now
	if e.warned.IsZero() || e.Last.Sub(e.warned) >= warnInterval {
		e.warned, e.warnDue = e.Last, true
		t.signal()
	}
}

// admit returns an error if a topic is new and there is no memory for it. more is as in findLevels.
func (t *Tree) admit(topic string, more bool) error {
	if !t.uses(refuseTopicsFrom, 0) || t.findLevels(topic, more) != nil {
		return nil
	}
	t.noteRefusal()
	return refuse(RCNoStorage, topic, fmt.Sprintf("the topic tree cannot grow, because the queue manager is near its memory limit of %d MiB; "+
		"qmgrd topics shows what fills it", t.limit.Hard>>20))
}

// AdmitRetained reports whether there is memory to retain a publication on the handle's topic. Replacing one is always allowed.
// uncommitted is the sum of TopicBytes over the retained publications of the caller's unit of work.
func (p *PubHandle) AdmitRetained(t *Tree, uncommitted int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.node.retained() || !t.uses(refuseRetainedFrom, uncommitted) {
		return true
	}
	t.noteRefusal()
	return false
}

// TopicBytes estimates the memory of the topics that the handle's open has added. A commit adds them again if they were removed early.
func (p *PubHandle) TopicBytes() int64 { return int64(p.created) * (nodeBytes + kidsBytes) }

func (t *Tree) noteRefusal() {
	l := &t.limit
	t.note(&l.refused, 1)
	if l.collected.IsZero() || l.refused.Last.Sub(l.collected) >= collectInterval {
		l.collected, l.collectDue = l.refused.Last, true
		t.signal()
	}
}

// relieve does what callers have left to Run: the warnings and, after a refusal, freeing memory and measuring it again.
func (t *Tree) relieve() {
	l := &t.limit
	removed, refused, collect := t.takeDue()
	if removed && l.Warn != nil {
		l.Warn(t.Pressure(), false)
	}
	if refused && l.Warn != nil {
		l.Warn(t.Pressure(), true)
	}
	if !collect {
		return
	}
	for more := true; more; {
		more = t.shedSome()
	}
	l.Collect()
}

func (t *Tree) takeDue() (removed, refused, collect bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := &t.limit
	removed, refused, collect = l.removed.warnDue, l.refused.warnDue, l.collectDue
	l.removed.warnDue, l.refused.warnDue, l.collectDue = false, false, false
	return removed, refused, collect
}

func (t *Tree) shedSome() (more bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.shed(t.size())
	return t.mustShed()
}
