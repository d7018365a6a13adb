package pubsub

import (
	"cmp"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Who added each topic, and when. A node has room for one number, so the topics that one application adds in one second share a record.
// A retained publication gives its topic to its publisher.

const (
	// maxAdders is how many applications are told apart. Later ones count as otherAdders until an earlier one has no topics left.
	maxAdders    = 4096
	otherAdders  = "other applications"
	unnamedAdder = "an unnamed application"
)

// adder is an application that has topics in the tree.
type adder struct {
	name   string
	number uint32
	topics int
	bytes  int64  // of their nodes and names
	newest uint32 // its latest origin, or 0 if that is gone

	tookOver bool // it has retained a publication on a topic of another application
}

type origin struct {
	adder  uint32
	second uint32 // of secondOf, or 0 if the topics were loaded at the start
	topics uint32
}

type origins struct {
	slab[origin] // entry 0 is the root's
	adders       refs[adder]
	byName       map[string]*adder
	epoch        int64 // in clock.Ticks
	loading      bool
}

func (o *origins) init(now time.Time) {
	o.add()
	o.byName, o.epoch = map[string]*adder{}, clock.Ticks(now)
}

// secondOf numbers the seconds of the tree's life from 1.
func (o *origins) secondOf(now time.Time) uint32 {
	return 1 + uint32(max(clock.Ticks(now)-o.epoch, 0)/int64(time.Second))
}

// current returns the origin of the topics that an application adds now. The caller must charge one to it.
func (o *origins) current(by string, now time.Time) uint32 {
	if o.loading {
		return o.of(cmp.Or(by, unnamedAdder), 0)
	}
	return o.of(cmp.Or(by, unnamedAdder), o.secondOf(now))
}

// ApplicationName returns a name as PutApplName stores it, so that an application has the same name after a restart.
func ApplicationName(name string) string {
	return cmp.Or(strings.TrimRight(mqi.Cut(name, mqi.MQ_PUT_APPL_NAME_LENGTH), " "), unnamedAdder)
}

// applicationOf returns the application to which a topic belongs. The caller holds mu.
func (t *Tree) applicationOf(n *Node) string {
	if n == t.root {
		return ""
	}
	return t.origins.adders.at(t.origins.at(n.origin).adder).name
}

// giveTo makes a topic that of an application. The topic keeps its age. The caller holds mu for writing.
func (t *Tree) giveTo(n *Node, by string) {
	by, before := ApplicationName(by), t.applicationOf(n)
	if n == t.root || by == before {
		return
	}
	second, nameLength := t.origins.at(n.origin).second, len(t.mem.name(n))
	t.origins.release(n.origin, nameLength)
	n.origin = t.origins.of(by, second)
	t.origins.charge(n.origin, nameLength)
	if t.applicationOf(n) != before {
		t.changes++
		t.origins.adderNamed(by).tookOver = true
	}
}

// HasTakenOver reports whether an application may have topics that another one has added.
func (t *Tree) HasTakenOver(application string) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	a := t.origins.byName[application]
	return a != nil && a.tookOver
}

// of returns an origin for an application and a second. The caller must charge a topic to it.
func (o *origins) of(application string, second uint32) uint32 {
	a := o.adderNamed(application)
	if a.newest == 0 || o.at(a.newest).second != second {
		a.newest, _ = o.add()
		*o.at(a.newest) = origin{adder: a.number, second: second}
	}
	return a.newest
}

func (o *origins) adderNamed(name string) *adder {
	if a := o.byName[name]; a != nil {
		return a
	}
	if len(o.byName) >= maxAdders && name != otherAdders {
		return o.adderNamed(otherAdders)
	}
	a := &adder{name: strings.Clone(name)}
	a.number, o.byName[a.name] = o.adders.add(a), a
	return a
}

func (o *origins) charge(i uint32, nameLength int) {
	from := o.at(i)
	a := o.adders.at(from.adder)
	from.topics++
	a.topics, a.bytes = a.topics+1, a.bytes+nodeBytes+int64(nameLength)
}

func (o *origins) release(i uint32, nameLength int) {
	from := o.at(i)
	a := o.adders.at(from.adder)
	from.topics--
	a.topics, a.bytes = a.topics-1, a.bytes-nodeBytes-int64(nameLength)
	if from.topics > 0 {
		return
	}
	o.remove(i)
	if a.newest == i {
		a.newest = 0
	}
	if a.topics == 0 {
		o.adders.remove(a.number)
		delete(o.byName, a.name)
	}
}

// largest returns the application whose topics take the most memory.
func (o *origins) largest() (most adder) {
	for _, a := range o.adders.list {
		if a != nil && a.bytes > most.bytes {
			most = *a
		}
	}
	return most
}

// SetLoading says whether topics now come from stored data. Those are never refused, and do not count as growth.
func (t *Tree) SetLoading(loading bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.origins.loading = loading
}

// Created returns how many topics the handle's open has added to the tree.
func (p *PubHandle) Created() int { return int(p.created) }

// Created returns how many topics Subscribe has added to the tree.
func (s *Sub) Created() int { return int(s.created) }
