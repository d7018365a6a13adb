package sim

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// Leaks and brief subscribers are traffic, so they excuse nothing. The leaked topics are beside those of the traffic unwatched, so that the
// same wildcards cover both.

const (
	unwatchedTopics = "t/unwatched/#"
	// A leak within a history is small, so that it fills no queue. The last one is far larger than spareMessages.
	smallLeak, largeLeak = 10, 100
	// spareMessages is how many publications a link may carry beyond the live values.
	spareMessages = 5
)

// leak is an application that retains publications on new topics, and their removal.
type leak struct {
	node, topics int
	branch       string
	persistent   bool
	scope        string // of the CLEAR TOPICSTR that removes them; blank if they expire
}

// glance is a brief subscription.
type glance struct {
	node    int
	pattern string
	lasts   time.Duration
}

// addLeaks has its own random numbers, so that it changes no other part of a plan. One queue manager subscribes most often, because only
// a repeated subscription can be sent less.
func (p *plan) addLeaks(seed uint64) {
	r := newRand(^seed)
	if r.IntN(10) == 0 {
		return
	}
	newLeak := func(name any, node, topics int) *leak {
		return &leak{node: node, topics: topics, branch: fmt.Sprint("t/unwatched/leak/", name), persistent: r.IntN(3) > 0,
			scope: pick(r, "", "LOCAL", "GLOBAL")}
	}
	count := len(p.nodes)
	publisher := r.IntN(count)
	subscriber := (publisher + 1 + r.IntN(count-1)) % count
	for i := range p.steps {
		switch s := &p.steps[i]; {
		case i == 0 || r.IntN(12) == 0:
			s.leak = newLeak(i, pick(r, publisher, publisher, r.IntN(count)), smallLeak)
		case r.IntN(4) == 0:
			s.glance = &glance{node: pick(r, subscriber, subscriber, r.IntN(count)), lasts: pick[time.Duration](r, 0, 1, 1, 5, 30) * time.Second,
				pattern: pick(r, unwatchedTopics, unwatchedTopics, unwatchedTopics, "t/unwatched/+")}
		case r.IntN(4) == 0:
			s.bursts = append(s.bursts, burst{kind: unwatched, from: publisher, count: 1, persistent: r.IntN(3) > 0, expires: r.IntN(2) == 0})
		}
	}
	p.lastLeak = newLeak("last", publisher, largeLeak)
}

// run publishes and removes the topics, unless a fault prevents it.
func (l leak) run(w *world) {
	n := w.nodes[l.node]
	w.tell("%s: an application retains %d publications below %s (persistent: %t, expiring: %t)",
		n, l.topics, l.branch, l.persistent, l.scope == "")
	n.process.Load().connect(func(c *qmgr.Conn) {
		for i := range l.topics {
			md, pmo := mqi.DefaultMD(), mqi.DefaultPMO()
			md.Persistence, pmo.Options = mqi.MQPER_NOT_PERSISTENT, mqi.MQPMO_RETAIN|mqi.MQPMO_SYNCPOINT|mqi.MQPMO_FAIL_IF_QUIESCING
			if l.persistent {
				md.Persistence = mqi.MQPER_PERSISTENT
			}
			if l.scope == "" {
				md.Expiry = int32(10 * lifetime / time.Second)
			}
			if c.Put1(background, mover.Destination{Topic: fmt.Sprint(l.branch, "/", i)}.Descriptor(), &md, &pmo, []byte("leaked")) != nil {
				return
			}
		}
		_ = c.Commit(background) // a fault may prevent it
	})
	if l.scope != "" {
		_ = n.try(l.clear(l.scope))
	}
}

func (l leak) clear(scope string) string {
	return "CLEAR TOPICSTR('" + l.branch + "/+') CLRTYPE(RETAINED) SCOPE(" + scope + ")"
}

