package replica

import (
	"errors"
	"fmt"
	"io"
	stdlog "log"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/qmgrd/qmgrd/internal/store"
)

// Flow control.
const (
	maxMessageBytes  = 1 << 20
	maxApplyBytes    = 8 << 20
	maxInflight      = 256
	maxInflightBytes = 16 << 20
)

// stallLimit is how long a disk write of the leader, or a network write, may make no progress.
const stallLimit = 10 * time.Second

// Reasons to start Raft again.
var (
	errFound    = errors.New("the group is to be founded")
	errUnusable = errors.New("the directory does not match the group")
)

func (n *Node) startRaft() (err error) {
	interval, timeout := n.cfg.heartbeat()
	tick := n.cfg.tick()
	config := &raft.Config{ID: n.self.id, Storage: raftStorage{n},
		ElectionTick: int((timeout + tick - 1) / tick), HeartbeatTick: int(interval / tick),
		MaxSizePerMsg: maxMessageBytes, MaxCommittedSizePerReady: maxApplyBytes, MaxInflightMsgs: maxInflight, MaxInflightBytes: maxInflightBytes,
		AsyncStorageWrites: true, CheckQuorum: true, PreVote: true, DisableProposalForwarding: true,
		Logger: &raft.DefaultLogger{Logger: stdlog.New(io.Discard, "", 0)}}
	n.commit, n.heardAt, n.leading = 0, n.now(), leadership{}
	if log := n.storage.log; log != nil {
		config.Applied, n.commit = log.Applied().Index, log.Committed()
	}
	if n.raft, err = raft.NewRawNode(config); err != nil {
		return err
	}
	if n.members.voters() == 1 && n.members.named(n.cfg.Name) == (member{n.cfg.Name, n.self.id, true}) && (n.commit == n.members.Index || n.members.Single) {
		return n.raft.Campaign() // the founder need not wait for a timeout
	}
	return nil
}

// runRaft is the event loop. It returns why it has stopped.
func (n *Node) runRaft() (err error) {
	defer func() {
		if p := recover(); p != nil {
			failure, ok := p.(readFailure)
			if !ok {
				panic(p)
			}
			err = failure.err
		}
	}()
	err = n.startRaft()
	// The timer is set again after each tick, so that a pause of the process does not count as many.
	for tick := n.clk.After(0); err == nil; {
		if err = n.handleReady(); err != nil {
			break
		}
		select {
		case <-tick:
			err = n.tick()
			tick = n.clk.After(n.cfg.tick())
		case in := <-n.inbox:
			err = n.receive(in)
			for i := len(n.inbox); i > 0 && err == nil; i-- {
				err = n.receive(<-n.inbox)
			}
		case data := <-n.proposals:
			err = n.propose(data)
		case w := <-n.writer.done:
			err = n.completed(w)
		case fn := <-n.calls:
			err = fn()
		case <-n.logFailed():
			err = n.storage.log.Err()
		case <-n.quit.Done():
			err = ErrClosed
		}
	}
	return err
}

func (n *Node) logFailed() <-chan struct{} {
	if n.storage.log == nil {
		return nil
	}
	return n.storage.log.Failed()
}

func (n *Node) tick() error {
	n.ticks, n.probed = n.ticks+1, n.probed[:0]
	n.raft.Tick()
	if err := n.checkGroup(); err != nil {
		return err
	}
	if err := n.agreeOnFormat(); err != nil {
		return err
	}
	n.checkCopy()
	if err := n.lead(); err != nil {
		return err
	}
	n.promote(n.storage.log) // in case a stopping quorum has held it up
	n.publish()
	return nil
}

// accepts reports whether a message is meant for this instance as it is now, and not for an earlier member at its address.
func (n *Node) accepts(in envelope) bool {
	related := n.self.group == in.group || n.self.group == 0 || in.group == 0 // an instance learns the group from its first snapshot
	return related && in.message.GetTo() == n.self.id && n.self.phase != phaseConverting && n.replacing == nil &&
		n.mayExchange(n.net.nameOf(in.message.GetFrom()), in.message)
}

