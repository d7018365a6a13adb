package store

import "time"

// A backlog of a few long messages can fill a whole checkpoint, and be gone a moment after it was copied to the state file. So a
// background checkpoint of long messages waits while their queues are being consumed.

const (
	lingerTick  = 50 * time.Millisecond
	lingerIdle  = 4  // ticks without a get
	lingerTicks = 40 // at most
	lingerBody  = 64 << 10
)

// linger freezes a generation and waits for its messages to be removed. It holds no lock meanwhile, so a checkpoint that is
// requested does not wait.
func (s *logStore) linger() {
	if !s.mayLinger() || !s.delta.mostlyLong(s.opt.SegmentSize/8) {
		return
	}
	s.ck.run.Lock()
	leftover, err := s.freezeOrJoin()
	s.ck.run.Unlock()
	if leftover || err != nil {
		return
	}
	seen, idle := 0, 0
	for range lingerTicks {
		left, removals := s.delta.frozenLeft()
		if idle++; removals > seen {
			seen, idle = removals, 0
		}
		if left < s.opt.SegmentSize/16 || idle > lingerIdle || !s.mayLinger() {
			return
		}
		select {
		case <-s.clk.After(lingerTick):
		case <-s.ck.frozen: // commits wait for this checkpoint
			return
		case <-s.ck.quit:
			return
		}
	}
}

// mayLinger reports whether the log and the disk have ample room.
func (s *logStore) mayLinger() bool {
	if s.rep != nil || s.opt.NoYield || s.hurry() || s.refusing.Load() {
		return false
	}
	free, err := s.opt.FS.Free(s.opt.Dir)
	return err == nil && free > 3*uint64(s.opt.LogSegments)*uint64(s.opt.SegmentSize)
}

// mostlyLong reports whether the current generation has at least so many bytes of messages, and these are long on average.
func (d *delta) mostlyLong(least int64) bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.cur.bytes >= max(least, d.cur.alive*lingerBody)
}

// frozenLeft returns the bytes of the frozen messages that are still queued, and how many messages have been removed from
// their queues since the freeze.
func (d *delta) frozenLeft() (bytes int64, removals int) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if d.old == nil {
		return 0, 0
	}
	for q, frozen := range d.old.queues {
		var since genQueue
		if gq := d.cur.queues[q]; gq != nil {
			since = *gq
		}
		if since.dropped || len(frozen.msgs) == 0 {
			continue
		}
		removals += len(since.removed)
		for s, e := range frozen.msgs {
			if _, gone := since.removed[s]; !gone {
				bytes += int64(e.body.n)
			}
		}
	}
	return bytes, removals
}
