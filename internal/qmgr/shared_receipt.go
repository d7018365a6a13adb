package qmgr

import (
	"context"
	"slices"

	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/store"
)

// receiptPrefix begins the keys in store.TableMeta of shared messages that were delivered here and may still be in the group.
const receiptPrefix = "qsg-receipt/"

// DeliverFirst lets the connection's unit of work commit without waiting for the group, which deletes its gets later.
// It is for messages that only this member's SoleReader connection gets.
func (c *Conn) DeliverFirst() {
	if c.begin("deliver first", "") == nil {
		defer c.verb.Unlock()
		c.begun().deliverFirst = true
	}
}

// KeepPrivate makes the commit of the connection's unit of work back it out if it has work on a shared queue.
func (c *Conn) KeepPrivate() {
	if c.begin("keep private", "") == nil {
		defer c.verb.Unlock()
		c.begun().private = true
	}
}

// commitWithReceipts commits the local part of a unit together with a receipt for each shared get, if that is safe.
func (m *Manager) commitWithReceipts(u *uow, w *sharedWork) (tried bool, err error) {
	if !u.deliverFirst || len(w.unit.Puts) > 0 || m.DiskFull() || slices.ContainsFunc(w.gets, getRef.mayExpire) {
		return false, nil
	}
	tried, err = m.sharing().Deliver(w.unit.Gets, func() error {
		for _, g := range w.unit.Gets {
			u.tx.Set(store.TableMeta, []byte(receiptPrefix+g.ID), []byte(g.Queue))
		}
		return m.commit(u)
	})
	if tried {
		m.finishShared(w, err)
	}
	return tried, err
}

// mayExpire reports whether another member could report the message as expired after its delivery.
func (g getRef) mayExpire() (may bool) {
	g.q.under(func() {
		e := g.q.msgs.At(g.slot)
		may = e.Expire != 0 && e.WantsReport()
	})
	return may
}

// Receipts lists the shared messages that must not be delivered again.
func (m *Manager) Receipts() (gets []backend.Get, err error) {
	err = m.RangeState(store.TableMeta, []byte(receiptPrefix), func(key, queue []byte) error {
		gets = append(gets, backend.Get{Ref: backend.Ref{Queue: string(queue), ID: string(key[len(receiptPrefix):])}})
		return nil
	})
	return gets, err
}

// DropReceipts deletes the receipts of messages that the group no longer has.
func (m *Manager) DropReceipts(refs []backend.Ref) {
	var entries []StateEntry
	for _, ref := range refs {
		entries = append(entries, StateEntry{Table: store.TableMeta, Key: []byte(receiptPrefix + ref.ID)})
	}
	_ = m.SubmitState(entries...).Wait(context.Background()) // otherwise the next start does it
}
