package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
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
	b.Messages, b.Checksum = q.msgs.Backlog(hash)
	return b
}
