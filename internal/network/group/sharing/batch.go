package sharing

import (
	"slices"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// The limits of one transaction stay below etcd's defaults of 128 operations and 1.5 MiB.
const (
	maxOps   = 120
	maxBytes = 1 << 20
)

// growth is how a request changes a queue that it puts to.
type growth struct{ messages, maxDepth int }

// batch is the requests of one transaction.
type batch struct {
	requests   []*request
	ops        []clientv3.Op
	conditions []clientv3.Cmp
	keys       map[string]bool
	growth     map[string]growth
	races      map[*request]int // the positions of racing requests in ops
	bytes      int
}

func (b *batch) finish(revision int64, err error) {
	for _, r := range b.requests {
		r.finish(revision, err)
	}
}

// fits reports whether the batch stays within etcd's limits with r added.
func (b *batch) fits(r *request) bool {
	gated := len(b.growth) + len(r.growth)
	return len(b.ops)+len(r.ops)+gated <= maxOps && len(b.conditions)+r.guarded+2*gated <= maxOps && b.bytes+r.bytes <= maxBytes &&
		!slices.ContainsFunc(r.keys, func(key string) bool { return b.keys[key] })
}

// nextBatch takes waiting requests in order, and fails those that the view rules out.
func (m *Member) nextBatch(fence int64) *batch {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := &batch{keys: map[string]bool{}, growth: map[string]growth{}, races: map[*request]int{}}
	for len(m.waiting) > 0 {
		r := m.waiting[0]
		if len(b.requests) > 0 && (r.alone || b.requests[0].alone || !b.fits(r)) {
			break
		}
		m.waiting[0], m.waiting = nil, m.waiting[1:]
		if r.fence != 0 && r.fence != fence {
			r.finish(0, backend.ErrFenced)
		} else if err := m.include(b, r); err != nil {
			r.finish(0, err)
		}
	}
	for name, g := range b.growth {
		m.addGate(b, name, g)
	}
	return b
}

func (m *Member) include(b *batch, r *request) error {
	for name, g := range r.growth {
		switch {
		case m.tables[Queues][name].Revision == 0:
			return backend.ErrDeleted
		case len(m.queue(name).messages)+b.growth[name].messages+g.messages > g.maxDepth:
			return backend.ErrQueueFull
		}
	}
	ops := r.ops
	if r.guard != nil {
		conditions, err := r.guard()
		if err != nil {
			return err
		}
		if r.racing {
			b.races[r] = len(b.ops)
			ops = []clientv3.Op{clientv3.OpTxn(conditions, ops, []clientv3.Op{clientv3.OpPut(m.lostKey(len(b.ops)), "")})}
		} else {
			b.conditions = append(b.conditions, conditions...)
		}
	}
	for name, g := range r.growth {
		b.growth[name] = growth{b.growth[name].messages + g.messages, g.maxDepth}
	}
	for _, key := range r.keys {
		b.keys[key] = true
	}
	b.requests, b.ops, b.bytes = append(b.requests, r), append(b.ops, ops...), b.bytes+r.bytes
	return nil
}

// lostKey is written by an operation that loses its race. It tells the outcome if the transaction's reply is lost.
func (m *Member) lostKey(op int) string { return m.keys.lost(m.opt.Name) + strconv.Itoa(op) }

// addGate enforces MAXDEPTH across members. Every transaction that puts to a queue raises the
// version of its gate key and adds at most maxOps messages, so the free capacity tells how
// many transactions the view may have missed. Members conflict only when the queue is nearly full.
func (m *Member) addGate(b *batch, name string, g growth) {
	gate := m.keys.key(gates, name)
	missable := int64(max(g.maxDepth-len(m.queue(name).messages)-g.messages, 0) / maxOps)
	b.conditions = append(b.conditions,
		clientv3.Compare(clientv3.CreateRevision(m.keys.key(Queues, name)), "=", m.tables[Queues][name].created),
		clientv3.Compare(clientv3.Version(gate), "<", m.tables[gates][name].version+missable+1))
	b.ops = append(b.ops, clientv3.OpPut(gate, ""))
}
