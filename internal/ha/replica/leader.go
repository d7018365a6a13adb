package replica

import (
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/qmgrd/qmgrd/internal/store"
)

// What the leader does at each tick.

// A leader whose disk has been full for fullTimeouts steps down if both replicas have minSuccessorRoom.
const (
	fullTimeouts     = 5
	minSuccessorRoom = 16 << 20
)

// leadership is the state of the leader in one term.
type leadership struct {
	term     uint64 // 0 if this instance does not lead
	changing bool   // a membership change is proposed
	settled  uint64 // the last change whose commit was followed by an entry

	// A replica has caught up if it has what was committed at the start of the previous period, which is half a timeout.
	target, nextTarget uint64
	periodAt           int64

	hadRoomAt int64
	replicas  map[string]replicaState
	catchUps  map[string]*catchUp

	lastIndex uint64
	waitingAt int64 // since then a commit has been in progress without adding an entry
}

func (n *Node) lead() error {
	status, l, now := n.raft.BasicStatus(), &n.leading, n.now()
	if status.RaftState != raft.StateLeader {
		if *l = (leadership{}); n.storage.log != nil {
			n.storage.log.Retain(0)
			n.storage.forget(status.Applied)
		}
		return nil
	}
	since := n.writer.since.Load()
	n.stalled.Store(since != 0 && time.Duration(now-since) > stallLimit)
	if n.Stalled() && !n.cfg.single() {
		return fmt.Errorf("%w: a write to its log has not completed in %v", ErrSteppedDown, stallLimit)
	}
	if l.term != status.GetTerm() {
		*l = leadership{term: status.GetTerm(), target: status.GetCommit(), nextTarget: status.GetCommit(), periodAt: now, hadRoomAt: now,
			waitingAt: now}
	}
	if now-l.periodAt > n.tenthsOfTimeout(5) {
		l.target, l.nextTarget, l.periodAt = l.nextTarget, status.GetCommit(), now
	}
	if interval, _ := n.cfg.heartbeat(); n.active.term != 0 && n.ticks%uint64(interval/n.cfg.tick()) == 0 {
		n.requestLease()
	}
	progress := map[uint64]tracker.Progress{}
	n.raft.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) { progress[id] = p })
	n.observeReplicas(progress, status.Applied)
	n.measurePeerRoom()
	n.probeDisk(now, status.GetCommit())
	if n.leadsWithAllApplied() && !n.leaving {
		n.reconcile(progress)
	}
	return n.checkRoom(now)
}

// probeDisk writes an entry while a commit waits for the disk outside the log, as for a checkpoint. If the disk hangs, that write does
// too, and the leader steps down.
func (n *Node) probeDisk(now int64, commit uint64) {
	l := &n.leading
	if _, last := n.storage.bounds(); last != l.lastIndex || last != commit || n.writes > 0 || !n.storage.log.Committing() {
		l.lastIndex, l.waitingAt = last, now
	} else if now-l.waitingAt > n.tenthsOfTimeout(10) {
		_ = n.raft.Propose(nil) // it is repeated at the next tick
	}
}

// reconcile proposes at most one membership change at a time.
func (n *Node) reconcile(progress map[uint64]tracker.Progress) {
	l := &n.leading
	// The commit index is saved only with an entry. Without one, a restarted instance would use the previous configuration.
	if l.settled < n.members.Index && n.raft.Propose(nil) == nil {
		l.settled = n.members.Index
	}
	if change := n.nextChange(progress); change != nil && !l.changing {
		l.changing = n.raft.ProposeConfChange(change) == nil
	}
}

func (n *Node) caughtUp(p tracker.Progress, r report) bool {
	return min(p.Match, r.Last) >= max(n.leading.target, n.members.Index)
}

// observeReplicas notes how far each replica is, and keeps the entries that they still need.
func (n *Node) observeReplicas(progress map[uint64]tracker.Progress, applied uint64) {
	log, needed := n.storage.log, applied
	n.leading.replicas = map[string]replicaState{n.cfg.Name: {Connected: true, InSync: n.settled() == n.members.Index}}
	for _, name := range n.net.names {
		r, heard := n.net.reportOf(name)
		m := n.members.named(name)
		p, isMember := progress[m.ID], heard && m.ID == r.ID
		inSync := isMember && m.Voter && n.caughtUp(p, r) && r.Settled == n.members.Index && !r.Full && !r.Copied
		if n.needsLog(name, p, isMember, inSync) {
			needed = min(needed, max(p.Match, 1))
		}
		n.leading.replicas[name] = replicaState{Connected: heard && !n.isForeign(r), Backlog: log.BytesAfter(p.Match), InSync: inSync,
			Restarts: n.catchUpOf(name).restarts}
	}
	log.Retain(needed)
	n.storage.forget(needed)
}

// settled returns the index of the configuration if a restart would find it committed, and otherwise 0.
func (n *Node) settled() uint64 {
	if log := n.storage.log; log != nil && log.Committed() >= n.members.Index {
		return n.members.Index
	}
	return 0
}

// measurePeerRoom collects the space that the voting replicas have. While none is heard the question is the quorum, not the space.
func (n *Node) measurePeerRoom() {
	known := false
	var reports []store.SpaceReport
	for _, name := range n.net.names {
		if r, heard := n.net.reportOf(name); heard && n.members.named(name) == (member{name, r.ID, true}) && r.Phase == phaseMember {
			known = true
			if r.Space != nil {
				reports = append(reports, *r.Space)
			}
		}
	}
	n.peerSpace.Store(&store.ReplicaSpace{Reports: reports, Unheard: !known})
}

// checkRoom ends the term of a leader that is the only instance with a full disk, unless that would lose NPMCLASS(HIGH) messages.
// Those do not count once an append is stuck: no get or orderly stop could complete then.
func (n *Node) checkRoom(now int64) error {
	if n.cfg.single() {
		return nil
	}
	l := &n.leading
	if own := n.space.Load(); own != nil && own.Unsaved && !n.writer.full.Load() {
		l.hadRoomAt = now
	}
	for _, name := range n.net.names {
		if r, _ := n.net.reportOf(name); n.room.Load() > 0 || !l.replicas[name].InSync || r.Room < minSuccessorRoom {
			l.hadRoomAt = now
		}
	}
	if now-l.hadRoomAt > n.tenthsOfTimeout(10*fullTimeouts) {
		return fmt.Errorf("%w: its disk is full, and the replicas have space", ErrSteppedDown)
	}
	return nil
}
