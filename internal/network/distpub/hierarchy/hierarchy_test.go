package hierarchy

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

var reparentingSeeds = flag.Uint64("reparenting-seeds", 300, "histories in TestReparentingConvergesWithoutDuplicates")

// packet is a relationship message, or a publication if id is not 0.
type packet struct {
	from, to string
	message  Message
	id       int
	epoch    Epoch
	down     bool
	path     []string
}

// network floods publications through simulated queue managers. Between two of them, messages keep their order, and so
// do publications, but either kind can overtake the other.
type network struct {
	t         *testing.T
	rand      *rand.Rand
	now       Epoch
	states    map[string]State
	packets   []packet
	seen      map[int][]string
	arrivals  map[string]*Arrivals
	lingering bool // a move may wait after its acceptance
}

func newNetwork(t *testing.T, seed uint64) *network {
	return &network{t: t, rand: rand.New(rand.NewPCG(seed, 0)), states: map[string]State{}, seen: map[int][]string{},
		arrivals: map[string]*Arrivals{}}
}

func (n *network) step(name string, event Event) {
	n.now += 10
	state, effects := Node{Name: name, QMID: name + "_id"}.Step(n.states[name], n.now, event)
	n.states[name] = state
	for _, s := range effects.Sends {
		if err := s.Message.Validate(); err != nil {
			n.t.Fatalf("%s sends %+v: %v", name, s, err)
		}
		n.packets = append(n.packets, packet{from: name, to: s.To, message: s.Message})
	}
	if state.Candidate() != "" && (!n.lingering || n.rand.IntN(3) == 0) {
		n.step(name, Switch{})
	}
}

func (n *network) publish(name string) int {
	id := len(n.seen) + 1
	n.flood(packet{to: name, id: id, epoch: n.states[name].Epoch})
	return id
}

func (n *network) flood(p packet) {
	if slices.Contains(n.seen[p.id], p.to) {
		n.t.Fatalf("%s received publication %d twice", p.to, p.id)
	}
	n.seen[p.id] = append(n.seen[p.id], p.to)
	state := n.states[p.to]
	for _, to := range slices.Compact(slices.Sorted(slices.Values(state.NeighborsIn(p.epoch)))) {
		if to != p.from {
			n.packets = append(n.packets, packet{from: p.to, to: to, id: p.id, epoch: p.epoch, down: to != state.Owner(p.epoch),
				path: append(slices.Clip(p.path), p.to)})
		}
	}
}

// receive makes the checks that the engine makes.
func (n *network) receive(p packet) {
	if n.states[p.to].Knows(p.from) {
		n.step(p.to, Observe(p.epoch))
	}
	if n.states[p.to].Admit(p.from, p.epoch, p.down) != Admitted || slices.Contains(p.path, p.to) {
		return
	}
	if n.arrivals[p.to] == nil {
		n.arrivals[p.to] = &Arrivals{}
	}
	other := n.arrivals[p.to].Record(p.from, p.path[0], p.epoch, Entry{Number: uint64(p.id)})
	if other == "" {
		n.flood(p)
	} else if !slices.Contains(n.seen[p.id], p.to) {
		n.t.Fatalf("%s takes publication %d for one that came from %s", p.to, p.id, other)
	}
}

func (n *network) deliverOne() {
	pick := n.packets[n.rand.IntN(len(n.packets))]
	i := slices.IndexFunc(n.packets, func(p packet) bool {
		return p.from == pick.from && p.to == pick.to && (p.id == 0) == (pick.id == 0)
	})
	p := n.packets[i]
	n.packets = slices.Delete(n.packets, i, i+1)
	if p.id == 0 {
		n.step(p.to, Receive{From: p.from, Message: p.message})
	} else {
		n.receive(p)
	}
}

func (n *network) drain() {
	for i := 0; len(n.packets) > 0; i++ {
		if i > 100_000 {
			n.t.Fatal("traffic does not stop")
		}
		n.deliverOne()
	}
}

// reaches reports whether following PARENT from one queue manager leads to another.
func (n *network) reaches(from, to string) bool {
	for from != "" && from != to {
		from = n.states[from].Parent.Name
	}
	return from == to
}

