package flow

import (
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

const (
	// poolIdle is how long a pool thread waits for a message before it returns to the pool.
	poolIdle = time.Second
	// poolPoll is how often the queue of an input node is checked while all its threads are busy.
	poolPoll = 20 * time.Millisecond
)

// pool lends a flow's ADDINST threads to its input nodes. A node keeps a thread as long as it has messages, so one node
// can starve another, as in IBM's products.
type pool struct {
	flow *flow
	wake chan struct{}

	mu    invariants.Mutex
	free  int
	queue []*input // nodes that may borrow, least recently served first
}

// start gives each input node its base thread, and pool threads for the messages already queued.
func (p *pool) start() {
	p.mu.Lock()
	defer p.mu.Unlock()
	// Control messages go first, because replies are unknown until theirs has arrived.
	control := p.flow.graph.ControlInputs()
	rank := func(in *input) int { return either(control[in.node.Name], 0, 1) }
	slices.SortStableFunc(p.flow.inputs, func(a, b *input) int { return rank(a) - rank(b) })
	for _, in := range p.flow.inputs {
		backlog := in.depth()
		in.addThread(roleBase)
		if !in.node.Serial() {
			p.queue = append(p.queue, in)
			p.lend(in, backlog-1)
		}
	}
}

// dispatch lends threads until the flow stops.
func (p *pool) dispatch() {
	for {
		var poll <-chan time.Time
		if p.grow() {
			poll = p.flow.clock.After(poolPoll)
		}
		select {
		case <-poll:
		case <-p.wake:
		case <-p.flow.running.Done():
			return
		}
	}
}

// grow serves the nodes whose threads are all busy. It reports whether a new message could need a thread.
func (p *pool) grow() (watch bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, in := range slices.Clone(p.queue) {
		if p.free > 0 && in.saturated() {
			p.lend(in, in.depth())
			watch = true
		}
	}
	return watch && p.free > 0
}

func (p *pool) lend(in *input, wanted int) {
	n := min(wanted, p.free)
	if n <= 0 {
		return
	}
	p.free -= n
	p.queue = append(slices.DeleteFunc(p.queue, func(other *input) bool { return other == in }), in)
	for range n {
		in.addThread(rolePool)
	}
}

func (p *pool) giveBack() {
	p.mu.Lock()
	p.free++
	p.mu.Unlock()
	p.nudge()
}

func (p *pool) nudge() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}
