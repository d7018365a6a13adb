package replica

import (
	"errors"
	"time"

	"go.etcd.io/raft/v3/tracker"
)

// The leader keeps its log for a replica that is catching up, however long that takes and as long as its disk has space. Otherwise
// a snapshot could be too old by the time that it is installed.

// maxStandstill is how long the log is kept for a replica that makes no progress.
const maxStandstill = time.Minute

// catchUp is what the leader knows of a replica's progress.
type catchUp struct {
	match   uint64
	movedAt int64

	rebuilding bool // it was to get a snapshot, and has not caught up since
	delivered  bool // it has accepted that snapshot
	failed     bool // the last snapshot could not be sent
	offeredAt  int64
	restarts   int // snapshots that were followed by another
}

func (n *Node) catchUpOf(name string) *catchUp {
	l := &n.leading
	if l.catchUps == nil {
		l.catchUps = map[string]*catchUp{}
	}
	if l.catchUps[name] == nil {
		l.catchUps[name] = &catchUp{movedAt: n.now()}
	}
	return l.catchUps[name]
}

// needsLog reports whether to keep the entries after a member's last one.
func (n *Node) needsLog(name string, p tracker.Progress, heard, inSync bool) bool {
	c := n.catchUpOf(name)
	if inSync {
		*c = catchUp{}
	}
	// A replica that refuses every snapshot at once, as for lack of space, makes no progress.
	receiving := n.sending[n.members.named(name).ID] && (!c.failed || time.Duration(n.now()-c.offeredAt) > maxStandstill/4)
	if inSync || p.Match != c.match || receiving {
		c.match, c.movedAt = p.Match, n.now()
	}
	return (heard || c.rebuilding) && time.Duration(n.now()-c.movedAt) < maxStandstill
}

var errLogNotKept = errors.New("the log since the previous copy was not kept, for lack of disk space or because the replica made no progress")

func (n *Node) noteSnapshot(name string) {
	c := n.catchUpOf(name)
	if c.delivered {
		c.restarts++
		n.net.warnOnce(name, "the rebuild of a replica starts over", errLogNotKept)
	}
	c.rebuilding, c.delivered, c.offeredAt = true, false, n.now()
}

func (n *Node) noteSnapshotSent(name string) { n.catchUpOf(name).delivered = true }
