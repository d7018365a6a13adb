package store

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
)

// Checkpoints: the delta is frozen between two batches; the frozen generation is written to the state file in
// transactions of at most ckptBytes, the place in the log with the last one; then the segments before that place are
// deleted. Applying a part twice is harmless, so a crash at any moment leaves a state that the log completes.

const markEvery = time.Second // at most so long an acknowledged frame has no later one that vouches for it

type checkpointer struct {
	run   turn // one at a time; held over the whole checkpoint
	kick  chan struct{}
	quit  chan struct{}
	ended chan struct{}
	once  sync.Once
	count atomic.Uint64 // generations written; changes under mu

	frozen chan struct{} // signalled when the committer froze on its own account

	// Written by freezeNow on the committer's goroutine, read by the checkpoint after it.
	mu       invariants.Ranked[invariants.Store]
	last     position // of the last checkpoint
	pos      position // of the frozen generation
	bigLimit uint64   // big files below belong to the frozen generation or to nobody
	pending  bool     // a frozen generation waits to be written
	working  bool     // an attempt has its generation, and has not finished returning space

	suspenders map[*suspender]bool // guarded by mu
	resumedAt  atomic.Uint32       // the last segment of the last suspension; those before it do not count towards the log's limit

	firstBig uint64 // a replay needs no big file before it; guarded by run
	forCopy  bool   // the state file may be exported after this checkpoint; guarded by run
	routine  bool   // the background goroutine runs this checkpoint; guarded by run

	waiters atomic.Int32 // goroutines in awaitFrozen or GiveUpRetained

	attempt chan struct{} // closed when the running attempt ends; guarded by mu
	err     error         // of the last attempt
	freed   uint64        // count when the last attempt ended

	writtenAt uint64        // writer.written at the last freeze; set by the committer's goroutine, under mu
	base      atomic.Uint64 // writtenAt of the last checkpoint that is complete
	marked    uint64        // LSN of the last mark; committer's goroutine only
}

// turn is an invariants.Turn made of a channel. It is held while an export waits for the network, and under testing/synctest a wait
// for a mutex would keep that wait's timeout from coming.
type turn chan struct{}

func (t turn) Lock() {
	invariants.Blocking("a turn")
	t <- struct{}{}
}

func (t turn) Unlock() { <-t }

func (c *checkpointer) init() {
	c.run = make(turn, 1)
	c.kick, c.quit, c.ended = make(chan struct{}, 1), make(chan struct{}), make(chan struct{})
	c.frozen, c.attempt = make(chan struct{}, 1), make(chan struct{})
}

func (c *checkpointer) ask() {
	select {
	case c.kick <- struct{}{}:
	default:
	}
}

// endAttemptLocked wakes the callers that wait for a checkpoint.
func (c *checkpointer) endAttemptLocked(err error) {
	c.err, c.working, c.freed = err, false, c.count.Load()
	close(c.attempt)
	c.attempt = make(chan struct{})
}

// isWorking reports whether a checkpoint is being written, or its files are being freed.
func (c *checkpointer) isWorking() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.working
}

// stop ends the background goroutine and waits for it.
func (c *checkpointer) stop() {
	c.once.Do(func() { close(c.quit) })
	<-c.ended
}

func (s *logStore) background() {
	defer close(s.ck.ended)
	reclaimed := s.clk.Now()
	due := s.clk.Now().Add(s.opt.CheckpointEvery)
	written := s.written.Load()
	for ; ; s.reviewSpace() {
		select {
		case <-s.ck.quit:
			return
		case <-s.ck.kick:
		case <-s.clk.After(markEvery):
			if s.rep == nil { // the committer of a replicated store does not own the writer
				s.com.Between(s.writeMark)
			}
			mayRelieve := s.refusing.Load() && s.written.Load() != written // gets on a full disk
			if s.clk.Now().Before(due) && !mayRelieve {
				continue
			}
		}
		if s.ck.suspended() {
			due = s.clk.Now()
			continue
		}
		due, written = s.clk.Now().Add(s.opt.CheckpointEvery), s.written.Load()
		// A lack of room is tried again; any other error has ended the store already.
		if err := s.routineCheckpoint(); err == nil && s.reclaimDue(reclaimed) {
			_ = s.reclaim() // it reports its own errors
			reclaimed = s.clk.Now()
		}
	}
}

// writeMark vouches for the last acknowledged frame, without a sync of its own.
func (s *logStore) writeMark() {
	w := s.w
	if s.refuse() != nil || w.cur == nil || w.ended || w.lsn <= s.ck.marked+1 || w.off+frameSize(0) > w.cur.size {
		return
	}
	if _, _, err := w.frame(kindMark, nil); err == nil {
		s.ck.marked = w.lsn - 1
		if err := w.flush(); err != nil {
			s.fail(fmt.Errorf("write log: %w", err))
		}
	}
}

// freezeNow runs on the committer's goroutine, or when that has ended.
func (s *logStore) freezeNow() { s.freeze(false) }

