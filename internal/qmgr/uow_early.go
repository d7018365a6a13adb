package qmgr

import (
	"context"
	"slices"
)

// storeEarlyFrom is how many nonpersistent puts of a unit of work go to the store together, before its commit.
const storeEarlyFrom = 128

// storeEarly gives the store the puts of a unit of work that sends retained publications, so that it does not hold them all in
// memory. Their index entries stay uncommitted, so nobody sees them, and a backout removes them. It does so only if no restart could
// find them. What the store refuses now is left to the commit.
func (subs *Subscriptions) storeEarly(u *uow) {
	if u.storesLate || u.tx.Len() < storeEarlyFrom {
		return
	}
	m, puts := subs.m, u.puts[u.stored:]
	u.storesLate = !m.opt.localFastPaths() || u.tx.Persistent() || u.tx.Len() != len(puts) ||
		slices.ContainsFunc(puts, func(p putRef) bool { return p.q.savesNonpersistent() })
	if u.storesLate {
		return
	}
	if err := m.opt.Store.Commit(context.Background(), &u.tx); err != nil {
		u.storesLate = true
		return
	}
	u.tx.Reuse()
	u.stored, u.spillCheck = int32(len(u.puts)), 0
}
