package hierarchy

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// lossyNetwork delays, repeats, drops and reorders the messages of a network, which pass through an Order at each end.
type lossyNetwork struct {
	*network
	orders  map[[2]string]*Order // by owner and partner
	applied map[[2]string]int    // the id of the last packet
	flight  []packet
	sent    int
	faulty  bool
}

var lossyNames = []string{"A", "B", "C", "D"}

func (n *lossyNetwork) clock() time.Time { return time.UnixMilli(int64(n.now)) }

func (n *lossyNetwork) order(owner, partner string) *Order {
	key := [2]string{owner, partner}
	if n.orders[key] == nil {
		n.orders[key] = &Order{}
	}
	return n.orders[key]
}

func (n *lossyNetwork) apply(name string, event Event) {
	n.step(name, event)
	for _, p := range n.packets {
		n.order(name, p.to).Stamp(&p.message, n.clock())
		n.sent++
		p.id = n.sent
		n.flight = append(n.flight, p)
	}
	n.packets = nil
}

func (n *lossyNetwork) deliver() {
	i := 0
	if n.faulty {
		i = n.rand.IntN(len(n.flight))
	}
	p := n.flight[i]
	if !n.faulty || n.rand.IntN(8) != 0 {
		n.flight = slices.Delete(n.flight, i, i+1)
	}
	if n.faulty && n.rand.IntN(8) == 0 {
		return
	}
	receipt, _ := n.order(p.to, p.from).Receive(p.message, n.clock(), func() error {
		key := [2]string{p.to, p.from}
		if p.id <= n.applied[key] {
			n.t.Fatalf("%+v is applied after a newer message", p)
		}
		n.applied[key] = p.id
		n.apply(p.to, Receive{From: p.from, Message: p.message})
		return nil
	})
	if receipt != nil {
		n.flight = append(n.flight, packet{from: p.to, to: p.from, message: *receipt})
	}
}

// remind does what the engine's timers do.
func (n *lossyNetwork) remind(name string) {
	for _, partner := range lossyNames {
		if n.order(name, partner).RepeatDue(n.clock()) {
			n.apply(name, Repeat(partner))
		}
	}
	if n.states[name].AwaitsReply() {
		n.apply(name, Announce{})
	}
	n.apply(name, Retry{})
}

func (n *lossyNetwork) disturb() {
	name, other := lossyNames[n.rand.IntN(4)], lossyNames[n.rand.IntN(4)]
	switch k := n.rand.IntN(100); {
	case k < 6 && !n.reaches(other, name):
		n.apply(name, SetParent(other))
	case k == 6:
		n.apply(name, SetParent(""))
	case k == 7: // a restart
		for _, partner := range lossyNames {
			o := n.order(name, partner)
			*o = Order{Seen: o.Seen}
		}
		n.apply(name, Announce{})
	case k < 12:
		n.now += 3000
		n.remind(name)
	case len(n.flight) > 0:
		n.deliver()
	}
}

func (n *lossyNetwork) wantAgreement(name string) {
	state := n.states[name]
	var ancestors []string
	for up := state.Parent.Name; up != ""; up = n.states[up].Parent.Name {
		ancestors = append(ancestors, up)
	}
	if !slices.Equal(state.Parent.Ancestors, ancestors) || state.AwaitsReply() {
		n.t.Fatalf("%s has %+v, but its ancestors are %v", name, state, ancestors)
	}
	for _, other := range lossyNames {
		if mine, theirs := state.Neighbors()[other], n.states[other].Neighbors()[name]; mine != theirs {
			n.t.Fatalf("%s is related to %s since %d, but that one says %d", name, other, mine, theirs)
		}
	}
}

func TestRelationsConvergeOverALossyNetwork(t *testing.T) {
	for seed := range uint64(1000) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			n := &lossyNetwork{network: newNetwork(t, seed), orders: map[[2]string]*Order{}, applied: map[[2]string]int{}, faulty: true}
			for range 300 {
				n.disturb()
			}
			n.faulty = false
			for range 8 {
				for len(n.flight) > 0 {
					n.deliver()
				}
				n.now += Epoch(MaxReminder.Milliseconds())
				for _, name := range lossyNames {
					n.remind(name)
				}
			}
			if len(n.flight) > 0 {
				t.Fatalf("traffic does not stop: %+v", n.flight)
			}
			for _, name := range lossyNames {
				n.wantAgreement(name)
			}
		})
	}
}

func TestSenderSkipsTheSerialsFromBeforeItsClockWasSetBack(t *testing.T) {
	now, applied := time.Unix(2e9, 0), 0
	sender, receiver := Order{}, Order{Seen: Serial(0).Next(now.Add(time.Hour))}
	for attempt := range 2 {
		m := Message{Kind: Join}
		sender.Stamp(&m, now)
		receipt, _ := receiver.Receive(m, now, func() error { applied++; return nil })
		_, _ = sender.Receive(*receipt, now, nil)
		if repeat := sender.RepeatDue(now); applied != attempt || repeat != (attempt == 0) {
			t.Fatalf("attempt %d: applied %d times, repeat %v", attempt, applied, repeat)
		}
	}
}
