package distpub_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

const noParent = -1

// chaos disturbs a hierarchy of processes and keeps a model of it. Queue managers are identified by their index.
type chaos struct {
	t      *testing.T
	rand   *rand.Rand
	nodes  []node
	links  map[[2]int][]*testnet.Link
	parent []int
	subs   []*subscriber
	counts map[string]int

	moved     map[int]bool // in this round
	published []publication
}

type subscriber struct {
	at          int
	name, topic string
	settled     bool // it existed throughout the round
	deleted     bool
	received    map[string]bool
}

type publication struct {
	at          int
	topic, text string
}

func TestSevenManagersUnderKillsPartitionsAndReparenting(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := &chaos{t: t, rand: testnet.Rand(t), links: map[[2]int][]*testnet.Link{}, counts: map[string]int{}, moved: map[int]bool{}}
	for i := range 7 {
		c.nodes = append(c.nodes, node{testnet.Start(t, fmt.Sprint("QM", i), testnet.Options{Process: true}), t})
		if c.parent = append(c.parent, noParent); i > 0 {
			c.setParent(i, (i-1)/2)
		}
		c.subscribe(i)
	}
	c.endRound()
	actions := []func(int){c.subscribe, c.unsubscribe, c.reparent, c.kill, c.kill, c.partition}
	for range testnet.Rounds(t, 2, 50) {
		for range 12 {
			c.publish(c.rand.IntN(len(c.nodes)))
			actions[c.rand.IntN(len(actions))](c.rand.IntN(len(c.nodes)))
		}
		c.endRound()
	}
	if t.Log(c.counts); c.counts["required remote deliveries"] == 0 {
		t.Error("no publication had a settled route")
	}
}

func (c *chaos) count(what string) int {
	c.counts[what]++
	return c.counts[what]
}

func (c *chaos) up(i int) node {
	c.nodes[i].Start()
	return c.nodes[i]
}

func (c *chaos) kill(i int) {
	c.up(i).Kill()
	c.count("kills")
}

func edge(a, b int) [2]int { return [2]int{min(a, b), max(a, b)} }

func (c *chaos) partition(i int) {
	for _, l := range c.links[edge(i, c.parent[i])] {
		l.Cut()
		c.count("cut channels")
	}
}

// lineage lists a queue manager and its ancestors.
func (c *chaos) lineage(i int) (list []int) {
	for ; i != noParent; i = c.parent[i] {
		list = append(list, i)
	}
	return list
}

// reparent moves a queue manager below another. If that is a descendant, it is detached first.
func (c *chaos) reparent(i int) {
	parent := (i + 1 + c.rand.IntN(len(c.nodes)-1)) % len(c.nodes)
	if slices.Contains(c.lineage(parent), i) {
		c.setParent(parent, c.parent[i])
	}
	c.setParent(i, parent)
}

func (c *chaos) setParent(i, parent int) {
	name := " "
	if parent != noParent {
		if name = c.nodes[parent].Name; c.links[edge(i, parent)] == nil {
			c.links[edge(i, parent)] = connect(c.up(i), c.up(parent))
		}
	}
	c.up(i).MQSC("ALTER QMGR PARENT('%s')", name)
	c.parent[i], c.moved[i] = parent, true
	c.count("changes of parent")
}

func (c *chaos) subscribe(i int) {
	s := &subscriber{at: i, name: fmt.Sprint("S", c.count("subscriptions")), topic: "N/" + string("012#"[c.rand.IntN(4)]), received: map[string]bool{}}
	c.up(i).subscribe(s.name, s.topic)
	c.subs = append(c.subs, s)
}

func (c *chaos) unsubscribe(i int) {
	if k := slices.IndexFunc(c.subs, func(s *subscriber) bool { return s.at == i && !s.deleted }); k >= 0 {
		c.up(i).MQSC("DELETE SUB(%s)", c.subs[k].name)
		c.subs[k].deleted, c.subs[k].settled = true, false
	}
}

func (c *chaos) publish(i int) {
	conn := c.up(i).Connect()
	defer conn.Close()
	for range 20 {
		p := publication{i, fmt.Sprint("N/", c.rand.IntN(3)), fmt.Sprint(c.count("publications"))}
		must(c.t, conn.Publish(c.t.Context(), p.topic, persistent(p.text), mq.PubOptions{}))
		c.published = append(c.published, p)
	}
}

