package sharing

import (
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// asViewed returns conditions that hold while a message and its claim are as the view shows them.
func (m *Member) asViewed(msg *message) []clientv3.Cmp {
	key := m.keys.message(msg.Ref)
	return []clientv3.Cmp{exists(key), unchanged(key+claimSuffix, msg.claimRevision)}
}

// setClaim returns a request that replaces a claim, and does nothing if the claim has changed.
func (m *Member) setClaim(msg *message, c claim) *request {
	key := m.keys.message(msg.Ref)
	r := &request{fence: c.fence}
	return r.add(key, when(clientv3.OpPut(key+claimSuffix, c.encode()), m.asViewed(msg)...))
}

// Claim implements backend.Queues.
func (m *Member) Claim(gets []backend.Get, ahead func(n int) []string) error {
	if err := m.CheckInput(gets[0].Queue); err != nil {
		return err
	}
	if ahead != nil {
		if err := m.claimBlock(gets[0].Ref, ahead); err != nil {
			return err
		}
	}
	return m.claim(gets, unkept)
}

// Lock implements backend.Queues.
func (m *Member) Lock(gets []backend.Get, owner uint32) error { return m.claim(gets, lockOf(owner)) }

// Unlock implements backend.Queues.
func (m *Member) Unlock(gets []backend.Get, owner uint32) { m.release(gets, lockOf(owner), false) }

// Release implements backend.Queues.
func (m *Member) Release(gets []backend.Get, backout bool) { m.release(gets, unkept, backout) }

// keeper is what holds a claim that no get has used yet. Such a message stays visible on this member.
type keeper int64

const (
	unkept keeper = iota
	keptInBlock
)

func lockOf(owner uint32) keeper { return keptInBlock + 1 + keeper(owner) }

// adopt passes a kept claim to a new keeper, and reports whether there is one that is still valid.
func (m *Member) adopt(msg *message, to keeper) bool {
	if msg.keeper == unkept {
		return false
	}
	if b := m.queue(msg.Queue).block; b != nil {
		delete(b.spare, msg)
	}
	if msg.keeper = to; msg.heldUnder != m.fence || msg.claim.fence != m.fence {
		msg.keeper, msg.heldUnder = unkept, 0
	}
	m.updateIndex(msg)
	return msg.heldUnder != 0
}

func (m *Member) claim(gets []backend.Get, by keeper) error {
	requests, err := m.beginClaims(gets, by)
	if err == nil {
		err = m.write(requests...)
	}
	if err == nil && !m.owns(gets) {
		m.locked(func() { m.stats.ClaimsLost++ })
		err = backend.ErrTaken
	}
	if err != nil {
		m.release(gets, by, false)
	}
	return err
}

func (m *Member) beginClaims(gets []backend.Get, by keeper) (requests []*request, err error) {
	m.lockForGets(gets)
	defer m.mu.Unlock()
	if m.fence == 0 {
		return nil, backend.ErrUnavailable
	}
	for _, g := range gets {
		switch msg := m.find(g.Ref); {
		case msg == nil || msg.claim.backouts != g.Backouts:
			return nil, backend.ErrTaken
		case m.adopt(msg, by):
		case msg.claim.fence != 0:
			return nil, backend.ErrTaken
		default:
			msg.heldUnder, msg.keeper, msg.backedOut = m.fence, by, false
			requests = append(requests, m.setClaim(msg, claim{fence: m.fence, backouts: g.Backouts}))
		}
	}
	return requests, nil
}

func (m *Member) release(gets []backend.Get, by keeper, backout bool) {
	var requests []*request
	m.locked(func() {
		for _, g := range gets {
			msg := m.find(g.Ref)
			if msg == nil || msg.heldUnder == 0 || msg.keeper != by {
				continue
			}
			if msg.claim.fence == msg.heldUnder && msg.heldUnder == m.fence {
				requests = append(requests, m.free(msg, backout))
			}
			msg.heldUnder, msg.keeper, msg.backedOut = 0, unkept, backout
			m.updateIndex(msg)
		}
	})
	_ = m.write(requests...) // recovery releases claims that no unit holds
}

func (m *Member) owns(gets []backend.Get) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !slices.ContainsFunc(gets, func(g backend.Get) bool {
		msg := m.find(g.Ref)
		return msg == nil || msg.claim.fence != msg.heldUnder
	})
}

func (m *Member) free(msg *message, backout bool) *request {
	c := claim{backouts: msg.claim.backouts}
	if backout {
		c.backouts++
	}
	return m.setClaim(msg, c)
}

// Elect implements backend.Queues.
func (m *Member) Elect(ref backend.Ref) (won bool) {
	key, r := m.keys.message(ref), &request{fence: m.currentFence()}
	r.add(key, when(clientv3.OpPut(key+electedSuffix, formatFence(r.fence)), exists(key), unchanged(key+electedSuffix, 0)))
	if m.write(r) != nil {
		return false
	}
	m.locked(func() {
		msg := m.find(ref)
		won = msg != nil && msg.elected == r.fence
	})
	return won
}
