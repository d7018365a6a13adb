package store

import (
	"cmp"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/store/space"
)

// Writing a batch to the log. Only the committer runs this code.

// commitBatch writes the frames of a batch and makes them durable with one sync. A unit for which there is no room
// leaves nothing; the others go on.
func (s *logStore) commitBatch(batch []*unit) {
	again := s.commitUnits(batch, false)
	if len(again) == 0 {
		return
	}
	s.moreRoom()
	s.disk.refresh()
	s.commitUnits(again, true)
}

// commitUnits is commitBatch. When a unit that is not a producer finds no room it is handed back, with those behind it, unless
// last is set: a checkpoint may help.
func (s *logStore) commitUnits(batch []*unit, last bool) (again []*unit) {
	s.awaitSmallDelta()
	logFull := s.awaitRoom()
	results := make([]error, len(batch))
	var charged space.Cost
	for i, u := range batch {
		var cost space.Cost
		cost, u.mayUseReserve, results[i] = s.admit(u.tx, logFull)
		charged = charged.Plus(cost)
	}
	defer s.disk.settle(charged)
	if p := s.failure(); p != nil {
		s.finishAll(batch, *p)
		return nil
	}
	w := s.w
	before := w.mark()
	ops := make([][]logOp, len(batch))
	for i, u := range batch {
		if results[i] == nil {
			results[i] = u.tx.checkRequirements()
		}
		if results[i] != nil {
			continue
		}
		m := w.mark()
		w.reserve = nil
		if u.mayUseReserve {
			w.reserve = s.useReserve
		}
		var err error
		if ops[i], err = w.unit(u.tx); err == nil {
			u.tx.accepted = true
			continue
		}
		if !isFull(err) {
			s.finishAll(batch, s.fail(fmt.Errorf("write log: %w", err)))
			return nil
		}
		serr := w.secure(m)
		if isFull(serr) {
			s.refuseBatch(batch, before, serr)
			return nil
		}
		if serr == nil {
			serr = w.rollback(m)
		}
		if serr != nil {
			s.finishAll(batch, s.fail(fmt.Errorf("write log: %w", serr)))
			return nil
		}
		if !last && (u.mayUseReserve || s.ck.suspended() || s.classOf(u.tx) != space.Producer) { // in their order: they may be about the same entry
			batch, again = batch[:i], batch[i:]
			break
		}
		results[i], ops[i] = full(err), nil
		s.ck.ask()
	}
	if len(batch) == 0 {
		return again
	}
	began := s.opt.Clock.Now()
	if err := w.sync(); err != nil {
		if !w.torn || !isFull(err) {
			s.finishAll(batch, s.fail(fmt.Errorf("sync log: %w", err)))
			return again
		}
		s.refuseBatch(batch, before, err)
		return again
	}
	s.vouch.say(w.synced)
	s.noteSync(began)
	s.written.Store(w.written)
	s.logTail.Store(w.tail())
	s.apply(batch, results, ops)
	if s.checkpointIsDue() {
		s.ck.ask()
	}
	return again
}

// checkpointIsDue is called by the committer, or under ck.mu.
func (s *logStore) checkpointIsDue() bool {
	unlogged, _ := s.delta.unlogged()
	return s.written.Load()-s.ck.writtenAt+uint64(unlogged) >= uint64(s.opt.CheckpointBytes) || s.delta.currentRecords() >= maxRecords()/2
}

// unloggedSegments is how much longer the log would be without patches. After a suspension of checkpoints, it is not counted until
// the next one is complete.
func (s *logStore) unloggedSegments() int {
	s.ck.mu.Lock()
	catchingUp := s.ck.resumedAt.Load() > s.ck.last.seg
	s.ck.mu.Unlock()
	if catchingUp {
		return 0
	}
	_, all := s.delta.unlogged()
	return int(all / s.opt.SegmentSize)
}

// noteSync records a sync of the log.
func (s *logStore) noteSync(began time.Time) {
	took := int64(s.clk.Now().Sub(began))
	s.syncs.Add(1)
	s.syncLatency.Store((7*cmp.Or(s.syncLatency.Load(), took) + took) / 8)
}