func (n *network) expect(name, want string) {
	n.t.Helper()
	if got := fmt.Sprint(n.states[name].Relations()); got != want {
		n.t.Fatalf("relations of %s: %s, want %s", name, got, want)
	}
}

func (n *network) disturb(names []string) {
	name, other := names[n.rand.IntN(len(names))], names[n.rand.IntN(len(names))]
	switch k := n.rand.IntN(100); {
	case k < 4 && !n.reaches(other, name):
		n.step(name, SetParent(other))
	case k == 4:
		n.step(name, SetParent(""))
	case k == 5:
		n.step(name, Announce{})
	case k < 9:
		n.step(name, Retry{})
	case k < 20:
		n.publish(name)
	case len(n.packets) > 0:
		n.deliverOne()
	}
}

func TestReparentingConvergesWithoutDuplicates(t *testing.T) {
	names := strings.Fields("A B C D E F G")
	for seed := range *reparentingSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			n := newNetwork(t, seed)
			n.lingering = seed%2 == 0
			for range 1000 {
				n.disturb(names)
			}
			n.lingering = false
			n.drain()
			for _, name := range slices.Repeat(names, len(names)) { // one move can wait for another
				n.step(name, Retry{})
				n.drain()
			}
			for _, name := range names {
				id := n.publish(name)
				n.drain()
				for _, other := range names {
					connected := slices.ContainsFunc(names, func(top string) bool { return n.reaches(name, top) && n.reaches(other, top) })
					if got := slices.Contains(n.seen[id], other); got != connected {
						t.Fatalf("%s to %s: delivered %v, connected %v", name, other, got, connected)
					}
				}
			}
		})
	}
}

func TestSimultaneousJoinsLeaveNoLoop(t *testing.T) {
	for seed := range uint64(200) {
		n := newNetwork(t, seed)
		names := strings.Fields("A B C D E")[:2+seed%4]
		for i, name := range names {
			n.step(name, SetParent(names[(i+1)%len(names)]))
		}
		n.drain()
		refused := 0
		for _, name := range names {
			n.step(name, Retry{})
			n.drain()
			if strings.Contains(n.states[name].Parent.Refusal, "loop") {
				refused++
			}
		}
		if refused != 1 {
			t.Fatalf("seed %d: %d relations refused, want 1", seed, refused)
		}
	}
}

func TestChildOfTheSameNameIsRefusedUntilForgotten(t *testing.T) {
	n := newNetwork(t, 1)
	n.states["A"] = State{Epoch: 1, Children: []Child{{Name: "B", QMID: "older", Since: 1}}}
	_, effects := Node{Name: "A"}.Step(n.states["A"], 5, Receive{From: "B", Message: Message{Kind: Join, Since: 5, Epoch: 5, QMID: "newer"}})
	refuses := func(s Send) bool {
		return s.Message.Kind == Refuse && s.Message.Since == 5 && strings.Contains(s.Message.Reason, "CHILD(B)")
	}
	if !slices.ContainsFunc(effects.Sends, refuses) {
		t.Fatalf("replies %+v", effects.Sends)
	}
	n.step("A", Forget("B"))
	n.step("B", SetParent("A"))
	n.drain()
	n.expect("B", "[{PARENT A ACTIVE}]")
}

func TestLostLeaveIsRepeatedAtRestart(t *testing.T) {
	n := newNetwork(t, 1)
	n.step("B", SetParent("A"))
	n.expect("B", "[{PARENT A STARTING}]")
	n.drain()
	n.step("B", SetParent(""))
	n.packets = nil
	n.expect("B", "[{PARENT A STOPPING}]")
	n.step("B", Announce{})
	n.drain()
	n.expect("A", "[]")
	n.expect("B", "[]")
}

func TestDepthIsLimited(t *testing.T) {
	n := newNetwork(t, 1)
	for i := range MaxDepth + 1 {
		n.step(fmt.Sprint(i+1), SetParent(fmt.Sprint(i)))
		n.drain()
	}
	n.expect("64", "[{PARENT 63 ACTIVE}]")
	n.expect("65", "[{PARENT 64 REFUSED}]")
}
