package qmgr

import (
	"bytes"
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/store"
)

// StateEntry is an entry in one of the store's tables. A nil Value deletes it. The slices must not change afterwards.
type StateEntry struct {
	Table      store.Table
	Key, Value []byte
}

func (e StateEntry) addTo(tx *store.Tx) {
	if e.Value == nil {
		tx.Unset(e.Table, e.Key)
	} else {
		tx.Set(e.Table, e.Key, e.Value)
	}
}

// SetState writes a table entry, or with a nil value deletes it, when the connection's unit of work commits.
func (c *Conn) SetState(table store.Table, key, value []byte) error {
	if err := c.begin("set state", ""); err != nil {
		return err
	}
	defer c.verb.Unlock()
	if rc := c.coordinated(); rc != 0 { // a prepared branch records only messages
		return mqi.E("set state", "", rc)
	}
	StateEntry{table, key, value}.addTo(&c.begun().tx)
	return nil
}

// SubmitState writes table entries atomically, outside any unit of work. Writes become durable in the order submitted.
func (m *Manager) SubmitState(entries ...StateEntry) store.Ticket {
	var tx store.Tx
	for _, e := range entries {
		e.addTo(&tx)
	}
	return m.opt.Store.Submit(&tx)
}

// SetSmallState durably writes one small entry, even on a full disk. It is for state that is needed to free space.
func (m *Manager) SetSmallState(e StateEntry) error {
	var tx store.Tx
	tx.Shrink(e.Table, e.Key, e.Value)
	return m.opt.Store.Submit(&tx).Wait(context.Background())
}

// RangeState calls fn, in key order, for each entry whose key has the prefix. The slices are valid only during the call.
func (m *Manager) RangeState(table store.Table, prefix []byte, fn func(key, value []byte) error) error {
	var end []byte
	for i := len(prefix) - 1; i >= 0 && end == nil; i-- {
		if prefix[i] < 0xFF {
			end = append(bytes.Clone(prefix[:i]), prefix[i]+1)
		}
	}
	return m.opt.Store.Range(table, prefix, end, fn)
}
