package replica

import (
	"cmp"
	"context"

	"github.com/qmgrd/qmgrd/internal/ha/standby/readiness"
	"github.com/qmgrd/qmgrd/internal/store"
)

// SetReadiness tells the other instances whether this one could start the queue manager.
func (n *Node) SetReadiness(r readiness.Report) { n.readiness.Store(&r) }

// Readiness returns the last report of this instance.
func (n *Node) Readiness() readiness.Report { return *cmp.Or(n.readiness.Load(), &n.cfg.Readiness) }

// Serving returns what the queue manager uses, as reported by the active instance or passed on by the leader. It may be nil.
func (n *Node) Serving() *readiness.Serving {
	for _, name := range n.net.names {
		if r, heard := n.net.reportOf(name); heard && r.Readiness.Serving != nil {
			return r.Readiness.Serving
		}
	}
	if news := n.News(); news != nil {
		return news.Serving
	}
	return nil
}

// DiskFull reports whether this instance's own disk has no space for puts.
func (n *Node) DiskFull() bool { return n.space.Load() != nil && n.room.Load() == 0 }

// ReadLog keeps the store open while read runs. It does not call read if the instance has no open store.
func (n *Node) ReadLog(ctx context.Context, read func(*store.ReplicaLog)) {
	var log *store.ReplicaLog
	n.call(ctx, func() error {
		log = n.storage.log
		if log != nil {
			n.logUsers.Add(1)
		}
		return nil
	})
	if log != nil {
		defer n.logUsers.Done()
		read(log)
	}
}

// notReady says why an instance could not take over, or returns "".
func (r report) notReady() string {
	if r.Damaged > 0 && !r.Active {
		return cmp.Or(r.Readiness.Problem(), "its data is damaged")
	}
	return r.Readiness.Problem()
}
