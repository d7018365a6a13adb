package replica

import (
	"context"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

// Instances that are stopped together. The active one needs a quorum to save its NPMCLASS(HIGH) messages, and a successor must not
// restore them if it is about to lose its quorum. So each report lists the instances that its sender knows to be stopping. A replica
// decides to leave only when its peers list it: of two instances that decide at the same time, at least one then knows of the other.

const (
	// ackWait bounds the wait for the peers to list a stopping replica.
	ackWait = 2 * time.Second
	// lastReplicaWait is how long the replica that upholds the quorum waits for the active instance to be stopped too.
	lastReplicaWait = 10 * time.Second
	stopPoll        = 20 * time.Millisecond
)

// AnnounceStop tells the peers that this instance is stopping. It does not become active afterwards.
func (n *Node) AnnounceStop(ctx context.Context) {
	n.call(ctx, func() error { n.announceStop(); return nil })
}

func (n *Node) announceStop() {
	if !n.stopping {
		n.stopping = true
		n.publish()
		close(n.net.stopAnnounced)
	}
}

// AwaitDispensable returns when a stopping replica can leave without making the active instance lose messages, or when that instance
// has not begun to stop within lastReplicaWait. It returns at once on an instance that has been active.
func (n *Node) AwaitDispensable(ctx context.Context) {
	began, needed := n.now(), false
	for {
		var acknowledged, activeStops bool
		var active string
		limit := ackWait // for a loop that waits for the disk
		if needed {
			limit = stallLimit
		}
		asking, cancel := context.WithTimeout(ctx, limit)
		running := n.call(asking, func() error {
			n.announceStop()
			acknowledged = n.active.term != 0 || n.peersKnowOfStop()
			active, activeStops = n.dependentActive()
			return nil
		})
		cancel()
		waited := time.Duration(n.now() - began)
		if !running || active == "" && (acknowledged || waited >= ackWait) || !activeStops && waited >= lastReplicaWait {
			return
		}
		if active != "" && !needed {
			needed = true
			n.log.Info().Msgf("the active instance %s needs this replica to save its NPMCLASS(HIGH) messages: waiting up to %v for it to "+
				"begin its stop, and then until it has ended; endmqm -p ends the wait", active, lastReplicaWait)
		}
		if !clock.Sleep(ctx, n.clk, stopPoll) {
			return
		}
	}
}

// knownStops lists the instances that are stopping, for the report.
func (n *Node) knownStops() (names []string) {
	if n.stopping {
		names = append(names, n.cfg.Name)
	}
	return append(names, n.stoppingPeers()...)
}

func (n *Node) stoppingPeers() (names []string) {
	for _, name := range n.net.names {
		if r, heard := n.net.reportOf(name); heard && r.isStopping(name) {
			names = append(names, name)
		}
	}
	return names
}

func (r report) isStopping(name string) bool { return slices.Contains(r.Stopping, name) }

func (n *Node) peersKnowOfStop() bool {
	return !slices.ContainsFunc(n.net.names, func(name string) bool {
		r, heard := n.net.reportOf(name)
		return heard && r.ListsStops && !r.isStopping(n.cfg.Name)
	})
}

// stays reports whether a peer can be counted on for a quorum.
func (n *Node) stays(name string) bool {
	r, heard := n.net.reportOf(name)
	return heard && !r.isStopping(name) && n.members.named(name) == member{name, r.ID, true}
}

// dependentActive returns the active peer if it has no quorum without this instance, and whether it is stopping.
func (n *Node) dependentActive() (name string, stopping bool) {
	if n.active.term != 0 || !n.members.named(n.cfg.Name).Voter {
		return "", false
	}
	for _, active := range n.net.names {
		r, heard := n.net.reportOf(active)
		upholdsQuorum := func(third string) bool {
			own, _ := n.net.reportOf(third)
			return third != active && n.stays(third) && r.Replicas[third].Connected && !own.Full && own.Room > 0
		}
		connected := heard || n.net.isLate(active) // a busy active instance still needs this replica
		if connected && r.Active && !n.isForeign(r) && !slices.ContainsFunc(n.net.names, upholdsQuorum) {
			return active, r.isStopping(active)
		}
	}
	return "", false
}

// quorumIsStopping reports whether a leader owes its quorum to instances that are stopping, or have stopped since.
func (n *Node) quorumIsStopping() bool {
	announced := func(name string) bool {
		r, _ := n.net.reportOf(name)
		return r.isStopping(name)
	}
	return n.stopping || slices.ContainsFunc(n.net.names, announced) && !slices.ContainsFunc(n.net.names, n.stays)
}
