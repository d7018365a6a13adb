package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/msghead"
)

// Backlog summarizes the available messages with one CorrelId. Like CURDEPTH, it can include expired messages.
type Backlog struct {
	Messages int
	Checksum uint64 // changes when one message takes the place of another
}

// Backlog summarizes part of a private local queue from its index, without reading any message.
func (m *Manager) Backlog(queue string, correlID mqi.ID) (b Backlog) {
	o := m.Lookup(ClassQueue, queue)
	if o == nil || o.Queue == nil {
		return b
	}
	q, hash := o.Queue, msghead.HashID(&correlID)
	q.mu.Lock()
	defer q.mu.Unlock()
	index := q.indexFor(&match{byCor: true})
	for p := range uint8(len(q.lists)) {
		slot := q.lists[p].head
		if index != nil && slot != 0 {
			slot = index.head[index.bucket(hash, p)]
		}
		for slot != 0 {
			e := q.slab.at(slot)
			if e.prio == p && e.cid == hash && e.flags&unserved == 0 {
				b.Messages++
				b.Checksum += uint64(e.seq)
			}
			if index != nil {
				slot = index.next[slot]
			} else {
				slot = e.next
			}
		}
	}
	return b
}
