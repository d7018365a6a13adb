package igq

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/group/direct"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// Sender commits units of work directly on the member that they are for, if it can, and otherwise in etcd.
type Sender struct {
	Unanswered atomic.Uint64 // messages in frames that were cut

	member  *sharing.Member
	network node.Links
	traffic *Traffic
	now     func() time.Time

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu    invariants.Mutex
	links map[string]*link // by target
}

// NewSender returns a sender, which must be stopped.
func NewSender(m *sharing.Member, network node.Links, traffic *Traffic, now func() time.Time) *Sender {
	s := &Sender{member: m, network: network, traffic: traffic, now: now, links: map[string]*link{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Stop closes the links.
func (s *Sender) Stop() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.wg.Wait()
}

// Commit is backend.Queues.Commit.
func (s *Sender) Commit(u backend.Unit) error {
	targets := targetsOf(u.Puts)
	if len(targets) == 0 {
		return s.member.Commit(u)
	}
	if s.member.DirectMode() == direct.Off {
		return s.counted(u, s.member.Commit(u))
	}
	if next := newUnit(u); next != nil && len(targets) == 1 {
		if l := s.linkTo(targets[0], true); l != nil {
			return s.commitOn(l, u, next)
		}
	}
	err := s.counted(u, s.member.Commit(u))
	for _, key := range targets {
		if l := s.linkTo(key, false); l != nil {
			l.bypassed()
		}
	}
	return err
}

func (s *Sender) commitOn(l *link, u backend.Unit, next *unit) error {
	switch l.send(next) {
	case delivered:
		l.counters.direct.Add(uint64(len(u.Puts)))
		u.Direct()
		return nil
	case inDoubt:
		defer next.doubt.release()
		s.Unanswered.Add(uint64(len(u.Puts)))
		return unknownIfRefused(s.counted(u, next.doubt.frame.StoreCopy(u, next.doubt.persistent)))
	}
	return s.counted(u, s.member.Commit(u))
}

// unknownIfRefused corrects the outcome of a copy's commit: the target may have delivered the unit.
func unknownIfRefused(outcome error) error {
	if _, late := errors.AsType[*backend.Pending](outcome); late || outcome == nil {
		return outcome
	}
	return backend.ErrUnknown
}

// counted counts a unit's messages once its commit in etcd has succeeded.
func (s *Sender) counted(u backend.Unit, outcome error) error {
	if pending, late := errors.AsType[*backend.Pending](outcome); late {
		return &backend.Pending{Wait: func() error { return s.counted(u, pending.Wait()) }}
	}
	if outcome == nil {
		s.traffic.stored(u.Puts)
	}
	return outcome
}

// targetsOf returns the keys of the agents that a unit has messages for.
func targetsOf(puts []backend.Put) (keys []mqi.ID) {
	for _, p := range puts {
		if p.Queue == xmitq.IGQQueue && len(keys) < sharing.MaxMembers && !slices.Contains(keys, p.CorrelID) {
			keys = append(keys, p.CorrelID)
		}
	}
	return keys
}

// newUnit returns nil if a unit for one member cannot go directly.
func newUnit(u backend.Unit) *unit {
	if u.Direct == nil {
		return nil
	}
	next := &unit{messages: make([]direct.Message, len(u.Puts)), turn: make(chan outcome, 1)}
	for i, p := range u.Puts {
		next.bytes += direct.Size(len(p.Head), p.Body.Len())
		// Any member could report the expiry of a copy.
		if p.Queue != xmitq.IGQQueue || p.ReportsExpiry || len(p.Body) != 1 || next.bytes > direct.MaxUnit {
			return nil
		}
		body, err := p.Body[0].Read()
		if err != nil {
			return nil
		}
		next.messages[i], next.persistent = direct.Message{Head: p.Head, Body: body}, next.persistent || p.Persistent
	}
	return next
}

// linkTo returns the link to the member with an agent's key, or nil.
func (s *Sender) linkTo(key mqi.ID, create bool) *link {
	c := s.traffic.of(key)
	if c == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.links[c.member]
	if l == nil && create && s.ctx.Err() == nil {
		l = &link{sender: s, counters: c, failed: sharing.NewSignal()}
		s.links[c.member] = l
		s.wg.Go(l.restore)
	}
	return l
}
