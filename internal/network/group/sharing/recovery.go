package sharing

import (
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// runRecovery backs out the work of members whose fence is gone, and finishes this member's own
// interrupted cleanup. Every member runs it; each step is conditional or idempotent.
func (m *Member) runRecovery() {
	for m.wakeRecovery.Wait(m.ctx, time.Second) {
		if m.Available() != nil {
			continue
		}
		_ = m.write(m.orphans()...) // the next pass retries
		m.deleteDecisions()
		m.renewInputs()
		m.locked(m.forgetDeletedQueues)
	}
}

// orphans returns the requests that clean up claims and staged units without an owner.
func (m *Member) orphans() (requests []*request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, msg := range m.claimed.ordered() {
		own, dead := msg.claim.fence == m.fence, !m.alive(msg.claim.fence)
		switch {
		case !own && !dead:
		case m.consumed(msg):
			requests = append(requests, m.addRemoval(&request{}, msg))
		case dead:
			m.stats.Recovered++
			requests = append(requests, m.free(msg, true))
		case msg.heldUnder == 0:
			requests = append(requests, m.free(msg, msg.backedOut))
		}
	}
	for unit, e := range m.tables[staging] {
		if fence := parseFence(e.Value); !m.alive(fence) || fence == m.fence && !m.ownUnits[unit] {
			requests = append(requests, m.undoStaged(unit)...)
		}
	}
	return requests
}

// undoStaged deletes a unit's puts, and its staging key once nothing refers to that.
func (m *Member) undoStaged(unit string) (requests []*request) {
	for msg := range m.staged[unit] {
		if msg.unit == unit {
			requests = append(requests, m.addRemoval(&request{}, msg))
		}
	}
	last := &request{alone: true, guard: func() ([]clientv3.Cmp, error) {
		if len(m.staged[unit]) > 0 {
			return nil, backend.ErrInUse
		}
		return nil, nil
	}}
	return append(requests, last.add(unit, clientv3.OpDelete(m.keys.key(staging, unit))))
}

func (m *Member) deleteDecisions() {
	var ids []string
	m.locked(func() { ids, m.forgotten = m.forgotten, nil })
	var requests []*request
	for _, id := range ids {
		requests = append(requests, new(request).add(id, clientv3.OpDelete(m.decisionKey(id))))
	}
	if m.write(requests...) != nil {
		m.locked(func() { m.forgotten = append(m.forgotten, ids...) })
	}
}

// Purge deletes the messages of a queue whose header matches, claimed or not, and counts them.
func (m *Member) Purge(queue string, match func(head []byte) bool) (int, error) {
	var requests []*request
	m.locked(func() {
		for _, msg := range m.queue(queue).messages {
			if match(msg.head) {
				requests = append(requests, m.addRemoval(&request{}, msg))
			}
		}
	})
	return len(requests), m.write(requests...)
}
