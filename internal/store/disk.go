package store

import (
	"fmt"
	"syscall"

	bolt "go.etcd.io/bbolt"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

// disk connects the ledger of package space to the store's files. Every writer asks it for space.
type disk struct {
	measure func() space.Measurement
	classOf func(*Tx) space.Class
	notice  func(NoticeKind, string)
	// askReplicas refuses work for which no other instance has space. It is nil unless the store is replicated.
	askReplicas func(space.Class, space.Cost) error

	mu     invariants.Ranked[invariants.Leaf]
	ledger space.Ledger
	warned bool
}

// estimate returns a copy of the ledger.
func (d *disk) estimate() space.Ledger {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ledger
}

// refresh measures the disk, and returns a copy of the ledger.
func (d *disk) refresh() space.Ledger {
	settled := d.estimate().Settled()
	m := d.measure()
	d.mu.Lock()
	d.ledger.Measure(m, settled)
	l := d.ledger
	warn := l.Low() && !d.warned
	d.warned = (d.warned || warn) && l.WithoutRetained().Available(space.Producer) < 2*l.WarningLevel()
	d.mu.Unlock()
	if warn {
		d.notice(Housekeeping, fmt.Sprintf("disk space is low: puts will be refused after about %d MB more. "+
			"Consume messages or free other space",
			l.ForPuts()/1e6))
	}
	return l
}

// admit charges a cost of t, which the caller must settle, and returns the first class that has space for it. t may be nil.
func (d *disk) admit(t *Tx, cost space.Cost) (space.Class, error) {
	if !d.estimate().Stale() && d.admitAs(t, space.Producer, cost) == nil {
		return space.Producer, nil
	}
	d.refresh()
	err := d.admitAs(t, space.Producer, cost)
	if err == nil || t == nil {
		return space.Producer, err
	}
	if t.class == space.Producer {
		t.class = d.classOf(t)
	}
	if t.class != space.Producer {
		err = d.admitAs(t, t.class, cost)
	}
	return t.class, err
}

func (d *disk) admitAs(t *Tx, class space.Class, cost space.Cost) error {
	if d.askReplicas != nil && d.estimate().Check(class, cost) == nil {
		if err := d.askReplicas(class, cost); err != nil {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.ledger.Check(class, cost); err != nil {
		return full(err)
	}
	d.ledger.Charge(cost)
	return nil
}

// charge records work that cannot be refused.
func (d *disk) charge(cost space.Cost) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ledger.Charge(cost)
}

func (d *disk) settle(cost space.Cost) {
	if cost == (space.Cost{}) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ledger.Settle(cost)
}

// unknownFree stands for a disk that cannot be measured. The writes themselves then report a lack of space.
const unknownFree = 1 << 60

// measureFiles measures everything but the log. Promises are read before the free space, so that one that is being
// fulfilled counts twice and is never missed.
func (s *logStore) measureFiles() space.Measurement {
	var m space.Measurement
	if s.vol != nil {
		m = s.vol.measure()
	}
	kept := s.keptAllocated.Load()
	used, free := s.state.usage()
	m.Stored += used + free
	m.Checkpoint.Allocated = max(free-sparePages*int64(s.state.page), 0)
	m.Free = unknownFree
	if n, err := s.opt.FS.Free(s.opt.Dir); err == nil {
		m.Free = int64(min(n, unknownFree))
	}
	if s.opt.replicated { // the file only holds space, which the stop frees
		m.Free += kept
	} else {
		m.Stored, m.Stop.Allocated = m.Stored+kept, kept
	}
	return m
}

func (s *logStore) measureDisk() space.Measurement {
	pending, reserve, tail := s.delta.pending(s.mayPin()), s.reserveHas(), s.logTail.Load()
	_, log := s.files.count()
	m := s.measureFiles()
	m.Stored += log + reserve + s.state.pins.bytes()
	m.LogTail, m.Longest = tail, max(m.Longest, pending.longest, s.longest.Load())
	m.Checkpoint.Needed = pending.checkpoint
	if pending.checkpoint > m.Checkpoint.Allocated { // keepSpare then extends the file
		m.Checkpoint.Needed += sparePages * int64(s.state.page)
	}
	m.Removals = space.Promise{Needed: pending.removals + minReserve/2, Allocated: reserve}
	m.NoReserve = s.noReserve.Load() || s.noSpare.Load()
	if s.rep != nil {
		m.Retained = s.rep.retainedBytes.Load()
		return s.rep.withStopPromise(m)
	}
	return m
}

// usage returns the bytes of the state file's pages that are in use, and of its free pages that have space on the disk.
func (s *state) usage() (used, free int64) {
	var size int64
	_ = s.view(func(tx *bolt.Tx) error { size = tx.Size(); return nil }) // a closed file has none
	free = min(int64(s.spare()), size)
	used = size - free
	if info, err := s.fs.Stat(s.path); err == nil {
		if _, onDisk := info.Sys().(*syscall.Stat_t); onDisk {
			free = max(min(free, allocated(info)-used), 0)
		}
	}
	return used, free
}
