package store

import "github.com/qmgrd/qmgrd/internal/store/space"

// Class says whether a stop is expected to save the nonpersistent messages of a queue. volatile.classes has that of every queue.
type Class uint8

const (
	// Normal messages are discarded.
	Normal Class = iota
	// High messages have a promise of the disk space to save them. A put for which there is none is refused.
	High
	// restored messages come from the last stop, and hold its space until SetClass is called for their queue.
	restored
)

// ClassOf returns High or Normal.
func ClassOf(high bool) Class {
	if high {
		return High
	}
	return Normal
}

// SetClass implements Store.
func (s *logStore) SetClass(q QID, class Class) {
	added := space.Cost{Stop: s.vol.setClass(q, class)}
	if added.Stop > 0 {
		s.disk.charge(added)
		s.disk.settle(added)
	}
}

// setClass returns how much more space the next stop needs.
func (v *volatile) setClass(q QID, class Class) (added int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	before := v.stopCost(v.toKeep)
	if v.classes[q] == restored {
		v.unclassified--
	}
	if class == restored {
		v.unclassified++
	}
	delete(v.classes, q)
	if class != Normal {
		v.classes[q] = class
	}
	if m := v.queues[q]; m != nil {
		size := m.size
		v.count(m, size, -1)
		m.kept = class == High
		v.count(m, size, 1)
	}
	return max(v.stopCost(v.toKeep)-before, 0)
}

// awaitsClass reports whether SetClass has still to be called for restored messages. v.mu is held.
func (v *volatile) awaitsClass() bool {
	if v.unclassified == 0 {
		return false
	}
	for q, class := range v.classes {
		if class == restored && v.queues[q] != nil {
			return true
		}
	}
	return false
}
