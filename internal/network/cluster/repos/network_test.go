package repos

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// disk is what survives a crash of a simulated member.
type disk struct {
	sets   map[string]*Set
	local  Local
	queues map[string]string
}

func (d disk) clone() disk { return disk{maps.Clone(d.sets), d.local, maps.Clone(d.queues)} }

type node struct {
	disk
	backup     disk
	name, qmid string
	full, left bool
	sender     string
	machine    *Machine // nil while the member is down
	partition  int
	log        []string
}

type packet struct {
	from, to *node
	message  *Message
}

// network is a simulated cluster. Members 0 and 1 are its full repositories.
type network struct {
	t         *testing.T
	random    *rand.Rand
	now       time.Time
	nodes     []*node
	addresses map[Address]*node
	flight    []packet
	faulty    bool // lose and repeat messages
	sent      int
}

func newNetwork(t *testing.T, members int, seed uint64) *network {
	w := &network{t: t, random: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0), addresses: map[Address]*node{}}
	for i := range members {
		n := &node{name: fmt.Sprint("M", i), qmid: fmt.Sprint("M", i, "_1"), full: i < 2, sender: fmt.Sprint("M", (i+1)%2)}
		w.nodes = append(w.nodes, n)
		w.create(n)
	}
	for _, n := range w.nodes {
		w.start(n)
	}
	return w
}

func (w *network) create(n *node) {
	n.disk = disk{sets: map[string]*Set{}, queues: map[string]string{}}
	n.backup = n.clone()
	w.addresses[Address{QMID: n.qmid}], w.addresses[Address{Sender: n.name}] = n, n
}

func (w *network) start(n *node) {
	w.now = w.now.Add(10 * time.Millisecond)
	n.machine = New("C", n.qmid, n.name, slices.Collect(maps.Values(n.sets)), n.local, w.now)
	w.define(n)
	for _, other := range w.nodes {
		if other != n && (n.full || other.full) {
			w.step(other, Connected{n.qmid})
		}
	}
}

// restore restarts a member from its backup. What it sent earlier can still arrive.
func (w *network) restore(n *node) {
	n.disk = n.backup.clone()
	w.start(n)
}

func (n *node) records() Records {
	if n.left {
		return nil
	}
	records := Records{{ReceiverKey + n.name, "address"}}
	for name, value := range n.queues {
		records = append(records, Record{QueueKey + name, value})
	}
	records.Sort()
	return records
}

func (w *network) define(n *node) {
	w.step(n, Define{Full: n.full, Records: n.records(), Senders: []string{n.sender}})
}

func (w *network) step(n *node, e Event) {
	if n.machine == nil {
		return
	}
	fx := n.machine.Step(w.now, e)
	for _, r := range fx.Store {
		if r.New == nil {
			delete(n.sets, r.Old.QMID)
			continue
		}
		if old := n.sets[r.New.QMID]; old != nil && old.Stamp.Version >= r.New.Stamp.Version {
			w.t.Fatalf("%s: the copy of %s went from %v to %v", n.name, old.Name, old.Stamp, r.New.Stamp)
		}
		n.sets[r.New.QMID] = r.New
	}
	if fx.Local != nil {
		n.local = *fx.Local
	}
	for _, out := range fx.Send {
		w.flight = append(w.flight, packet{n, w.addresses[out.To], out.Message})
	}
	w.sent += len(fx.Send)
	n.log = append(append(n.log, fx.Warnings...), fx.Notices...)
}

// deliver takes up to limit messages out of the network in random order.
func (w *network) deliver(limit int) {
	for ; limit > 0 && len(w.flight) > 0; limit-- {
		i, last := w.random.IntN(len(w.flight)), len(w.flight)-1
		p := w.flight[i]
		if repeat := w.faulty && w.random.IntN(10) == 0; !repeat {
			w.flight[i], w.flight = w.flight[last], w.flight[:last]
		}
		if lose := w.faulty && w.random.IntN(10) == 0; !lose && p.from.partition == p.to.partition {
			w.step(p.to, p.message)
		}
	}
}

func (w *network) tick(d time.Duration) {
	w.now = w.now.Add(d)
	for _, n := range w.nodes {
		if n.machine != nil && !w.now.Before(n.machine.Due()) {
			w.step(n, Tick{Waiting: func(a Address) bool { return w.addresses[a].machine == nil }})
		}
	}
}

// run lets several intervals pass, and delivers all messages in each.
func (w *network) run(intervals int, d time.Duration) {
	for range intervals {
		if w.deliver(200_000); len(w.flight) > 0 {
			w.t.Fatalf("traffic does not stop: %+v", w.flight[0].message)
		}
		w.tick(d)
	}
}

func (w *network) settle() { w.run(15, time.Minute) }

// wantConverged checks that exactly the given members know each other, with the definitions that their owners have.
func (w *network) wantConverged(members ...*node) {
	w.t.Helper()
	for _, owner := range members {
		records, own := owner.records(), owner.machine.Own()
		for _, n := range members {
			if s := n.sets[owner.qmid]; s == nil || s.Stamp != own.Stamp || s.Member != own.Member || !slices.Equal(s.Records, records) {
				w.t.Fatalf("%s holds %+v, but the owner has %+v", n.name, s, own)
			}
		}
		active := slices.DeleteFunc(owner.machine.Sets(), func(s *Set) bool { return !owner.machine.Active(s) })
		if len(active) != len(members) || !owner.machine.Synced() {
			w.t.Fatalf("%s knows %d members, want %d; synced: %t", owner.name, len(active), len(members), owner.machine.Synced())
		}
	}
}

func (w *network) wantLog(n *node, text string) {
	w.t.Helper()
	if !strings.Contains(strings.Join(n.log, "\n"), text) {
		w.t.Fatalf("the log of %s lacks %q: %q", n.name, text, n.log)
	}
}