// freeze with leave set ends the segment that is being written, so that the checkpoint frees it too. The next one may not be there
// yet when the state file says that the log goes on in it: its offset is 0.
func (s *logStore) freeze(leave bool) {
	if s.rep != nil {
		s.rep.freeze(leave)
		return
	}
	c := &s.ck
	c.mu.Lock()
	defer c.mu.Unlock()
	w := s.w
	if s.cause.Load() != nil || c.pending || w.cur == nil || w.lsn == c.last.lsn && !leave {
		return
	}
	invariants.True(w.lsn == w.synced+1 || w.lsn == c.marked+1, "a checkpoint at LSN %d, synced is %d", w.lsn, w.synced)
	invariants.True(w.lsn >= c.last.lsn, "a checkpoint at LSN %d behind one at %d", w.lsn, c.last.lsn)
	s.delta.freeze()
	c.pos = position{lsn: w.lsn, seg: w.cur.no, off: w.off}
	if leave {
		w.ended = true
		s.logTail.Store(0)
		c.pos = position{lsn: w.lsn, seg: w.cur.no + 1}
	}
	c.bigLimit, c.pending = w.nextBig, true
	c.writtenAt = w.written
}

// freezeOrJoin gets a generation frozen. It must not wait for the committer when that waits for this checkpoint.
func (s *logStore) freezeOrJoin() (leftover bool, err error) {
	select {
	case <-s.ck.frozen:
	default:
	}
	s.ck.mu.Lock()
	leftover = s.ck.pending
	s.ck.mu.Unlock()
	if leftover {
		return true, nil
	}
	if s.rep != nil {
		s.freezeNow()
		return false, nil
	}
	u := s.com.Between(s.freezeNow)
	select {
	case <-u.Done():
		return false, u.Err()
	case <-s.ck.frozen: // the committer has frozen on its own account
		return false, nil
	}
}

// checkpoint freezes and writes. leftover tells that it completed an earlier attempt, which holds nothing new.
func (s *logStore) checkpoint() (leftover bool, err error) {
	s.ck.run.Lock()
	defer s.ck.run.Unlock()
	return s.checkpointLocked()
}

// routineCheckpoint is the checkpoint of the background goroutine, which may delete files slowly.
func (s *logStore) routineCheckpoint() error {
	s.ck.run.Lock()
	defer s.ck.run.Unlock()
	s.ck.routine = true
	defer func() { s.ck.routine = false }()
	_, err := s.checkpointLocked()
	return err
}

func (s *logStore) checkpointLocked() (leftover bool, err error) {
	if s.rep != nil {
		s.rep.releaseSegments()
	}
	s.state.repairMetaPages()
	s.state.addSpares()
	s.reviewDamage()
	leftover, err = s.freezeOrJoin()
	if p := s.failure(); p != nil {
		return leftover, *p
	}
	s.ck.mu.Lock()
	s.ck.working = true
	s.ck.mu.Unlock()
	if err == nil {
		err = s.writeFrozen()
	}
	if s.rep != nil {
		s.rep.measureRetained()
	}
	if err == nil || isFull(err) {
		s.releasePinned()
	}
	if err == nil {
		err = s.keepSpare()
	}
	if err != nil && !isFull(err) && !errors.Is(err, ErrClosed) && !errors.Is(err, errInterrupted) {
		err = s.fail(fmt.Errorf("checkpoint: %w", err))
	} else if err != nil && isFull(err) {
		err = full(fmt.Errorf("checkpoint: %w", err))
	}
	s.ck.mu.Lock()
	s.ck.endAttemptLocked(err)
	s.ck.mu.Unlock()
	if err == nil { // the commits that waited for this checkpoint have resumed
		if err = s.unpinSparse(); err == nil && !s.noSpare.Load() {
			err = s.keepSpare()
		}
		if err != nil {
			err = s.fail(fmt.Errorf("checkpoint: %w", err))
		}
	}
	return leftover, err
}

// writeFrozen writes the frozen generation, if there is one.
func (s *logStore) writeFrozen() error {
	c := &s.ck
	c.mu.Lock()
	pending, pos, bigLimit, at := c.pending, c.pos, c.bigLimit, c.writtenAt
	c.mu.Unlock()
	if !pending {
		return nil
	}
	s.delta.mu.RLock()
	old := s.delta.old
	s.delta.mu.RUnlock()
	f := s.newFreezer(old)
	if s.rep != nil {
		f.applied, f.exact = s.rep.beginCheckpoint(), c.forCopy
	}
	s.state.complete.Store(false)
	if err := f.write(pos); err != nil {
		return err
	}
	s.state.complete.Store(s.rep != nil)
	if err := s.state.commitAgain(); err != nil { // if one meta page is damaged later, the other must not need the old files
		return err
	}
	used, _ := s.state.usage()
	s.longest.Store(min(max(s.longest.Load(), old.longest), used+s.state.pins.bytes()))
	s.delta.thaw()
	c.mu.Lock()
	c.pending, c.last = false, pos
	c.count.Add(1)
	c.mu.Unlock()
	c.base.Store(at)
	c.firstBig = bigLimit
	// From here on nothing needs the old files. What cannot be deleted now is deleted at the next start.
	if s.rep != nil {
		pos.seg = s.rep.endCheckpoint(!old.laterRemovals)
	}
	err := s.dropBelow(pos.seg)
	ids, lerr := s.files.numbers(s.files.big, "")
	err = errors.Join(err, lerr)
	for _, id := range ids {
		if id < bigLimit && !s.state.pins.holds(fileID{segBig, id}) {
			err = errors.Join(err, s.files.removeBig(id))
		}
	}
	if err != nil {
		s.notice(Housekeeping, fmt.Sprintf("cannot delete an obsolete file: %v", err))
	}
	s.makeReserve(0)
	s.shrinkReserve(s.shortOfSpace())
	s.state.forget()
	return nil
}
