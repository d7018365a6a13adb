package store

import (
	"context"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/store/commit"
)

// unit is a submitted Tx, and its Ticket.
type unit struct {
	commit.Request
	tx     *Tx
	order  uint64      // of its commit, for the overlay
	staged []stagedPut // space that its nonpersistent puts have taken

	mayUseReserve bool // set when it is admitted to the log
}

// refused returns the ticket of a unit of work that was not queued.
func refused(err error) *unit {
	u := &unit{}
	u.Complete(err)
	return u
}

// Admit implements Store.
func (s *logStore) Admit(t *Tx, more int) {
	invariants.Blocking("waiting for room in the store")
	if s.refuse() == nil {
		t.place = s.com.Reserve(t.bytes + more)
	}
}

// Submit implements Store.
func (s *logStore) Submit(t *Tx) Ticket {
	defer s.com.Release(&t.place)
	if err := s.refuse(); err != nil {
		return refused(err)
	}
	if !t.place.Held { // checked after refuse, because Admit reserves nothing in a store that has stopped
		invariants.Blocking("waiting for room in the store")
	}
	if s.opt.ReadOnly {
		return refused(errReadOnly)
	}
	if !s.opt.starts && slices.ContainsFunc(t.ops, op.isNonpersistent) {
		return refused(errNotStarted)
	}
	if err := t.validate(); err != nil {
		return refused(err)
	}
	staged, err := s.stageNonpersistent(t)
	if err != nil {
		return refused(err)
	}
	if !t.persistent {
		s.vol.apply(t, staged)
		s.commits.Add(1)
		t.FreeSpilled()
		return completed
	}
	u := &unit{Request: commit.Request{Bytes: t.bytes, Kind: commit.Put, Awaited: t.awaited}, tx: t, staged: staged}
	if removesOnly(t) {
		u.Kind = commit.Get
	}
	err = s.com.Submit(&u.Request, u, &t.place, func(order uint64) {
		u.order = order
		s.ov.add(order, t)
	})
	if err != nil {
		s.vol.discard(staged)
		return refused(err)
	}
	return u
}

// completed is the ticket of all units of work that succeed within Submit.
var completed = &unit{}

// Commit implements Store.
func (s *logStore) Commit(ctx context.Context, t *Tx) error {
	return s.Submit(t).Wait(ctx)
}

// finish completes a unit of work. If err is nil, its persistent part is durable.
func (s *logStore) finish(u *unit, err error) {
	if err != nil {
		s.vol.discard(u.staged)
	} else {
		s.vol.apply(u.tx, u.staged)
		s.commits.Add(1)
	}
	s.ov.remove(u.order, u.tx)
	u.tx.accepted = err == nil
	u.tx.FreeSpilled()
	u.staged = nil
	u.Complete(err)
}

func (s *logStore) finishAll(batch []*unit, err error) {
	for _, u := range batch {
		s.finish(u, err)
	}
}
