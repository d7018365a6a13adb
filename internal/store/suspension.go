package store

import (
	"context"
	"errors"
	"math"
)

// Backups and exports read files that only checkpoints change, so they suspend checkpoints. They share one suspension, which holds
// ck.run. The log grows meanwhile. If the disk gets too full for that, they are cancelled before any commit is refused.

// ErrCopyCancelled ends a backup, or an export to another instance.
var ErrCopyCancelled = errors.New("the copy was cancelled because the log could not grow any further on this disk; " +
	"free some space, or use a faster destination")

// suspender is one backup or export.
type suspender struct {
	valid  context.Context // ends before checkpoints resume
	cancel context.CancelCauseFunc
}

// suspendCheckpoints joins the current suspension, or makes a checkpoint and begins one. The caller must cancel the result.
func (s *logStore) suspendCheckpoints(ctx context.Context) (*suspender, error) {
	h := &suspender{}
	h.valid, h.cancel = context.WithCancelCause(ctx)
	if err := s.addSuspender(h); err != nil {
		h.cancel(err)
		return nil, err
	}
	var interrupted <-chan struct{}
	if s.rep != nil {
		interrupted = s.rep.interruption()
	}
	go func() { // a slow reader must not delay a stop or a failover
		cause := ErrClosed
		select {
		case <-h.valid.Done():
		case <-s.ck.quit:
		case <-interrupted:
			cause = errInterrupted
		}
		s.ck.mu.Lock()
		defer s.ck.mu.Unlock()
		s.removeSuspenderLocked(h, cause)
	}()
	return h, nil
}

func (s *logStore) addSuspender(h *suspender) error {
	for c := &s.ck; ; {
		if err := errors.Join(s.refuse(), h.valid.Err()); err != nil {
			return err
		}
		c.mu.Lock()
		for other := range c.suspenders {
			if other.valid.Err() != nil {
				s.removeSuspenderLocked(other, nil)
			}
		}
		changed, suspended := c.attempt, len(c.suspenders) > 0
		if suspended {
			c.suspenders[h] = true
		}
		c.mu.Unlock()
		if suspended {
			return nil
		}
		select {
		case c.run <- struct{}{}:
			return s.beginSuspension(h)
		case <-changed:
		case <-h.valid.Done():
		}
	}
}

// beginSuspension takes over ck.run from its caller. The checkpoint keeps the messages consumed so far out of the copy.
func (s *logStore) beginSuspension(h *suspender) error {
	err := s.refuse()
	s.ck.forCopy = true
	for leftover, tries := !s.opt.ReadOnly, 0; leftover && err == nil && tries < 2; tries++ {
		leftover, err = s.checkpointLocked()
	}
	s.ck.forCopy = false
	if err != nil && !isFull(err) {
		s.ck.run.Unlock()
		return err
	}
	s.ck.mu.Lock()
	defer s.ck.mu.Unlock()
	s.ck.suspenders = map[*suspender]bool{h: true}
	s.ck.endAttemptLocked(nil) // commits stop waiting for a checkpoint
	return nil
}

func (s *logStore) removeSuspenderLocked(h *suspender, cause error) {
	c := &s.ck
	h.cancel(cause)
	if !c.suspenders[h] {
		return
	}
	delete(c.suspenders, h)
	if len(c.suspenders) > 0 {
		return
	}
	for _, seg := range s.files.below(math.MaxUint32) {
		c.resumedAt.Store(max(c.resumedAt.Load(), seg.no))
	}
	c.run.Unlock()
	if c.pending { // its request may have come during the suspension
		c.ask()
	}
}

// resumeCheckpoints cancels all backups and exports.
func (s *logStore) resumeCheckpoints() {
	s.ck.mu.Lock()
	cancelled := false
	for h := range s.ck.suspenders {
		cancelled = cancelled || h.valid.Err() == nil
		s.removeSuspenderLocked(h, ErrCopyCancelled)
	}
	s.ck.mu.Unlock()
	if cancelled {
		s.notice(Housekeeping, "a backup or the rebuild of an instance was in progress: "+ErrCopyCancelled.Error())
	}
}

func (c *checkpointer) suspended() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.suspenders) > 0
}