// glance subscribes for a while, unless a fault prevents it.
func (n *node) glance(pattern string, lasts time.Duration) {
	p := n.process.Load()
	p.connect(func(c *qmgr.Conn) {
		sd := mqi.DefaultSD()
		sd.Options, sd.ObjectString = mqi.MQSO_CREATE|mqi.MQSO_MANAGED, pattern
		_, _, err := c.Subscribe(background, &sd, 0)
		if err == nil {
			n.w.tell("%s: an application subscribes to %s", n, sd.ObjectString)
			p.sleep(lasts)
			n.w.tell("%s: its subscription to %s ends", n, sd.ObjectString)
		}
	})
}

// observePublications counts the publications and records that arrive for a queue manager, on its present queue.
func (n *node) observePublications(m *qmgr.Manager) {
	queue := m.Lookup(qmgr.ClassQueue, publicationQueue)
	if queue == nil {
		return
	}
	added := func(_ *mqi.MD, body []byte) {
		header, _, _ := bytes.Cut(body, []byte("\n"))
		endsShortReplay := bytes.Contains(header, []byte(`"ends":`))
		n.w.locked(func() {
			if endsShortReplay && n.w.telling {
				n.w.reached[recordsLeftOut]++
			}
			if n.w.carried != nil {
				message, _, err := proxysub.Decode(body)
				check(err)
				n.w.carried[message.From+" to "+n.name]++
			}
		})
	}
	queue.Queue.Observe(&qmgr.CommitObserver{Added: added, Removed: func(*mqi.MD) {}, Missed: func() {}})
}

// checkHistoryIsFree requires that removed topics cost nothing once each queue manager has heard of them.
func (w *world) checkHistoryIsFree(l leak) {
	publisher := w.nodes[l.node]
	others := publisher.others()
	subscribe := func() { others[len(others)-1].glance(unwatchedTopics, quietTime) }
	spreadRemovals := func() {
		for range 2 { // a hub sends once more what it has only passed on
			w.settle()
			subscribe()
		}
		w.settle()
	}
	for _, n := range w.nodes {
		n.observePublications(n.process.Load().manager) // the queue may have been deleted since the start
	}
	publisher.mustSend(burst{kind: retained, count: 1}) // a restart loses this value, which is older than the leak
	l.run(w)
	time.Sleep(2 * lifetime)
	spreadRemovals()
	w.requireCheap("a third subscription", nil, subscribe)
	copies := w.countLeakedCopies()
	for _, n := range w.nodes {
		w.requireCheap("a restart of "+n.name, n, func() { w.operate(step{operation: restart, node: n.index}) })
	}
	if w.countLeakedCopies() < copies { // the restarts have removed nonpersistent copies, of which the neighbors have yet to hear
		spreadRemovals()
	}
	w.requireCheap("a subscription after the restarts", nil, subscribe)
	publisher.insist(l.clear("GLOBAL"))
	w.settle()
	w.requireCheap("a repeated clear", nil, func() { publisher.insist(l.clear("GLOBAL")) })
}

// countLeakedCopies counts the leaked publications that are still retained, on all queue managers.
func (w *world) countLeakedCopies() (copies int) {
	leaked := must(pubsub.ParseFilter("t/unwatched/leak/#", pubsub.SchemeTopic))
	for _, n := range w.nodes {
		copies += n.process.Load().manager.Subscriptions().CountRetained(leaked)
	}
	return copies
}

// requireCheap runs an action on a settled network, and counts the publications on each link until the network has settled again.
// If the action restarts a queue manager, its nonpersistent values are new removals, each of which may cost one more message.
func (w *world) requireCheap(what string, restarted *node, action func()) {
	live, removals, all := map[string]bool{}, 0, must(pubsub.ParseFilter("t/#", pubsub.SchemeTopic))
	for _, n := range w.nodes {
		for at := range n.process.Load().manager.Topics().AllRetained(all) {
			live[at.Topic] = true
			if n == restarted && !retain.Persistent(at.Ref) {
				removals++
			}
		}
	}
	carried := map[string]int{}
	w.locked(func() { w.carried = carried })
	action()
	w.settle()
	w.locked(func() { w.carried = nil })
	for _, link := range slices.Sorted(maps.Keys(carried)) {
		if carried[link] > len(live)+removals+spareMessages {
			w.violate(costly, nil, nil, "%s sent %d publications from %s, and %d topics have a value", what, carried[link], link, len(live))
		}
	}
}
