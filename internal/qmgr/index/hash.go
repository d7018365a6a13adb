package index

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
)

// HashFrom is the number of messages from which a search by identifier builds a hash table.
const HashFrom = 64

// idIndex is a hash table over MsgId, CorrelId or GroupId. Messages with the same hash and priority share a chain, in delivery
// order. So even if all messages have one CorrelId, a put appends to a chain and a get takes its head.
type idIndex struct {
	owner      *Index
	hash       func(slot uint32) uint32
	head, tail []uint32 // per bucket
	prev, next []uint32 // per slot
	n          int
}

func newIDIndex(owner *Index, hash func(slot uint32) uint32) *idIndex {
	ids := &idIndex{owner: owner, hash: hash}
	ids.rebuild()
	return ids
}

func (ids *idIndex) rebuild() {
	size := 256
	for size < 2*ids.owner.slab.used {
		size *= 2
	}
	ids.head, ids.tail = make([]uint32, size), make([]uint32, size)
	ids.prev, ids.next, ids.n = nil, nil, 0
	for p := len(ids.owner.lists) - 1; p >= 0; p-- {
		for s := ids.owner.lists[p].head; s != 0; s = ids.owner.slab.at(s).next {
			ids.link(s)
		}
	}
}

func (ids *idIndex) bucket(hash uint32, prio uint8) uint32 {
	return ((hash + uint32(prio)*0x85EBCA6B) * 0x9E3779B1) >> 7 & uint32(len(ids.head)-1)
}

func (ids *idIndex) bucketOf(slot uint32) uint32 {
	return ids.bucket(ids.hash(slot), ids.owner.slab.at(slot).Priority)
}

func (ids *idIndex) add(slot uint32) {
	if ids.n >= 2*len(ids.head) {
		ids.rebuild() // the lists already hold slot
		return
	}
	ids.link(slot)
}

func (ids *idIndex) link(slot uint32) {
	if n := ids.owner.slab.slots(); n > len(ids.next) {
		grow := n - len(ids.next)
		ids.next = append(ids.next, make([]uint32, grow)...)
		ids.prev = append(ids.prev, make([]uint32, grow)...)
	}
	b := ids.bucketOf(slot)
	last := ids.tail[b]
	if last != 0 {
		ids.next[last] = slot
	} else {
		ids.head[b] = slot
	}
	ids.tail[b] = slot
	ids.prev[slot], ids.next[slot] = last, 0
	ids.n++
}

func (ids *idIndex) remove(slot uint32) {
	b := ids.bucketOf(slot)
	p, n := ids.prev[slot], ids.next[slot]
	if p != 0 {
		ids.next[p] = n
	} else {
		ids.head[b] = n
	}
	if n != 0 {
		ids.prev[n] = p
	} else {
		ids.tail[b] = p
	}
	ids.n--
}

// indexFor returns the hash table for a match, or nil, and the hash to look up. It builds the table if the queue is deep enough.
func (x *Index) indexFor(t *Match) (ids *idIndex, hash uint32) {
	switch {
	case t.ByMsgID:
		if x.byMsg == nil && x.slab.used >= HashFrom {
			x.byMsg = newIDIndex(x, func(slot uint32) uint32 { return x.slab.at(slot).MsgHash })
		}
		return x.byMsg, t.MsgHash
	case t.ByCorrelID:
		if x.byCor == nil && x.slab.used >= HashFrom {
			x.byCor = newIDIndex(x, func(slot uint32) uint32 { return x.slab.at(slot).CorrelHash })
		}
		return x.byCor, t.CorrelHash
	case t.ByGroup:
		return x.groupIndex(&t.GroupID)
	}
	return nil, 0
}

func (x *Index) groupIndex(group *mqi.ID) (ids *idIndex, hash uint32) {
	if x.byGroup == nil && x.slab.used >= HashFrom {
		x.byGroup = newIDIndex(x, func(slot uint32) uint32 {
			group := x.parts.of(slot).Group
			return msghead.HashID(&group)
		})
	}
	return x.byGroup, msghead.HashID(group)
}

// Backlog counts the visible, undamaged messages with a CorrelId hash, and adds up their numbers.
func (x *Index) Backlog(hash uint32) (messages int, checksum uint64) {
	ids, _ := x.indexFor(&Match{ByCorrelID: true})
	for p := range uint8(len(x.lists)) {
		slot := x.lists[p].head
		if ids != nil && slot != 0 {
			slot = ids.head[ids.bucket(hash, p)]
		}
		for slot != 0 {
			e := x.slab.at(slot)
			if e.Priority == p && e.CorrelHash == hash && e.flags&unserved == 0 {
				messages++
				checksum += uint64(e.Seq)
			}
			if ids != nil {
				slot = ids.next[slot]
			} else {
				slot = e.next
			}
		}
	}
	return messages, checksum
}