// endRound repairs the network and checks what was delivered. It runs no command other than DISPLAY.
func (c *chaos) endRound() {
	for _, links := range c.links {
		links[0].Heal()
		links[1].Heal()
	}
	for i := range c.nodes {
		c.up(i)
	}
	c.awaitRoutes()
	for _, s := range c.subs {
		c.verify(s)
		s.settled = true
	}
	for _, n := range c.nodes {
		for i := n.Depth("DLQ"); i > 0 && len(c.moved) > 0; i-- {
			c.explainDeadLetter(n)
		}
		n.expect("DLQ")
		wantReason(c.t, n.tryPublish("unwanted", persistent("x"), mqi.MQPMO_WARN_IF_NO_SUBS_MATCHED), mqi.MQRC_NO_SUBS_MATCHED)
	}
	c.subs = slices.DeleteFunc(c.subs, func(s *subscriber) bool { return s.deleted })
	c.published, c.moved = nil, map[int]bool{}
}

// explainDeadLetter takes a dead letter, and fails unless the moves of this round explain it.
func (c *chaos) explainDeadLetter(n node) {
	switch reason, publication := n.takeDeadLetter(pubs); reason {
	case mqi.MQRC_NO_SUBSCRIPTION: // it crossed a relation that had ended
	case mqi.MQRC_LOOPING_PUBLICATION:
		loop, movers := loopOf(c.t, n.Name, publication), 0
		for i := range c.moved {
			if slices.Contains(loop, c.nodes[i].Name) {
				movers++
			}
		}
		if len(loop) < 3 || movers < 2 {
			c.t.Fatalf("overlapping moves do not explain the loop %v, of which %d have moved", loop, movers)
		}
		c.count("publications that circled a temporary loop")
	default:
		c.t.Fatalf("%s has a dead letter with reason %d", n.Name, reason)
	}
}

func (c *chaos) awaitRoutes() {
	for i, n := range c.nodes {
		if c.parent[i] != noParent {
			n.waitStatus("PARENT", c.nodes[c.parent[i]].Name, "ACTIVE")
		}
	}
	settle(c.nodes...)
	for i, n := range c.nodes {
		n.waitProxies(c.expectedProxies(i)...)
		testnet.Eventually(c.t, "a common epoch", func() bool { epoch := n.epoch(); return epoch != 0 && epoch == c.nodes[0].epoch() })
	}
}

func (n node) epoch() hierarchy.Epoch {
	var s hierarchy.State
	if m := n.first(state); m != nil {
		must(n.t, json.Unmarshal(m.Body, &s))
	}
	return s.Epoch
}

// expectedProxies has one topic string for each neighbor behind which it has a subscription.
func (c *chaos) expectedProxies(i int) (topics []string) {
	seen := map[string]bool{}
	for _, s := range c.subs {
		neighbor, lineage := c.parent[i], c.lineage(s.at)
		if k := slices.Index(lineage, i); k > 0 {
			neighbor = lineage[k-1]
		}
		if key := fmt.Sprint(neighbor, s.topic); s.at != i && !s.deleted && !seen[key] {
			seen[key], topics = true, append(topics, s.topic)
		}
	}
	slices.Sort(topics)
	return topics
}

// stable reports whether no relation between two queue managers has changed in this round.
func (c *chaos) stable(a, b int) bool {
	for i := range c.moved {
		if slices.Contains(c.lineage(a), i) != slices.Contains(c.lineage(b), i) {
			return false
		}
	}
	return true
}

func (c *chaos) verify(s *subscriber) {
	var missing []string
	for _, p := range c.published {
		if s.settled && (s.topic == p.topic || s.topic == "N/#") && c.stable(p.at, s.at) {
			if missing = append(missing, p.text); p.at != s.at {
				c.count("required remote deliveries")
			}
		}
	}
	testnet.Eventually(c.t, fmt.Sprintf("the publications of %s on QM%d", s.name, s.at), func() bool {
		for _, text := range c.nodes[s.at].Drain(s.name) {
			if s.received[text] {
				c.t.Fatalf("%s on QM%d received publication %s twice", s.name, s.at, text)
			}
			s.received[text] = true
			c.count("deliveries")
		}
		missing = slices.DeleteFunc(missing, func(text string) bool { return s.received[text] })
		return len(missing) == 0
	})
}
