package qmgr

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/store"
)

// A held unit is the in-doubt batch of a message channel. It is stored and recovered like a prepared XA branch, but is
// named by its channel and hidden from transaction managers. The caller serializes the calls for one name.

// heldPrefix and the name form the key in store.TableChannels.
const heldPrefix = "held\x00"

// Hold prepares the connection's unit of work: its messages stay locked, across restarts, until ResolveHeld. In the same
// write it stores state and commits the unit held under that name so far. On error the connection's unit is backed out.
func (c *Conn) Hold(name string, state StateEntry) error {
	if err := c.begin("hold", name); err != nil {
		return err
	}
	defer c.verb.Unlock()
	u := cmp.Or(c.endWork(), &uow{})
	err := u.lost.err()
	if c.m.hasShared(u) {
		err = errSharedPrepare
	}
	if err != nil {
		c.m.withdraw(u)
		return err
	}
	next := &branch{born: u.born, since: c.m.opt.Clock.Now(), prepared: new(u.effects)}
	tx := u.tx.TakePuts()
	// Shrink lets a small record use the reserve of a full disk, so that a channel can drain the queue that filled it.
	tx.Shrink(store.TableChannels, []byte(heldPrefix+name), next.encode(branchPrepared))
	state.addTo(&tx)
	err = c.m.replaceHeld(name, tx, true, next)
	if err != nil {
		c.m.withdraw(u)
	}
	return err
}

// ResolveHeld commits or backs out the unit held under a name, and stores state in the same write. Backout counts do not
// change. On error the unit stays held.
func (m *Manager) ResolveHeld(name string, commit bool, state StateEntry) error {
	var tx store.Tx
	tx.Unset(store.TableChannels, []byte(heldPrefix+name))
	state.addTo(&tx)
	return m.replaceHeld(name, tx, commit, nil)
}

// replaceHeld adds the outcome of the held unit to tx, writes it, and holds next, which may be nil, instead.
func (m *Manager) replaceHeld(name string, tx store.Tx, commit bool, next *branch) (err error) {
	b := &branch{prepared: &effects{}}
	if held, ok := m.xa.held.Load(name); ok {
		b = held.(*branch)
	}
	u, how := b.resume(), unitCommitted
	u.tx = tx
	u.tx.Await()
	if commit {
		u.removeGets(&u.tx)
		err = b.write(m, u)
	} else { // no application has had the messages, so there is no backout to count
		how = unitBackedOut
		u.removePuts(&u.tx)
		err = m.opt.Store.Submit(&u.tx).Wait(context.Background())
		m.noteStore(&u.tx, err)
	}
	if err != nil {
		return storeReason("hold", name, err)
	}
	if next != nil {
		m.xa.held.Store(name, next)
	} else {
		m.xa.held.Delete(name)
	}
	u.settle(m, how)
	return nil
}

// loadHeld reads the held units and adds their messages to wanted.
func (m *Manager) loadHeld(wanted map[msgRef]awaited) error {
	return m.RangeState(store.TableChannels, []byte(heldPrefix), func(k, v []byte) error {
		name := string(k[len(heldPrefix):])
		b, puts, gets, err := decodeBranch(XID{Global: name}.key(), v)
		if err != nil || b.prepared == nil {
			return fmt.Errorf("channel %s: %w", name, errXARecord)
		}
		if err := m.xa.revive(b); err != nil {
			return fmt.Errorf("channel %s: %w", name, err)
		}
		m.xa.held.Store(name, b)
		m.awaitMessages(wanted, b, puts, gets)
		return nil
	})
}

// awaitMessages notes the messages of a prepared unit, so that loading the queues hides them.
func (m *Manager) awaitMessages(wanted map[msgRef]awaited, b *branch, puts, gets []msgRef) {
	for i, r := range slices.Concat(puts, gets) {
		wanted[r] = awaited{b, i >= len(puts)}
		// A nonpersistent message may be gone. Its number must not be reused while the record names it.
		if o := m.catalog.ByQueueID(r.q); o != nil && o.Queue != nil {
			o.Queue.nextSeq = max(o.Queue.nextSeq, r.s+1)
		}
	}
}

// EachHeldGet calls fn for the stored messages in a channel's in-doubt batch. It needs no running queue manager.
func EachHeldGet(s store.Store, fn func(channel string, q store.QID, seq store.Seq)) error {
	return s.Range(store.TableChannels, []byte(heldPrefix), []byte(heldPrefix+"\xff"), func(key, value []byte) error {
		channel := string(key[len(heldPrefix):])
		_, _, gets, err := decodeBranch(XID{Global: channel}.key(), value)
		for _, get := range gets {
			fn(channel, get.q, get.s)
		}
		return err
	})
}
