package sharing

import (
	"context"
	"errors"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

const (
	maxInline = 4 << 10           // longest body that is stored with its header, and so sent to every member
	pieceSize = backend.PieceSize // of longer bodies

	// MaxHead is the longest message header, including properties.
	MaxHead = 512 << 10
)

// Commit implements backend.Queues.
func (m *Member) Commit(u backend.Unit) error { return m.commit(u, "", 0) }

// commit stores the messages with a label, which may be empty. Unless fence is 0, it must be the member's.
func (m *Member) commit(u backend.Unit, label string, fence int64) error {
	size := 0
	for _, p := range u.Puts {
		size += len(p.Head) + p.Body.Len()
	}
	release, err := m.reserve(footprint(size))
	if err != nil {
		return err
	}
	defer release()
	switch {
	case !m.filledByDelivered(u.Puts):
	case label == "":
		m.SettleDeliveries()
	default: // this member would answer only after the copy is stored, and the caller may be its agent, inside a delivery
		_ = m.deleteDeliveredSoFar() // after a failure, the commit finds the queue full
	}
	r, err := m.removals(u.Gets)
	if err != nil {
		return err
	}
	if fence != 0 && r.fence != fence {
		return backend.ErrFenced
	}
	if size > maxBytes {
		return m.commitStaged(u, label, r.fence)
	}
	for _, p := range u.Puts {
		if err := m.addPut(r, p, label); err != nil {
			return err
		}
	}
	if m.addDecision(r, u); !new(batch).fits(r) {
		return m.commitStaged(u, label, r.fence)
	}
	r.racing = r.guarded > 0 && len(u.Gets) == 1 && len(u.Puts) == 0 && u.Decision == ""
	return m.decide(r)
}

// decide sends the request that commits a unit or changes a definition.
func (m *Member) decide(r *request) error {
	err := m.send(r)
	if err == backend.ErrUnknown {
		return &backend.Pending{Wait: func() error { return err }}
	}
	if err == backend.ErrTaken {
		m.locked(func() { m.stats.ClaimsLost++ })
	}
	if err == nil || err == backend.ErrTaken {
		_ = m.await(r.revision) // the request is decided even if the view lags
	}
	return err
}

// removals returns a request that deletes messages. The fence protects those that are claimed, and a guard the others.
func (m *Member) removals(gets []backend.Get) (*request, error) {
	m.lockForGets(gets)
	defer m.mu.Unlock()
	if m.fence == 0 {
		return nil, backend.ErrUnavailable
	}
	r := &request{fence: m.fence}
	var unclaimed []*message
	for _, g := range gets {
		msg := m.find(g.Ref)
		switch {
		case msg == nil:
			return nil, backend.ErrTaken
		case m.adopt(msg, unkept):
		case msg.heldUnder == 0:
			unclaimed = append(unclaimed, msg)
		case msg.heldUnder != m.fence:
			return nil, backend.ErrFenced
		}
		m.addRemoval(r, msg)
	}
	r.guarded = 2 * len(unclaimed)
	r.guard = func() (conditions []clientv3.Cmp, err error) {
		for _, msg := range unclaimed {
			if msg.deleted || msg.claim.fence != 0 {
				return nil, backend.ErrTaken
			}
			conditions = append(conditions, m.asViewed(msg)...)
		}
		return conditions, nil
	}
	return r, nil
}

func (m *Member) addRemoval(r *request, msg *message) *request {
	key := m.keys.message(msg.Ref)
	if msg.size > maxInline {
		r.add(key, clientv3.OpDelete(m.keys.body(msg.Ref), clientv3.WithPrefix()))
	}
	return r.add(key, clientv3.OpDelete(key, clientv3.WithPrefix()))
}

func (m *Member) addHead(r *request, p backend.Put, unit string) (err error) {
	rec := record{unit: unit, size: p.Body.Len(), head: p.Head}
	if rec.size > 0 && rec.size <= maxInline {
		rec.body, err = p.Body[0].Read()
	}
	if r.growth == nil {
		r.growth = map[string]growth{}
	}
	r.growth[p.Queue] = growth{r.growth[p.Queue].messages + 1, p.MaxDepth}
	key := m.keys.message(p.Ref)
	r.add(key, clientv3.OpPut(key, rec.encode()))
	return err
}

// pieces returns the parts of a body that have keys of their own.
func pieces(body backend.Body) backend.Body {
	if body.Len() <= maxInline {
		return nil
	}
	return body
}

func (m *Member) addPut(r *request, p backend.Put, label string) error {
	for n, piece := range pieces(p.Body) {
		data, err := piece.Read()
		if err != nil {
			return err
		}
		r.add(m.keys.message(p.Ref), clientv3.OpPut(m.keys.piece(p.Ref, n), string(data)))
	}
	return m.addHead(r, p, label)
}

func (m *Member) decisionKey(id string) string { return m.keys.key(decisions, m.opt.Instance+"/"+id) }

func (m *Member) addDecision(r *request, u backend.Unit) {
	if u.Decision != "" {
		r.add(u.Decision, clientv3.OpPut(m.decisionKey(u.Decision), ""))
	}
}

// Forget implements backend.Queues.
func (m *Member) Forget(decision string) {
	m.locked(func() { m.forgotten = append(m.forgotten, decision) })
}

// EarlierDecisions lists the units that earlier runs of this member committed and did not forget.
// It fails until those runs are fenced off, so the answer is final.
func (m *Member) EarlierDecisions() ([]string, error) {
	if err := m.Available(); err != nil && !errors.Is(err, backend.ErrEvicted) {
		return nil, err
	}
	resp, err := call(m, m.attemptLimit(), func(ctx context.Context, c *clientv3.Client) (*clientv3.GetResponse, error) {
		return c.Get(ctx, m.decisionKey(""), clientv3.WithPrefix())
	})
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, kv := range resp.Kvs {
		if id := strings.TrimPrefix(string(kv.Key), m.decisionKey("")); !strings.HasPrefix(id, m.process) {
			ids = append(ids, id)
		}
	}
	return ids, nil
}
