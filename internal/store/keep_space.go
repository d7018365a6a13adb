package store

import (
	"os"

	"github.com/qmgrd/qmgrd/internal/base/vfs"
	"github.com/qmgrd/qmgrd/internal/store/space"
)

// The space that a stop needs for NPMCLASS(HIGH) messages is promised when they are put.

// Unsaved implements Store.
func (s *logStore) Unsaved() bool {
	v := s.vol
	v.mu.RLock()
	defer v.mu.RUnlock()
	return (v.toKeep.messages > 0 || v.awaitsClass()) && !v.saved.Load()
}

// holdsSpaceOfLastStop reports whether restored messages need the space that discardKept has left, although measure omits them as yet.
func (v *volatile) holdsSpaceOfLastStop() bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return !v.replicated && v.awaitsClass()
}

// CanKeep implements Store.
func (s *logStore) CanKeep() error {
	if stop := s.disk.refresh().Disk().Stop; stop.Needed <= stop.Allocated {
		return nil
	}
	probe := space.Cost{Stop: 1}
	err := s.disk.admitAs(nil, space.Stop, probe)
	if s.freeRetainedFor(err) {
		s.disk.refresh()
		err = s.disk.admitAs(nil, space.Stop, probe)
	}
	if err == nil {
		s.disk.settle(probe)
	}
	return err
}

// volatileSize describes some nonpersistent messages.
type volatileSize struct{ messages, inMemory, spilled int64 }

func (s *volatileSize) add(other volatileSize, sign int64) {
	s.messages += sign * other.messages
	s.inMemory += sign * other.inMemory
	s.spilled += sign * other.spilled
}

func (r vrec) volatileSize() volatileSize {
	return volatileSize{messages: 1, inMemory: int64(len(r.head) + len(r.body))}
}

func (e extent) volatileSize() volatileSize { return volatileSize{messages: 1, spilled: e.size()} }

// count adds messages to the totals, or with a sign of -1 subtracts them. v.mu is held.
func (v *volatile) count(m *vqueue, size volatileSize, sign int64) {
	m.size.add(size, sign)
	v.msgs += sign * size.messages
	if m.kept {
		v.toKeep.add(size, sign)
	}
}

// totalSize describes the messages of all queues.
func (v *volatile) totalSize() (size volatileSize) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for _, m := range v.queues {
		size.add(m.size, 1)
	}
	return size
}

// stopCost is the space that saving some messages takes. Those in the spill file are moved or stay, so they need only a reference.
// A replicated store copies them all to the state file, and the next active instance from there to its spill file.
func (v *volatile) stopCost(s volatileSize) int64 {
	if v.replicated {
		return inStateFile(s.messages, s.inMemory+s.spilled) * 3 / 2
	}
	return s.messages*(keptHeaderLen+spillRefLen) + s.inMemory
}

// measure returns the part of a measurement that concerns nonpersistent messages.
func (v *volatile) measure() (m space.Measurement) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.spill != nil {
		m.Stored = v.spill.used
	}
	v.longest = min(v.longest, m.Stored+v.mem)
	m.Longest = v.longest
	m.StopUnknown = v.replicated && (v.saving || v.awaitsClass())
	switch all := v.stopCost(v.toKeep); {
	case v.toKeep.messages == 0 || v.saving:
	case v.replicated:
		inTransit := min(v.toKeep.spilled, 2*(v.longest+savedBatchBytes))
		m.StopPages, m.Stop = all/3*2, space.Promise{Needed: all/3 + inTransit, Allocated: v.toKeep.spilled}
	default:
		inTransit := min(v.toKeep.spilled, 2*keptStep)
		m.Stop.Needed = all + inTransit + 2*filePage
	}
	return m
}

// messageSize is 0 if the message is absent.
func (v *volatile) messageSize(q QID, s Seq) int64 {
	v.mu.RLock()
	defer v.mu.RUnlock()
	m := v.queues[q]
	if m == nil {
		return 0
	}
	if r, ok := m.mem.get(s); ok {
		return r.volatileSize().inMemory
	}
	at, _ := m.file.get(s)
	return at.size()
}

// allocateKept gives the next kept file its space in advance, so that other programs cannot take it. After a failure the ledger
// still withholds the space from this store's own writers.
func (s *logStore) allocateKept() {
	s.allocating.Lock()
	defer s.allocating.Unlock()
	held := s.vol.holdsSpaceOfLastStop() // read first, so that a queue that gets its class meanwhile is not missed
	has, needs := s.keptAllocated.Load(), pageEnd(s.vol.measure().Stop.Needed)
	if s.opt.replicated {
		l := s.disk.refresh()
		needs = pageStart(l.Disk().ForStop())
		if l.Available(space.Command) == 0 { // more would take the space of appends and checkpoints
			needs = min(needs, has)
		}
	}
	mayShrink := (needs == 0 || has-needs >= keptStep) && !held
	if needs == has || needs < has && !mayShrink || s.failure() != nil {
		return
	}
	s.resizeNewKept(needs)
	if needs < has && s.opt.replicated && s.disk.refresh().Available(space.Producer) < has { // a handover is about to ask for it
		vfs.AwaitFreed(s.opt.Dir)
	}
}

// resizeNewKept leaves the size unchanged if the file cannot grow.
func (s *logStore) resizeNewKept(needs int64) {
	has := s.keptAllocated.Load()
	f, err := s.opt.FS.OpenFile(newKeptPath(s.opt.Dir), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return
	}
	defer f.Close()
	if needs > has && vfs.WithSmallExtents(f).Allocate(has, needs-has) == nil {
		s.keptAllocated.Store(needs)
		return
	}
	s.keptAllocated.Store(min(has, needs))
	_ = f.Truncate(min(has, needs))
}

// ReleaseStopSpace frees what allocateKept holds, for work that the instance cannot go on without.
func (r *ReplicaLog) ReleaseStopSpace() {
	r.s.allocating.Lock()
	defer r.s.allocating.Unlock()
	if r.s.keptAllocated.Swap(0) > 0 {
		_ = r.s.opt.FS.Remove(newKeptPath(r.s.opt.Dir)) // if the space does not return, that work reports it
		vfs.AwaitFreed(r.s.opt.Dir)
	}
}