// refuseBatch takes a batch back for which the file system found no room though it was allocated.
func (s *logStore) refuseBatch(batch []*unit, before mark, err error) {
	rerr := s.w.rollback(before)
	if rerr == nil {
		rerr = s.w.sync()
	}
	if rerr != nil {
		s.finishAll(batch, s.fail(fmt.Errorf("write log: %w", rerr)))
		return
	}
	s.refusing.Store(true)
	s.finishAll(batch, full(err))
	s.ck.ask()
}

func (s *logStore) apply(batch []*unit, results []error, ops [][]logOp) {
	for i, u := range batch {
		if results[i] == nil {
			s.delta.apply(ops[i])
			s.cache.apply(u.tx)
		}
		if results[i] != nil {
			s.refusing.Store(true)
		} else if s.refusing.Load() && u.tx.Adds() {
			s.refusing.Store(false)
		}
		s.finish(u, results[i])
	}
}

// awaitRoom holds commits back while the log is at its bound and a checkpoint can make it shorter. It returns why
// there is no room, nil when there is.
func (s *logStore) awaitRoom() error {
	for {
		n, _ := s.files.count()
		n = min(n, int(s.w.last)-int(s.ck.resumedAt.Load())+1) + s.unloggedSegments()
		if n < s.opt.LogSegments || s.cause.Load() != nil || s.closed.Load() {
			return nil
		}
		ran, err := s.awaitCheckpoint(false)
		if !ran || err != nil {
			return err // not run: the bound is smaller than one generation, nothing can be moved
		}
	}
}

// awaitCheckpoint freezes, unless a frozen generation waits, and waits as awaitFrozen does. ran is false when there is
// nothing to wait for, checkpoints are suspended, or the store ends.
func (s *logStore) awaitCheckpoint(leave bool) (ran bool, err error) {
	if s.ck.suspended() {
		return false, nil
	}
	if leave && len(s.w.dirty) > 0 { // a mark: the checkpoint closes its segment, and the next segment continues after it
		if err := s.w.sync(); err != nil {
			return false, s.fail(fmt.Errorf("sync log: %w", err))
		}
	}
	s.freeze(leave)
	return s.awaitFrozen()
}

// awaitFrozen waits until the last frozen generation is written and its files are freed, or an attempt fails. That can take two
// attempts, because the running one may still be freeing the files of an earlier generation.
func (s *logStore) awaitFrozen() (ran bool, err error) {
	c := &s.ck
	c.waiters.Add(1)
	defer c.waiters.Add(-1)
	c.mu.Lock()
	wanted := c.count.Load()
	if c.pending {
		wanted++
	}
	attempt := c.attempt
	waiting := (c.pending || c.working) && len(c.suspenders) == 0
	c.mu.Unlock()
	for waiting {
		select {
		case c.frozen <- struct{}{}:
		default:
		}
		c.ask()
		select {
		case <-attempt:
		case <-c.quit:
			return false, nil
		case <-s.failed:
			return false, nil
		}
		c.mu.Lock()
		ran, err, attempt = true, c.err, c.attempt
		waiting = err == nil && c.freed < wanted && len(c.suspenders) == 0
		c.mu.Unlock()
	}
	return ran, err
}

// attemptAt is how things stood when a checkpoint was tried.
type attemptAt struct {
	lsn, free, checkpoints uint64
}

// Limits of the checkpoints that moreRoom waits for.
const maxRoomAttempts, maxRoomFailures = 8, 3

// moreRoom has checkpoints make room for units that only take messages away, until there is a reserve.
func (s *logStore) moreRoom() {
	now := attemptAt{lsn: s.w.lsn, checkpoints: s.ck.count.Load()}
	now.free = uint64(s.disk.refresh().Disk().Free)
	if now == s.tried {
		return // it would fail again
	}
	leave, failures := false, 0
	for range maxRoomAttempts {
		s.resumeCheckpoints()
		_, err := s.awaitCheckpoint(leave)
		switch {
		case s.reserveHas() >= leastGive, s.cause.Load() != nil, s.closed.Load():
			return
		case s.ck.suspended(): // a backup has begun meanwhile
		case err != nil:
			failures++
		case leave:
			return // no segment was long enough
		default:
			leave = true // the next one needs little: it can be risked that the rest of the segment is not used
		}
		if failures == maxRoomFailures {
			s.tried = now
			return
		}
	}
}
