package store

import (
	"errors"
	"fmt"
	"math"

	"github.com/qmgrd/qmgrd/internal/store/space"
)

// Checkpoints of a replicated store. Each instance makes its own, at the last boundary between two batches.

// retainedSegments are kept before the checkpoint, so that another instance can catch up without a snapshot.
const retainedSegments = 4

// errInterrupted ends a checkpoint or an export that Live or Close is waiting for. The checkpoint is repeated later.
var errInterrupted = errors.New("store: interrupted")

// freeze starts a checkpoint. Only the goroutine that appends may set leave, which ends the current segment.
func (r *ReplicaLog) freeze(leave bool) {
	s, c := r.s, &r.s.ck
	c.mu.Lock()
	defer c.mu.Unlock()
	// A checkpoint that a crash interrupted may have put any part of the recovered log in the state file. A checkpoint in the
	// middle of that log would end the generation that knows this.
	// While a batch is staged, the delta is ahead of the boundary.
	if s.cause.Load() != nil || c.pending || r.applied.Index < r.gate || r.staging {
		return
	}
	next, unapplied := r.index.slot(r.boundary.Index + 1)
	if leave = leave && !unapplied; leave {
		s.w.ended = true
		s.logTail.Store(0)
		r.end = s.w.position()
	}
	if r.complete && r.boundary.Index == r.frozen.Index && !leave {
		return
	}
	if c.pos = r.end; unapplied {
		c.pos = next.position()
	}
	s.delta.freeze()
	r.frozen, c.pending = r.boundary, true
	c.writtenAt = s.written.Load()
}

// awaitShortLog is awaitRoom without the retained segments.
func (r *ReplicaLog) awaitShortLog(limit int) error {
	for s := r.s; ; {
		s.ck.mu.Lock()
		segments := int(r.end.seg) - int(max(s.ck.last.seg, s.ck.resumedAt.Load())) + 1
		s.ck.mu.Unlock()
		if segments+s.unloggedSegments() < limit || s.refuse() != nil {
			return nil
		}
		if ran, err := s.awaitCheckpoint(false); !ran || err != nil && !errors.Is(err, errInterrupted) {
			return err
		}
	}
}

// beginCheckpoint returns what the frozen generation stands for.
func (r *ReplicaLog) beginCheckpoint() *Applied {
	r.s.ck.mu.Lock()
	defer r.s.ck.mu.Unlock()
	r.complete = false
	return new(r.frozen)
}

// endCheckpoint returns the first segment to keep.
func (r *ReplicaLog) endCheckpoint(exact bool) uint32 {
	r.s.ck.mu.Lock()
	r.complete, r.exact = true, exact
	r.s.ck.mu.Unlock()
	return r.trim()
}

// Retain asks to keep the entries after index beyond the usual segments, for as long as the disk has space. 0 withdraws the request.
func (r *ReplicaLog) Retain(index uint64) { r.needed.Store(index) }

// trim forgets the entries that are not retained, and returns the first segment to keep.
func (r *ReplicaLog) trim() uint32 {
	s := r.s
	l := s.disk.refresh()
	ample, giveUp := l.Available(space.Producer) >= 2*retainedSegments*s.opt.SegmentSize && !s.refusing.Load(), r.mustGiveUpRetained(l)
	s.ck.mu.Lock()
	defer s.ck.mu.Unlock()
	start := s.ck.last.seg
	first := start
	if ample { // nobody has asked for these
		first = max(start, retainedSegments) - retainedSegments
	}
	if needed := r.needed.Load(); needed > 0 {
		if slot, ok := r.index.slot(max(needed, r.index.prev) + 1); ok {
			first = min(first, slot.seg)
		}
	}
	first = r.keepForRemote(first)
	if giveUp {
		first = start
	}
	r.keptFrom = max(r.keptFrom, first)
	r.index.dropBefore(first)
	s.files.dropExtents(start)
	return first
}

// releaseSegments deletes the segments that are not retained any more. The caller holds ck.run.
func (r *ReplicaLog) releaseSegments() {
	if r.s.failure() != nil {
		return
	}
	if err := r.s.dropBelow(r.trim()); err != nil {
		r.s.notice(Housekeeping, fmt.Sprintf("cannot delete an obsolete file: %v", err))
	}
	r.measureRetained()
}

// interruptCheckpoints makes checkpoints, compactions and exports give up until the returned function is called.
func (r *ReplicaLog) interruptCheckpoints() (resume func()) {
	r.addWaiter(1)
	return func() { r.addWaiter(-1) }
}

func (r *ReplicaLog) addWaiter(n int) {
	c := &r.s.ck
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.waiters == 0 {
		close(r.interrupt)
	}
	if r.waiters += n; r.waiters == 0 {
		r.interrupt = make(chan struct{})
		if c.pending {
			c.ask()
		}
	}
}

func (r *ReplicaLog) interruption() <-chan struct{} {
	r.s.ck.mu.Lock()
	defer r.s.ck.mu.Unlock()
	return r.interrupt
}

func (r *ReplicaLog) interrupted() bool { return isClosed(r.interruption()) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// listFiles adds the log from the checkpoint to the last synced frame to a backup.
func (r *ReplicaLog) listFiles(snapshot *Snapshot) error {
	s := r.s
	s.ck.mu.Lock()
	start, end := s.ck.last, r.end
	s.ck.mu.Unlock()
	err := s.refuse()
	for no := max(start.seg, 1); no < end.seg; no++ {
		err = errors.Join(err, snapshot.add(s.files.segName(no), math.MaxInt64))
	}
	if end.off > 0 {
		err = errors.Join(err, snapshot.add(s.files.segName(end.seg), end.off))
	}
	return errors.Join(err, snapshot.addWholeFiles(s.files))
}

func (r *ReplicaLog) noteDamage(err error) {
	select {
	case r.damaged <- err:
	default:
	}
}
