package record

import (
	"cmp"
	"slices"
)

const (
	maxEarlier  = 8 // other origins that a Version remembers
	maxReplayed = 8
)

// Mark identifies a retained publication by the queue manager on which it was published, and its place among those of that
// queue manager. Origin is empty if an earlier release has not passed it on.
type Mark struct {
	Origin string
	Stamp  int64 // the origin's time in Unix nanoseconds, raised above its earlier stamps
}

// Version orders the retained publications of one topic, which other queue managers can deliver in any order.
type Version struct {
	Mark
	// Informed says that the origin subscribes to the topic, and so gets the publications of the others.
	Informed bool
	// Cleared marks the version of a global clear, which never has a body.
	Cleared bool
	// Earlier has the latest publication of each other origin that this one is known to follow, most recently learned first.
	Earlier []Mark
	// Replayed has the last publications of the topic that reached this queue manager in replays, the latest first.
	Replayed []Mark
}

// stampOf returns the highest known stamp of an origin, or 0.
func (v *Version) stampOf(origin string) int64 {
	if v.Origin == origin {
		return v.Stamp
	}
	if i := slices.IndexFunc(v.Earlier, func(m Mark) bool { return m.Origin == origin }); i >= 0 {
		return v.Earlier[i].Stamp
	}
	return 0
}

// contradicts reports whether each of two publications has replaced the other, on different queue managers.
func (v *Version) contradicts(other *Version) bool {
	return v.Origin != other.Origin && other.stampOf(v.Origin) == v.Stamp && v.stampOf(other.Origin) == other.Stamp
}

func (m Mark) after(other Mark) bool {
	return cmp.Or(cmp.Compare(m.Stamp, other.Stamp), cmp.Compare(m.Origin, other.Origin)) > 0
}

// replaces reports whether v takes the place of the publication that is held.
func (v *Version) replaces(held *Version) bool {
	switch {
	case v.contradicts(held):
		return v.after(held.Mark)
	case held.follows(v.Mark):
		return false
	case v.follows(held.Mark):
		return true
	case v.Informed || v.wasReplayed(v.Mark): // the two have crossed, and every queue manager must choose the same
		return v.after(held.Mark)
	}
	return true // its origin could not know the held one, and may have a slower clock
}

// follow records that v replaces held.
func (v *Version) follow(held *Version) {
	var merged []Mark
	for _, m := range slices.Concat([]Mark{held.Mark}, v.Earlier, held.Earlier) {
		if i := slices.IndexFunc(merged, func(other Mark) bool { return other.Origin == m.Origin }); i >= 0 {
			merged[i].Stamp = max(merged[i].Stamp, m.Stamp)
		} else if m.Origin != v.Origin && len(merged) < maxEarlier {
			merged = append(merged, m)
		}
	}
	v.Earlier = merged
}

func (v *Version) follows(m Mark) bool { return v.stampOf(m.Origin) >= m.Stamp }

func (v *Version) wasReplayed(m Mark) bool { return slices.Contains(v.Replayed, m) }

func (v *Version) noteReplay() {
	if !v.wasReplayed(v.Mark) {
		v.Replayed = append([]Mark{v.Mark}, v.Replayed[:min(len(v.Replayed), maxReplayed-1)]...)
	}
}
