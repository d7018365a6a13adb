package proxysub

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/pubsub"
)

type patternSet = map[pubsub.Pattern]bool

// disk is what survives a restart.
type disk struct {
	subscriptions, proxies patternSet
	received               Receipt
	decided                map[pubsub.Pattern]int // for the test: the packet that last added or removed each proxy
}

func (d disk) clone() disk {
	return disk{maps.Clone(d.subscriptions), maps.Clone(d.proxies), d.received, maps.Clone(d.decided)}
}

// partner drives a Sender and a Receiver as the engine does.
type partner struct {
	*history
	disk
	backup   disk
	other    *partner
	sender   Sender
	receiver Receiver
	skew     time.Duration
}

type packet struct {
	to      *partner
	update  *Update
	receipt Receipt
}

type history struct {
	t        *testing.T
	random   *rand.Rand
	now      time.Time
	flight   []packet
	sent     map[*Update]int // in the order of sending
	arriving *Update
	faulty   bool
	badClock bool // clocks are set back at restarts
}

func (p *partner) clock() time.Time { return p.now.Add(p.skew) }

func (p *partner) send(updates []Update) {
	for _, u := range updates {
		p.sent[&u] = len(p.sent) + 1
		p.flight = append(p.flight, packet{to: p.other, update: &u})
	}
}

// snapshot sends one part for each pattern, so that the parts can overtake each other.
func (p *partner) snapshot(ask bool) {
	var parts []Update
	for i := range topics {
		if p.subscriptions[topic(i)] {
			parts = append(parts, Update{Part: len(parts) + 1, Add: []pubsub.Pattern{topic(i)}})
		}
	}
	p.send(p.sender.Number(append(parts, Update{Part: len(parts) + 1, Last: true, Ask: ask}), p.clock()))
}

func (p *partner) start() {
	p.sender, p.receiver = Sender{}, NewReceiver(p.received)
	if p.badClock {
		p.skew -= time.Duration(p.random.Int64N(int64(time.Hour)))
	}
	p.snapshot(true)
}

const topics = 5

func topic(i int) pubsub.Pattern { return pubsub.Pattern{Topic: fmt.Sprint(i)} }

func (p *partner) toggleSubscription() {
	pattern := topic(p.random.IntN(topics))
	updates := Changes([]pubsub.Pattern{pattern}, nil)
	if p.subscriptions[pattern] {
		delete(p.subscriptions, pattern)
		updates = Changes(nil, []pubsub.Pattern{pattern})
	} else {
		p.subscriptions[pattern] = true
	}
	p.send(p.sender.Number(updates, p.clock()))
}

func (p *partner) List() []pubsub.Pattern { return slices.Collect(maps.Keys(p.proxies)) }

func (p *partner) Add(patterns []pubsub.Pattern) error { return p.change(p.arriving, patterns, true) }

func (p *partner) Remove(u *Update, patterns []pubsub.Pattern) error {
	return p.change(u, patterns, false)
}

func (p *partner) change(u *Update, patterns []pubsub.Pattern, add bool) error {
	if p.faulty && p.random.IntN(50) == 0 {
		return errors.New("disk full")
	}
	for _, pattern := range patterns {
		if p.proxies[pattern] != add && p.sent[u] < p.decided[pattern] && !p.badClock {
			p.t.Fatalf("%+v has undone a newer update of %v", u, pattern)
		}
		p.decided[pattern] = max(p.decided[pattern], p.sent[u])
		if add {
			p.proxies[pattern] = true
		} else {
			delete(p.proxies, pattern)
		}
	}
	return nil
}

func (p *partner) receive(in packet) {
	if in.update == nil {
		if p.sender.Confirm(in.receipt, p.clock()) {
			p.snapshot(false)
		}
		return
	}
	p.arriving = in.update
	asked, _ := p.receiver.Receive(in.update, p) // after an error the update is dead-lettered
	p.sender.Heard(p.clock())
	p.received = p.receiver.Stored()
	p.flight = append(p.flight, packet{to: p.other, receipt: p.receiver.Receipt()})
	if asked {
		p.snapshot(false)
	}
}

// deliver takes any one packet. While the network is faulty, it drops and repeats some.
func (h *history) deliver() {
	i := h.random.IntN(len(h.flight))
	in := h.flight[i]
	if !h.faulty || h.random.IntN(6) != 0 {
		h.flight = slices.Delete(h.flight, i, i+1)
	}
	if !h.faulty || h.random.IntN(10) != 0 {
		in.to.receive(in)
	}
}

func (p *partner) disturb() {
	p.now = p.now.Add(time.Duration(1+p.random.IntN(200)) * time.Millisecond)
	p.send(p.sender.Check(p.clock()))
	switch k := p.random.IntN(200); {
	case k == 0:
		p.backup = p.clone()
	case k == 1:
		p.disk = p.backup.clone()
		p.start()
	case k == 2:
		p.start()
	case k == 3:
		p.snapshot(true)
	case k < 30:
		p.toggleSubscription()
	case len(p.flight) > 0:
		p.deliver()
	}
}

func runHistory(t *testing.T, seed uint64, badClock bool) {
	h := &history{t: t, random: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(2e9, 0), sent: map[*Update]int{}, faulty: true, badClock: badClock}
	empty := disk{subscriptions: patternSet{}, proxies: patternSet{}, decided: map[pubsub.Pattern]int{}}
	both := []*partner{{history: h}, {history: h, skew: 24 * time.Hour}}
	for i, p := range both {
		p.disk, p.backup, p.other = empty.clone(), empty, both[1-i]
		p.start()
	}
	for range 500 {
		both[h.random.IntN(2)].disturb()
	}
	both[0].toggleSubscription()
	h.flight, h.faulty = h.flight[:len(h.flight)-1], false // the last update is dropped
	for range 5 {
		for n := 0; len(h.flight) > 0; n++ {
			if n > 10_000 {
				t.Fatal("traffic does not stop")
			}
			h.deliver()
		}
		h.now = h.now.Add(time.Hour)
		for _, p := range both {
			p.send(p.sender.Check(p.clock()))
		}
	}
	for _, p := range both {
		if !maps.Equal(p.proxies, p.other.subscriptions) || len(h.flight) > 0 {
			t.Fatalf("proxies %v for subscriptions %v; %d messages in transit", p.proxies, p.other.subscriptions, len(h.flight))
		}
	}
}

func TestNoOlderUpdateUndoesANewerOneAndProxiesConverge(t *testing.T) {
	for seed := range uint64(1000) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runHistory(t, seed, false) })
	}
}

func TestProxiesConvergeAlthoughClocksAreSetBack(t *testing.T) {
	for seed := range uint64(1000) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runHistory(t, seed, true) })
	}
}
