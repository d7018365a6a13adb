package replica

import (
	"fmt"
	"hash/crc32"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A restored disk snapshot can go unnoticed, and help to elect an instance that lacks commits. The committed logs then differ, which
// Raft assumes cannot happen, and may even use the same term for different entries. So the instances compare how their terms began.

// maxLineage is the number of terms that are compared.
const maxLineage = 16

// termStart identifies a term by its first entries.
type termStart struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
	Sum   uint32 `json:"sum,omitempty"` // of its first entry with data; 0 until there is one
}

// lineage has the latest terms of an applied log, oldest first.
type lineage []termStart

// after returns the lineage with the next applied entry, and whether that has changed it.
func (l lineage) after(e *pb.Entry) (lineage, bool) {
	start, earlier := termStart{Term: e.GetTerm(), Index: e.GetIndex()}, l[max(len(l)+1-maxLineage, 0):]
	if last := len(l) - 1; last >= 0 && l[last].Term == start.Term {
		if l[last].Sum != 0 || len(e.Data) == 0 {
			return l, false
		}
		start, earlier = l[last], l[:last]
	}
	if len(e.Data) > 0 {
		start.Sum = max(crc32.Checksum(e.Data, castagnoli), 1)
	}
	return append(slices.Clone(earlier), start), true
}

// within returns the terms that begin from one index to another.
func (l lineage) within(from, to uint64) lineage {
	for len(l) > 0 && l[0].Index < from {
		l = l[1:]
	}
	for len(l) > 0 && l[len(l)-1].Index > to {
		l = l[:len(l)-1]
	}
	return l
}

// contradicts reports whether two logs that are both applied up to an index have different entries.
func (l lineage) contradicts(other lineage, applied uint64) bool {
	if len(l) == 0 || len(other) == 0 {
		return false
	}
	from := max(l[0].Index, other[0].Index)
	return !slices.EqualFunc(l.within(from, applied), other.within(from, applied), func(a, b termStart) bool {
		return a.Term == b.Term && a.Index == b.Index && (a.Sum == b.Sum || a.Sum == 0 || b.Sum == 0)
	})
}

// hasDiverged reports whether a peer has committed other entries than this instance.
func (n *Node) hasDiverged(r report) bool {
	return r.Group == n.self.group && n.members.Lineage.contradicts(r.Lineage, min(r.Applied, n.storage.applied()))
}

// checkAppend finds a divergence that is older than the lineage.
func (n *Node) checkAppend(m *pb.Message) error {
	if m.GetIndex() > n.storage.applied() || m.GetTerm() < n.self.term {
		return nil
	}
	if term, err := (raftStorage{n}).Term(m.GetIndex()); err == nil && term != m.GetLogTerm() {
		return divergedFrom(n.net.nameOf(m.GetFrom()))
	}
	return nil
}

func divergedFrom(active string) error {
	return fmt.Errorf("%w: it has commits that the active instance %s lacks, probably because a snapshot of another instance's disk was restored",
		errUnusable, active)
}
