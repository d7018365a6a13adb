package replica

import (
	"cmp"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/qmgrd/qmgrd/internal/base/obs"
)

// A directory that is a copy may be an old one, which has forgotten votes and acknowledgements. Each of those is known to one of the
// other instances. So it takes no part in Raft until it has heard both, and then only as if it had the highest term and the longest
// log of the three. It is an ordinary member again once it does have them.

// logEnd is the last entry of a log.
type logEnd struct{ term, index uint64 }

func (a logEnd) before(b logEnd) bool {
	return cmp.Or(cmp.Compare(a.term, b.term), cmp.Compare(a.index, b.index)) < 0
}

// forgotten is the most that a copied directory may have forgotten.
type forgotten struct {
	known bool // both peers have been heard
	term  uint64
	end   logEnd
}

// memory is the highest commit index that a member has reported to a peer.
type memory struct {
	ID        uint64 `json:"id"`
	Committed uint64 `json:"committed"`
}

func (n *Node) logEnd() logEnd {
	if n.replacing != nil {
		_, last, term := n.replacing.tail.Bounds()
		return logEnd{term, last}
	}
	_, last := n.storage.bounds()
	term, _ := raftStorage{n}.Term(last) // the last entry is always known
	return logEnd{term, last}
}

// noticeRollback treats the directory as a copy if a peer remembers more of it than it has, as after the restore of a disk snapshot.
func (n *Node) noticeRollback() {
	if n.self.copied || n.forgotten.known || n.self.phase != phaseMember {
		return
	}
	last := n.logEnd().index
	for _, name := range n.net.names {
		r, _ := n.net.reportOf(name)
		if m := r.Remembers[n.cfg.Name]; m.ID == n.self.id && m.Committed > last {
			n.self.copied = true
			n.warnCopied()
			n.saveIdentity()
			return
		}
	}
}

func (n *Node) warnCopied() {
	n.log.Warn().Str(obs.FieldAMQ, "AMQ3207W").
		Msg("this instance's directory was copied or restored, and may be out of date; it does not vote until it has heard both other instances")
}

// checkCopy runs at each tick.
func (n *Node) checkCopy() {
	if n.noticeRollback(); !n.self.copied {
		return
	}
	if !n.forgotten.known {
		n.forgotten = n.askPeers()
	}
	// With an entry of the highest term, it cannot vote in that term again.
	if f, end := n.forgotten, n.logEnd(); f.known && end.term >= f.term && !end.before(f.end) {
		n.self.copied = false
		n.saveIdentity()
		n.log.Info().Msg("the copied directory is up to date")
	}
}

func (n *Node) askPeers() forgotten {
	f := forgotten{known: true}
	for _, name := range n.net.names {
		r, heard := n.net.reportOf(name)
		if !heard || n.isForeign(r) || r.Phase != phaseMember && n.members.Formed {
			return forgotten{}
		}
		f.term = max(f.term, r.Term)
		if end := (logEnd{r.LastTerm, r.Last}); f.end.before(end) {
			f.end = end
		}
	}
	return f
}

// copyPermits reports whether a message may be sent or received, whatever the directory has forgotten.
func (n *Node) copyPermits(m *pb.Message) bool {
	isVote := m.GetType() == pb.MsgVote || m.GetType() == pb.MsgPreVote
	if isVote {
		n.noticeRollback() // the report may have come since the last tick
	}
	switch f := n.forgotten; {
	case !n.self.copied:
		return true
	case !f.known:
		return false
	case isVote:
		return !logEnd{m.GetLogTerm(), m.GetIndex()}.before(f.end) && (m.GetType() == pb.MsgPreVote || m.GetTerm() > f.term)
	default:
		return m.GetFrom() == n.self.id || m.GetTerm() >= f.term || m.GetType() == pb.MsgPreVoteResp
	}
}
