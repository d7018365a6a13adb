package index

import (
	"cmp"
	"errors"
	"fmt"
	"maps"

	"github.com/qmgrd/qmgrd/internal/store"
)

// Check verifies what must hold between any two calls. It reads every entry, and is meant for tests.
func (x *Index) Check() error {
	var counted totals
	for p := range x.lists {
		if err := x.checkList(p, &counted); err != nil {
			return fmt.Errorf("priority %d: %w", p, err)
		}
	}
	if kept := (totals{x.slab.used, x.got, x.uncom, len(x.cursors), len(x.coop), len(x.parts.bySlot), x.bytes}); kept != counted {
		return fmt.Errorf("the totals are %+v, but the lists hold %+v", kept, counted)
	}
	if counted.parts == 0 && x.parts.bySlot != nil {
		return errors.New("the empty table of parts was not freed")
	}
	return errors.Join(x.byMsg.check(), x.byCor.check(), x.byGroup.check(), x.checkKeys())
}

type totals struct {
	messages, got, uncommitted, cursors, marks, parts int
	bytes                                             int64
}

func count(n *int, condition bool) {
	if condition {
		*n++
	}
}

func (x *Index) checkList(priority int, sum *totals) error {
	l := &x.lists[priority]
	prev, allHidden, depth := uint32(0), true, 0
	for slot := l.head; slot != 0; prev, slot = slot, x.Next(slot) {
		e := x.slab.at(slot)
		switch {
		case slot == l.first && !allHidden:
			return fmt.Errorf("searches skip a visible message before message %d", e.Seq)
		case e.prev != prev || prev != 0 && x.slab.at(prev).Seq >= e.Seq || int(e.Priority) != priority:
			return fmt.Errorf("message %d is out of order", e.Seq)
		case (e.flags&fCursor != 0) != (len(x.cursors[slot]) > 0):
			return fmt.Errorf("message %d has the wrong cursor flag", e.Seq)
		}
		allHidden = allHidden && e.Hidden()
		sum.messages++
		sum.bytes += e.bytes()
		count(&depth, e.flags&fGot == 0)
		count(&sum.got, e.flags&fGot != 0)
		count(&sum.uncommitted, e.flags&(fGot|fUncommitted) != 0)
		count(&sum.cursors, e.flags&fCursor != 0)
		count(&sum.marks, e.flags&fCoop != 0)
		count(&sum.parts, x.parts.has(slot))
	}
	if l.tail != prev || l.none && !allHidden || l.n != depth {
		return fmt.Errorf("the list is %+v, but has last slot %d, depth %d, all hidden %v", *l, prev, depth, allHidden)
	}
	return nil
}

// check verifies that the table, which may be nil, holds each message once and in order.
func (ids *idIndex) check() error {
	if ids == nil {
		return nil
	}
	n := 0
	for b := range ids.head {
		var last [Priorities]store.Seq
		for prev, slot := uint32(0), ids.head[b]; slot != 0; prev, slot = slot, ids.next[slot] {
			e := ids.owner.slab.at(slot)
			if ids.bucketOf(slot) != uint32(b) || ids.prev[slot] != prev || e.Seq <= last[e.Priority] {
				return fmt.Errorf("message %d is in the wrong hash chain or out of order", e.Seq)
			}
			last[e.Priority] = e.Seq
			n++
		}
	}
	if want := ids.owner.Len(); n != want || ids.n != want {
		return fmt.Errorf("a hash table holds %d messages and counts %d, want %d", n, ids.n, want)
	}
	return nil
}

// checkKeys verifies that each table has chained exactly the messages before its pending ones, in order.
func (x *Index) checkKeys() error {
	for _, t := range x.keys.tables {
		want := map[chainID]chain{}
		for p := range x.lists {
			for slot := x.lists[p].head; slot != t.pending[p]; slot = x.Next(slot) {
				if slot == 0 || t.id(slot) == 0 {
					return fmt.Errorf("table %q, priority %d: a message before the pending ones has no hash", t.names, p)
				}
				c := want[t.id(slot)]
				if t.node(slot).prev != c.tail || c.tail != 0 && t.node(c.tail).next != slot {
					return fmt.Errorf("table %q: message %d is out of order", t.names, x.At(slot).Seq)
				}
				want[t.id(slot)] = chain{cmp.Or(c.head, slot), slot}
			}
		}
		if !maps.Equal(t.chains, want) {
			return fmt.Errorf("table %q has the chains %v, want %v", t.names, t.chains, want)
		}
	}
	return nil
}
