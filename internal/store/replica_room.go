package store

import (
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

// Disk space of a replicated store. An entry that has been proposed cannot be refused, and one that a majority cannot append blocks
// the gets after it. So the active instance admits work only if its own ledger and that of one replica do.

// SpaceReport describes the disk of an instance after it has applied an entry.
type SpaceReport struct {
	space.Measurement
	Index   uint64 `json:"index"`
	Unsaved bool   `json:"-"` // as in Store
}

// ReplicaSpace describes the disks of the replicas.
type ReplicaSpace struct {
	Reports []SpaceReport
	Unheard bool // no replica is heard, so the quorum decides, and not the space
}

// FollowSpace makes a replica keep the space that the active instance has promised to its stop. leader may be nil.
func (r *ReplicaLog) FollowSpace(leader *SpaceReport) {
	if leader != nil {
		r.writtenAtReport.Store(r.s.written.Load())
	}
	r.leaderSpace.Store(leader)
}

// withStopPromise completes a measurement with what this instance knows of the next stop. Without a leader's report, an election may
// be about to bring saved messages back. If the log goes on growing, no report is to come, as in a recovery group.
func (r *ReplicaLog) withStopPromise(m space.Measurement) space.Measurement {
	switch leader := r.leaderSpace.Load(); {
	case r.active.Load() != nil:
		m.StopUnknown = m.StopUnknown || !r.restored.Load()
	case leader != nil:
		m = m.Following(leader.Measurement)
	default:
		reported := r.writtenAtReport.Load()
		m.StopUnknown = r.s.written.Load()-reported < uint64(firstAllocation)
	}
	return m
}

// Space measures the disk, and starts what may free space on it. room is how many more bytes of messages the instance can accept at
// least: a byte is written to the log once, and may take twice its size in the state file.
func (r *ReplicaLog) Space() (report SpaceReport, room uint64) {
	s, index := r.s, r.Applied().Index
	if s.failure() != nil {
		return report, 0
	}
	if s.noReserve.Load() {
		s.makeReserve(0)
	}
	l := s.disk.refresh()
	s.checkpointIfShort(l)
	if l.Available(space.Producer)/3 == 0 && !s.refusing.Swap(true) {
		s.ck.ask()
	}
	l = l.WithoutRetained() // an append takes that space if it needs it
	room = uint64(l.Available(space.Producer) / 3)
	return SpaceReport{Measurement: l.Disk(), Index: index, Unsaved: s.Unsaved()}, room
}

// A commit waits this long for a newer report, if only the entries since the last one keep it from being admitted. A stop waits
// longer, also for the replicas' checkpoints.
const (
	reportPoll  = 10 * time.Millisecond
	reportPolls = 50
	stopPolls   = 1000
	noWaitAfter = 5 * time.Second // a wait in vain, because it holds up the gets too
)

// askReplicas returns ErrFull unless a replica has space for the cost.
func (r *ReplicaLog) askReplicas(class space.Class, cost space.Cost) error {
	a := r.active.Load()
	if a == nil || cost.Log == 0 && cost.Stop == 0 {
		return nil
	}
	cost.Files = 0 // the spill file is local
	for polls := 0; ; polls++ {
		own, replicas := r.s.disk.estimate(), a.leader.Space()
		if replicas.Unheard {
			return nil
		}
		reported, now := r.replicaHasSpace(replicas.Reports, own, class, cost)
		if now || reported && cost.Log == 0 { // a nonpersistent put must not wait
			return nil
		}
		ticks := clock.Ticks(r.s.clk.Now())
		if polls == reportPolls {
			r.waitedInVain.Store(ticks)
		}
		last := r.waitedInVain.Load()
		mayWait := reported && (last == 0 || time.Duration(ticks-last) > noWaitAfter) || class == space.Stop && cost.Log > 0 && polls < stopPolls
		if !mayWait || r.Err() != nil {
			return fmt.Errorf("%w: the active instance and one replica must have space, and no replica has", ErrFull)
		}
		<-r.s.clk.After(reportPoll)
	}
}

// replicaHasSpace tells whether a replica had space at its last report, and whether it has after the entries since then.
func (r *ReplicaLog) replicaHasSpace(reports []SpaceReport, own space.Ledger, class space.Class, cost space.Cost) (reported, now bool) {
	for _, report := range reports {
		l := own.Replica(report.Measurement)
		if l.Check(class, cost) != nil {
			continue
		}
		later := int64(r.BytesAfter(report.Index))
		l.Charge(space.Cost{Log: later, Checkpoint: inStateFile(0, later)})
		if l.Check(class, cost) == nil {
			return true, true
		}
		reported = true
	}
	return reported, false
}