// mayExchange reports whether Raft's assumptions hold for a message to or from a peer.
func (n *Node) mayExchange(peer string, m *pb.Message) bool {
	r, _ := n.net.reportOf(peer)
	return !n.hasDiverged(r) && n.copyPermits(m)
}

// receive passes a peer's message to Raft.
func (n *Node) receive(in envelope) error {
	m := in.message
	if !n.accepts(in) {
		return nil
	}
	switch m.GetType() {
	case pb.MsgHeartbeat:
		// A leader announces only a commit index that this member has acknowledged.
		if _, last := n.storage.bounds(); m.GetCommit() > last {
			return fmt.Errorf("%w: it is an old copy that ends at entry %d, but this instance has acknowledged entry %d", errUnusable, last, m.GetCommit())
		}
		if m.GetTerm() >= n.raft.BasicStatus().GetTerm() {
			n.heardAt = n.now()
		}
	case pb.MsgVote, pb.MsgPreVote:
		if n.leaderMayHaveLease() && string(m.Context) != transferContext {
			return nil
		}
	case pb.MsgApp:
		if n.writes > maxQueuedWrites/2 {
			return nil
		}
		if err := n.checkAppend(m); err != nil {
			return err
		}
	case pb.MsgAppResp, pb.MsgHeartbeatResp, pb.MsgVoteResp, pb.MsgPreVoteResp, pb.MsgTimeoutNow:
	default:
		return nil // no instance sends other types on this connection
	}
	_ = n.raft.Step(m) // it refuses responses from former members
	return nil
}

func (n *Node) propose(data []byte) error {
	if !n.stillActive() || n.raft.Propose(data) != nil {
		return fmt.Errorf("%w: a commit could not be proposed", ErrSteppedDown)
	}
	return nil
}

// stillActive reports whether the term of the activation lasts.
func (n *Node) stillActive() bool {
	status := n.raft.BasicStatus()
	return status.RaftState == raft.StateLeader && status.GetTerm() == n.active.term
}

