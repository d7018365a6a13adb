package store

import (
	"cmp"
	"os"
	"time"
)

// A sync of the log waits for what the disk is already writing. So while applications commit, background work writes in small steps
// and leaves the disk idle between them. It stops yielding when the log grows, which keeps the log, the delta and a replay bounded.

const (
	pacedStepShare = 8  // a step is this fraction of ckptBytes
	minStepRecords = 20 // unless that is fewer records: bbolt rewrites up to four earlier ones with each step
	pacedSegments  = 3  // of log awaiting a checkpoint; beyond this, background work runs at full speed
	shrinkStep     = 2 << 20
	pauseFactor    = 3 // times the duration of the step
	maxPause       = 50 * time.Millisecond
	idleAfter      = time.Second // without a commit
)

// pacer paces one piece of background work. A nil pacer never yields.
type pacer struct {
	s     *logStore
	began time.Time // of the current step
}

func (s *logStore) newPacer() *pacer {
	if s.opt.NoYield {
		return nil
	}
	return &pacer{s: s, began: s.clk.Now()}
}

func (p *pacer) yields() bool {
	if p == nil {
		return false
	}
	s := p.s
	base := s.ck.base.Load() // first: it never runs ahead of written
	return s.clk.Now().Sub(time.Unix(0, s.lastSync.Load())).Abs() < idleAfter &&
		s.written.Load()-base < pacedSegments*uint64(s.opt.SegmentSize) && !s.refusing.Load() && !s.hurry() &&
		(s.rep == nil || !s.rep.interrupted()) // a failover waits for this work
}

// stepBytes is how much the next step may write.
func (p *pacer) stepBytes() int {
	if p.yields() {
		return max(ckptBytes/pacedStepShare, 1)
	}
	return ckptBytes
}

// pause ends a step, and leaves the disk to commits for a while.
func (p *pacer) pause() {
	if p == nil {
		return
	}
	if took := p.s.clk.Now().Sub(p.began); took > 0 && p.yields() {
		select {
		case <-p.s.clk.After(min(pauseFactor*took, maxPause)):
		case <-p.s.ck.quit:
		}
	}
	p.began = p.s.clk.Now()
}

// shrink shortens a file that is about to be deleted. Freeing all its blocks at once can occupy a disk for tens of milliseconds.
func (p *pacer) shrink(name string) {
	if !p.yields() {
		return
	}
	f, err := p.s.opt.FS.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return
	}
	defer f.Close()
	p.began = p.s.clk.Now()
	for size, err := f.Size(); err == nil && size > shrinkStep && p.yields(); p.pause() {
		size -= shrinkStep
		err = f.Truncate(size)
	}
}

// noteSync records a sync of the log.
func (s *logStore) noteSync(began time.Time) {
	now := s.clk.Now()
	took := int64(now.Sub(began))
	s.syncs.Add(1)
	s.lastSync.Store(now.UnixNano())
	s.syncLatency.Store((7*cmp.Or(s.syncLatency.Load(), took) + took) / 8)
}
