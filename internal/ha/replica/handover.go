package replica

import (
	"context"
	"errors"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// handOverTimeouts is how many heartbeat timeouts HandOver waits for a successor.
const handOverTimeouts = 3

// HandOver transfers leadership to the ready replica with the longest log, or to any if none is ready, and waits until that one leads.
// Call it after closing the store. It does nothing on an instance that is not the leader.
// The instance does not become active afterwards.
func (n *Node) HandOver(ctx context.Context) error {
	if n.cfg.single() {
		return nil
	}
	deadline := n.now() + n.tenthsOfTimeout(10*handOverTimeouts)
	for first := true; ; first = false {
		var finished bool
		var err error
		if !n.call(ctx, func() error { finished, err = n.transfer(first); return nil }) {
			if errors.Is(n.Err(), ErrSteppedDown) {
				return nil
			}
			return errors.Join(n.Err(), ctx.Err())
		}
		if finished {
			return err
		}
		if n.now() > deadline {
			return ErrNoSuccessor
		}
		clock.Sleep(ctx, n.clk, n.cfg.tick()/10)
	}
}

// transfer is one step of HandOver. The instance stays until the election is over, because its vote may be needed.
func (n *Node) transfer(first bool) (finished bool, err error) {
	n.leaving = true
	n.announceStop()
	n.lease.end()
	status := n.raft.BasicStatus()
	if status.RaftState != raft.StateLeader {
		return first || status.Lead != raft.None, nil
	}
	if status.LeadTransferee != raft.None {
		return false, nil
	}
	if len(n.stoppingPeers()) > 0 { // a successor would have no quorum
		return true, nil
	}
	var successor, longest uint64
	var foundReady bool
	n.raft.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		r, heard := n.net.reportOf(n.net.nameOf(id))
		ready := r.notReady() == "" && !r.Full && n.caughtUp(p, r)
		if heard && !p.IsLearner && (successor == 0 || ready && !foundReady || ready == foundReady && p.Match > longest) {
			successor, longest, foundReady = id, p.Match, ready
		}
	})
	if successor == 0 {
		return true, ErrNoSuccessor
	}
	n.raft.TransferLeader(successor)
	return false, nil
}
