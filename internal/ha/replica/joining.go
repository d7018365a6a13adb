package replica

import (
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// Forming the group, and replacing the member of an instance that has a new id.

// checkGroup acts on the peers' reports, whether or not this instance leads.
func (n *Node) checkGroup() error {
	empty, lowest := 0, true
	for _, name := range n.net.names {
		r, heard := n.net.reportOf(name)
		switch {
		case !heard:
		case r.Phase == phaseNew:
			empty++
		case n.isForeign(r):
			n.net.refuse(name, "it has the data of another queue manager or group")
		case slices.Contains(r.Retired, n.self.id):
			return fmt.Errorf("%w: it is an old copy, and its member was removed from the group", errUnusable)
		case r.ID == n.self.id && n.members.named(name).ID == r.ID:
			return fmt.Errorf("%w: it is a copy of the directory of %s", errUnusable, name)
		case n.hasDiverged(r) && r.Active:
			return divergedFrom(name)
		case n.hasDiverged(r):
			n.net.refuse(name, "its commits contradict those of this instance")
		}
		lowest = lowest && n.cfg.Name < name
	}
	if empty == len(n.net.names) && (n.self.phase == phaseConverting || n.self.phase == phaseNew && lowest) {
		return errFound
	}
	return nil
}

// isForeign reports whether a peer and this instance have unrelated data.
func (n *Node) isForeign(r report) bool {
	if r.Phase == phaseConverting || n.self.phase == phaseConverting {
		return r.Phase != phaseNew && n.self.phase != phaseNew
	}
	return r.Group != 0 && n.self.group != 0 && r.Group != n.self.group
}

// nextChange returns the next step towards a voting member for every instance, or nil.
func (n *Node) nextChange(progress map[uint64]tracker.Progress) *pb.ConfChange {
	change := func(kind pb.ConfChangeType, id uint64, name string) *pb.ConfChange {
		return &pb.ConfChange{Type: &kind, NodeId: &id, Context: []byte(name)}
	}
	var promotion *pb.ConfChange
	ready := 0
	for _, name := range n.net.names {
		r, heard := n.net.reportOf(name)
		switch m := n.members.named(name); {
		case !heard || n.isForeign(r) || slices.Contains(n.members.Retired, r.ID):
		case m.ID == 0:
			if _, taken := progress[r.ID]; !taken { // a copy of another instance's directory has that one's id
				return change(pb.ConfChangeAddLearnerNode, r.ID, name)
			}
		case m.ID != r.ID:
			if !m.Voter || n.members.voters() == groupSize { // a commit must always need two instances
				return change(pb.ConfChangeRemoveNode, m.ID, name)
			}
		case n.caughtUp(progress[m.ID], r):
			if ready++; !m.Voter {
				promotion = change(pb.ConfChangeAddNode, m.ID, name)
			}
		}
	}
	// Two voters tolerate no loss, so the founder stays alone until both others are ready.
	if n.members.voters() == 1 && ready < groupSize-1 {
		return nil
	}
	return promotion
}

// changeMembers applies a committed change.
func (n *Node) changeMembers(change *pb.ConfChange, index uint64) {
	n.raft.ApplyConfChange(change)
	n.members = n.members.changed(change, index)
	n.leading.changing = false
	if change.GetType() == pb.ConfChangeRemoveNode {
		delete(n.leading.catchUps, string(change.Context))
	}
	if n.leading.term != 0 {
		n.log.Info().Str("instance", string(change.Context)).Msg(changeMessages[change.GetType()])
	}
}

var changeMessages = map[pb.ConfChangeType]string{
	pb.ConfChangeRemoveNode:     "an instance has lost its data; its former member is removed from the group",
	pb.ConfChangeAddLearnerNode: "an instance has joined the group and is catching up",
	pb.ConfChangeAddNode:        "an instance has caught up and now votes",
}