// handleReady does what Raft has asked for.
func (n *Node) handleReady() error {
	for n.raft.HasReady() {
		if n.active.term != 0 && !n.leaving && !n.stillActive() {
			return fmt.Errorf("%w: it has lost contact with both replicas, or another instance was elected", ErrSteppedDown)
		}
		ready := n.raft.Ready()
		for _, state := range ready.ReadStates {
			n.renewLease(state)
		}
		for _, m := range ready.Messages {
			var err error
			switch m.GetTo() {
			case raft.LocalAppendThread:
				err = n.persist(m)
			case raft.LocalApplyThread:
				err = n.apply(m)
			default:
				n.send(m)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// send passes a message to the instance that has reported its recipient's id.
func (n *Node) send(m *pb.Message) {
	name := n.net.nameOf(m.GetTo())
	switch {
	case m.GetType() == pb.MsgSnap:
		n.sendSnapshot(name, m)
	case !n.mayExchange(name, m), n.canOmit(m):
	case !n.net.send(name, envelope{n.self.group, m}) && m.GetType() == pb.MsgApp:
		n.raft.ReportUnreachable(m.GetTo())
	}
}

// canOmit reports whether m is an append without entries, other than the first for its recipient in this tick. Raft sends one after
// each commit, which doubles the messages, although the next entry or heartbeat has the commit index too.
func (n *Node) canOmit(m *pb.Message) bool {
	if m.GetType() != pb.MsgApp || len(m.Entries) > 0 || n.active.term == 0 || n.leaving {
		return false
	}
	if slices.Contains(n.probed, m.GetTo()) {
		return true
	}
	n.probed = append(n.probed, m.GetTo())
	return false
}

// persist queues a storage request for the appender.
func (n *Node) persist(m *pb.Message) error {
	w := write{request: m, log: n.storage.log}
	if m.GetTerm() != 0 && (m.GetTerm() != n.self.term || m.GetVote() != n.self.vote) {
		n.self.term, n.self.vote = m.GetTerm(), m.GetVote()
		w.self = new(n.self)
	}
	n.commit = max(n.commit, m.GetCommit())
	if !raft.IsEmptySnap(m.Snapshot) {
		if err := n.install(); err != nil {
			return err
		}
		w.log, w.self = n.storage.log, nil
	}
	if w.commit = n.commit; w.self == nil && len(m.Entries) == 0 && len(m.Responses) == 0 {
		return nil // the commit index is saved with the next entry
	}
	n.storage.remember(m.Entries)
	if err := n.awaitWrites(maxQueuedWrites - spareWrites); err != nil {
		return err
	}
	n.writes++
	n.writer.queue <- w
	return nil
}

// saveIdentity queues a change that Raft has not asked for.
func (n *Node) saveIdentity() {
	n.writes++
	n.writer.queue <- write{request: &pb.Message{}, log: n.storage.log, self: new(n.self), commit: n.commit}
}

// awaitWrites waits until the appender has at most limit requests.
func (n *Node) awaitWrites(limit int) error {
	for n.writes > limit {
		select {
		case w := <-n.writer.done:
			if err := n.completed(w); err != nil {
				return err
			}
		case <-n.quit.Done():
			return ErrClosed
		}
	}
	return nil
}

func (n *Node) completed(w written) error {
	n.writes -= w.count
	n.respond(w.responses)
	return w.err
}

// respond delivers the messages that had to wait for a storage request.
func (n *Node) respond(responses []*pb.Message) {
	for _, m := range responses {
		if m.GetTo() == n.self.id {
			_ = n.raft.Step(m) // it refuses an acknowledgement from itself once it is not a member
		} else {
			n.send(m)
		}
	}
}

// apply applies committed entries. This needs no disk access, so the loop does it itself.
func (n *Node) apply(m *pb.Message) error {
	log := n.storage.log
	for _, e := range m.Entries {
		var changed []byte
		if lineage, grown := n.members.Lineage.after(e); grown {
			n.members.Lineage = lineage
			changed = n.members.encode()
		}
		if e.GetType() != pb.EntryNormal {
			change := &pb.ConfChange{}
			if e.GetType() != pb.EntryConfChange || proto.Unmarshal(e.Data, change) != nil {
				return fmt.Errorf("entry %d is not a membership change that this program can read", e.GetIndex())
			}
			n.changeMembers(change, e.GetIndex())
			changed = n.members.encode()
		}
		if err := log.Apply(logEntry(e), changed); err != nil {
			return err
		}
	}
	n.respond(m.Responses)
	n.promote(log)
	return nil
}

// promote makes a leader the active instance once it has applied an entry of its own term, and so every earlier commit.
func (n *Node) promote(log *store.ReplicaLog) {
	if n.active.term != 0 || n.leaving || !n.members.Formed || !n.leadsWithAllApplied() || n.quorumIsStopping() {
		return
	}
	applied := log.Applied()
	n.measurePeerRoom()
	st := log.Activate(store.Leader{Term: applied.Term, Space: n.peerSpace.Load, AwaitReports: n.awaitSpaceReports,
		Propose: func(data []byte) { n.proposals <- data }})
	n.active = activation{store: st, log: log, term: applied.Term, index: applied.Index, at: n.clk.Now(), members: n.members}
	n.log.Info().Uint64("term", applied.Term).Msg("this instance is now the active instance")
	n.requestLease()
	n.publish()
	close(n.promoted)
}

func (n *Node) leadsWithAllApplied() bool {
	status := n.raft.BasicStatus()
	return status.RaftState == raft.StateLeader && n.storage.log.Applied().Term == status.GetTerm()
}
