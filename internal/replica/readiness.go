package replica

import (
	"cmp"

	"github.com/qmgrd/qmgrd/internal/standby/readiness"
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

// notReady says why an instance could not take over, or returns "".
func (r report) notReady() string {
	if r.Damaged > 0 && !r.Active {
		return cmp.Or(r.Readiness.Problem(), "its data is damaged")
	}
	return r.Readiness.Problem()
}
