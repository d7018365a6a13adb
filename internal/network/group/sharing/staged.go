package sharing

import (
	"errors"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// commitStaged commits a unit that is too large for one transaction. It creates a staging key,
// writes messages and claims that name it, and commits by deleting the key. Recovery undoes a
// unit whose staging key has lost its writer.
func (m *Member) commitStaged(u backend.Unit, label string, fence int64) error {
	unit := strings.TrimSpace(label + " " + m.NewID())
	m.locked(func() { m.ownUnits[unit] = true })
	finish := func(err error) error {
		if err == nil {
			m.deleteConsumed(u.Gets)
		} else if !errors.Is(err, backend.ErrUnknown) {
			m.locked(func() { delete(m.ownUnits, unit) })
			m.wakeRecovery.Raise()
		}
		return err
	}
	if err := m.stage(u, unit, fence); err != nil {
		return finish(err)
	}
	commit := &request{fence: fence}
	m.addDecision(commit.add(unit, clientv3.OpDelete(m.keys.key(staging, unit))), u)
	err := m.decide(commit)
	if pending, ok := errors.AsType[*backend.Pending](err); ok {
		return &backend.Pending{Wait: func() error { return finish(pending.Wait()) }}
	}
	return finish(err)
}

func (m *Member) stage(u backend.Unit, unit string, fence int64) error {
	begin := &request{fence: fence}
	if err := m.write(begin.add(unit, clientv3.OpPut(m.keys.key(staging, unit), formatFence(fence)))); err != nil {
		return err
	}
	if err := m.stageGets(u.Gets, unit, fence); err != nil {
		return err
	}
	out := &stager{Member: m}
	for _, p := range u.Puts {
		r := &request{fence: fence}
		if err := m.addHead(r, p, unit); err != nil {
			return err
		}
		if err := out.add(r); err != nil {
			return err
		}
	}
	if err := out.flush(); err != nil {
		return err
	}
	return out.addBodies(u.Puts, fence)
}

// stageGets marks the claims of a unit, and claims the messages that it got without one.
func (m *Member) stageGets(gets []backend.Get, unit string, fence int64) error {
	var marks []*request
	m.locked(func() {
		for _, g := range gets {
			if msg := m.find(g.Ref); msg != nil && msg.claim.fence == msg.heldUnder {
				msg.heldUnder = fence
				marks = append(marks, m.setClaim(msg, claim{fence, msg.claim.backouts, unit}))
			}
		}
	})
	err := m.write(marks...)
	m.locked(func() {
		if err == nil && len(m.staged[unit]) != len(gets) {
			err = backend.ErrTaken
		}
	})
	return err
}

// stager writes about one piece at a time, which bounds memory and lets other callers' requests go in between.
type stager struct {
	*Member
	requests []*request
	bytes    int
}

func (s *stager) add(r *request) error {
	if s.requests, s.bytes = append(s.requests, r), s.bytes+r.bytes; s.bytes < pieceSize {
		return nil
	}
	return s.flush()
}

func (s *stager) flush() error {
	requests := s.requests
	s.requests, s.bytes = nil, 0
	return s.write(requests...)
}

func (s *stager) addBodies(puts []backend.Put, fence int64) error {
	for _, p := range puts {
		key := s.keys.message(p.Ref)
		for n, piece := range pieces(p.Body) {
			data, err := piece.Read()
			if err == nil {
				r := &request{fence: fence, bytes: len(data)}
				err = s.add(r.add(key, when(clientv3.OpPut(s.keys.piece(p.Ref, n), string(data)), exists(key))))
			}
			if err != nil {
				return err
			}
		}
	}
	return s.flush()
}

// deleteConsumed deletes the messages that a committed staged unit got.
func (m *Member) deleteConsumed(gets []backend.Get) {
	var requests []*request
	m.locked(func() {
		for _, g := range gets {
			if msg := m.find(g.Ref); msg != nil {
				requests = append(requests, m.addRemoval(&request{}, msg))
			}
		}
	})
	_ = m.write(requests...) // recovery retries
}
