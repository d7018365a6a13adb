package store

import (
	"context"
	"errors"
	"time"

	"github.com/qmgrd/qmgrd/internal/store/space"
)

// Much of a busy store's space holds consumed messages, or is promised generously to the next checkpoint. So the committer reclaims
// it before it refuses a unit of work.

// reliefEvery limits how often refused producers make all commits wait for a checkpoint.
const reliefEvery = time.Second

// relief describes the last attempt to reclaim space. Only the committer uses it.
type relief struct {
	at      time.Time
	written uint64
}

// admit charges a unit of work before its batch is written. The caller settles the cost. logFull, unless it is nil, refuses a producer.
func (s *logStore) admit(t *Tx, logFull error) (cost space.Cost, mayUseReserve bool, err error) {
	if addsNothing(t) {
		return cost, true, nil
	}
	if logFull != nil && s.classOf(t) == space.Producer {
		return cost, false, logFull
	}
	if s.noReserve.Load() || s.noSpare.Load() {
		s.makeReserve(0)
		s.disk.refresh()
	}
	cost = s.costOf(t)
	class, err := s.disk.admit(t, cost)
	if s.mayRelieve(err) && s.relieve(class) {
		class, err = s.disk.admit(t, cost)
	}
	if s.freeRetainedFor(err) {
		class, err = s.disk.admit(t, cost)
	}
	if err != nil {
		return space.Cost{}, false, err
	}
	return cost, space.MayUseReserve(class, cost), nil
}

// mayRelieve reports whether err is a refusal that more space on this disk could avoid.
func (s *logStore) mayRelieve(err error) bool {
	if err == nil {
		return false
	}
	shortage, local := errors.AsType[space.Shortage](err)
	if !local {
		return false
	}
	couldFit := func(l space.Ledger) bool { return shortage.Needed-l.Disk().Checkpoint.Needed <= l.Capacity() }
	// The pinned files that a checkpoint is about to delete count as neither stored nor free, and the estimate may be from that time.
	return couldFit(s.disk.estimate()) || s.ck.isWorking() || couldFit(s.disk.refresh())
}

// relieve runs as the committer, between two batches. It reports whether it may have freed space for a refused unit of work.
func (s *logStore) relieve(class space.Class) bool {
	defer s.ck.ask()
	now := relief{s.clk.Now(), s.written.Load()}
	trimmed, refusing := s.vol.trimSpill(), s.refusing.Swap(true)
	mayWait := class == space.Producer && s.disk.estimate().Releasable() == 0 // otherwise the retained log would be given up instead
	if refusing && (now.written == s.relieved.written || mayWait && now.at.Sub(s.relieved.at).Abs() < reliefEvery) {
		return trimmed
	}
	if s.uncheckpointed() > 0 {
		s.resumeCheckpoints()
	}
	// Ending the current segment frees it too, but only a disk with space for the next one can afford that.
	leave := s.rep == nil && !s.noReserve.Load() && s.disk.estimate().Available(space.Command) > 0
	for range 3 { // an earlier checkpoint may be under way
		if ran, err := s.awaitCheckpoint(leave && !s.w.ended); !ran || err != nil {
			break
		}
	}
	s.relieved = relief{s.clk.Now(), now.written}
	s.disk.refresh()
	return true
}

// relieveFor is relieve for a caller that is not the committer, and whose nonpersistent messages were refused.
func (s *logStore) relieveFor(t *Tx) bool {
	class, relieved := t.class, false
	attempt := s.com.Between(func() { relieved = s.relieve(class) })
	mayWait := !t.place.Held // after Admit the caller may hold a lock
	return mayWait && attempt.Wait(context.Background()) == nil && relieved
}

// stageNonpersistent takes space for the nonpersistent puts of t.
func (s *logStore) stageNonpersistent(t *Tx) ([]stagedPut, error) {
	staged, err := s.vol.stage(t)
	if s.mayRelieve(err) && s.relieveFor(t) {
		staged, err = s.vol.stage(t)
	}
	if !t.place.Held && s.freeRetainedFor(err) { // as in relieveFor, the caller may hold a lock
		return s.vol.stage(t)
	}
	return staged, err
}

// segmentSize returns how large a new segment may be. It refuses one that would take the reserve's space or other promised space.
func (s *logStore) segmentSize(most, least int64) (int64, error) {
	l := s.disk.refresh()
	s.checkpointIfShort(l)
	size, err := l.SegmentSize(most, least)
	if err != nil {
		return size, full(err)
	}
	allocation := space.Cost{Files: size}
	s.disk.charge(allocation)
	s.disk.settle(allocation)
	return size, s.needReserve(size)
}

// checkpointIfShort starts a checkpoint before the log has used up the space for producers.
func (s *logStore) checkpointIfShort(l space.Ledger) {
	if log := s.uncheckpointed(); log > 0 && l.Available(space.Producer) < 2*log+l.Margin() {
		s.ck.ask()
	}
}

// uncheckpointed returns the bytes that this run has written to the log since the last checkpoint.
func (s *logStore) uncheckpointed() int64 {
	base := s.ck.base.Load()
	return int64(max(s.written.Load(), base) - base)
}

// shortOfSpace reports whether unused space is to be returned at once.
func (s *logStore) shortOfSpace() bool { return s.disk.refresh().Tight() || s.refusing.Load() }

// reviewSpace runs about once a second. It also notices what other programs do to the disk.
func (s *logStore) reviewSpace() {
	if s.failure() != nil {
		return
	}
	if s.shortOfSpace() {
		s.vol.trimSpill()
	}
	s.allocateKept()
}
