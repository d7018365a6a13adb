package store

import (
	"errors"

	"github.com/qmgrd/qmgrd/internal/store/space"
)

// Log that a replica or a recovery group still needs stays until the ledger would refuse other work. Giving it up costs a full copy,
// which may not fit beside the old one. So a checkpoint is tried first, and the log stays if its space would not help.

// measureRetained notes what giving up the segments before the checkpoint would free. The caller excludes checkpoints.
func (r *ReplicaLog) measureRetained() {
	s := r.s
	s.ck.mu.Lock()
	start := s.ck.last.seg
	s.ck.mu.Unlock()
	var size int64
	for _, seg := range s.files.below(start) {
		id := fileID{seg: seg.no}
		unused := s.occupied(id)
		if f := s.state.pins.file(id); f != nil {
			unused -= f.stored + int64(f.bodies.count)*filePage // only whole pages are freed
		}
		size += max(unused, 0)
	}
	r.retainedBytes.Store(size)
}

// mustGiveUpRetained reports whether a checkpoint deletes the segments that others still need.
func (r *ReplicaLog) mustGiveUpRetained(l space.Ledger) bool {
	return r.spaceWaiters.Load() > 0 || l.Starved()
}

// GiveUpRetained deletes the log before the checkpoint. It waits for a checkpoint, and cancels backups and exports to get one.
func (r *ReplicaLog) GiveUpRetained() {
	s := r.s
	r.spaceWaiters.Add(1)
	defer r.spaceWaiters.Add(-1)
	s.ck.waiters.Add(1)
	defer s.ck.waiters.Add(-1)
	for tries := 0; tries < 3 && r.retainedBytes.Load() > 0; tries++ { // a checkpoint or an export may be under way
		s.resumeCheckpoints()
		s.ck.mu.Lock()
		attempt, suspended := s.ck.attempt, len(s.ck.suspenders) > 0
		s.ck.mu.Unlock()
		if suspended {
			continue
		}
		s.ck.ask()
		select {
		case <-attempt:
		case <-s.ck.quit:
			return
		case <-s.failed:
			return
		}
	}
}

// freeRetainedFor gives up the retained log if that ends the shortage in err. It reports whether to try the work again.
func (s *logStore) freeRetainedFor(err error) bool {
	if err == nil || s.rep == nil {
		return false
	}
	shortage, local := errors.AsType[space.Shortage](err)
	if !local || !s.disk.refresh().RetainedCovers(shortage) {
		return false
	}
	s.rep.GiveUpRetained()
	return true
}
