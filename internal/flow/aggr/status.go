package aggr

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Counters describe one aggregate name.
type Counters struct {
	Name                        string
	Open, UnknownStored, Timers int64
	// Ended counts committed outcomes since the store was loaded.
	Ended [resultCount]int64
	// Missing counts the replies that timed-out aggregations lacked, for up to maxFolders folders.
	Missing map[string]int64
	// Unused counts, in the same way, the replies that had arrived but were not stored.
	Unused      map[string]int64
	LastTimeout time.Time
}

const maxFolders = 1000

// count adds a committed outcome.
func (c *Counters) count(o *Outcome, now func() time.Time) {
	c.Ended[o.Result]++
	if o.Result != TimedOut {
		return
	}
	c.LastTimeout = now()
	if c.Missing == nil {
		c.Missing, c.Unused = map[string]int64{}, map[string]int64{}
	}
	countFolders(c.Missing, o.Missing)
	countFolders(c.Unused, o.Unused)
}

func countFolders(counts map[string]int64, folders []string) {
	for _, folder := range folders {
		if counts[folder] > 0 || len(counts) < maxFolders {
			counts[folder]++
		}
	}
}

// Backlog describes the open aggregations of one name.
type Backlog struct {
	Pending, Stalled int64            // replies, and aggregations
	Oldest           int64            // in Unix milliseconds
	Late             map[string]int64 // the pending requests of late aggregations, by folder
	Overdue          int64            // aggregations that were already past their deadline at the time that makes one late
	// LateBeforeDeadline says that not all of those aggregations should have timed out.
	LateBeforeDeadline bool
}

// Backlogs returns those of all names that have open aggregations. One is late if it was created before a time, which may be zero.
func (s *Store) Backlogs(lateBefore time.Time) map[string]*Backlog {
	now, backlogs, anyLate := s.clock.Now().UnixMilli(), map[string]*Backlog{}, false
	before := lateBefore.UnixMilli()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.aggregations {
		b, status := backlogs[a.group.Name], a.status(now)
		if b == nil {
			b = &Backlog{Oldest: now, Late: map[string]int64{}}
			backlogs[a.group.Name] = b
		}
		b.Pending += int64(max(0, status.Expect-status.Received-status.Lost-a.arrived))
		if a.created != 0 {
			b.Oldest = min(b.Oldest, a.created)
		}
		if status.State == "STALLED" {
			b.Stalled++
		}
		if status.State == "TIMINGOUT" && a.deadline < before {
			b.Overdue++
		}
		anyLate = anyLate || a.created < before
	}
	if anyLate {
		s.eachRequestLocked(func(r request) {
			if b := backlogs[r.of.group.Name]; b != nil && r.of.created < before {
				b.Late[r.folder.Value()]++
				b.LateBeforeDeadline = b.LateBeforeDeadline || r.of.deadline == 0 || r.of.deadline > now
			}
		})
	}
	return backlogs
}

// AwaitedBy returns the folders of the pending requests of each aggregation of a name.
func (s *Store) AwaitedBy(name string) map[mqi.ID][]string {
	folders := map[mqi.ID][]string{}
	s.mu.Lock()
	defer s.mu.Unlock()
	if g := s.groups[name]; g != nil && g.Open > 0 {
		s.eachRequestLocked(func(r request) {
			if r.of.group == g {
				folders[r.of.id] = append(folders[r.of.id], r.folder.Value())
			}
		})
	}
	return folders
}

// eachRequestLocked visits the requests whose replies have not arrived.
func (s *Store) eachRequestLocked(visit func(request)) {
	for id, first := range s.requests {
		if !first.arrived {
			visit(first)
		}
		for _, later := range s.duplicates[id] {
			visit(later)
		}
	}
}

// CountersOf returns the counters of one aggregate name.
func (s *Store) CountersOf(name string) Counters {
	s.mu.Lock()
	defer s.mu.Unlock()
	if g := s.groups[name]; g != nil {
		return g.Counters.clone()
	}
	return Counters{Name: name}
}

func (c Counters) clone() Counters {
	c.Missing, c.Unused = maps.Clone(c.Missing), maps.Clone(c.Unused)
	return c
}

// Occupied is Counters for the names that have open aggregations or unknown replies.
func (s *Store) Occupied() []Counters {
	return s.countersWhere(func(c *Counters) bool { return c.Open+c.UnknownStored > 0 })
}

// Counters returns the counters of every aggregate name, sorted by name.
func (s *Store) Counters() []Counters { return s.countersWhere(func(*Counters) bool { return true }) }

func (s *Store) countersWhere(keep func(*Counters) bool) []Counters {
	s.mu.Lock()
	defer s.mu.Unlock()
	var list []Counters
	for _, g := range s.groups {
		if keep(&g.Counters) {
			list = append(list, g.Counters.clone())
		}
	}
	slices.SortFunc(list, func(a, b Counters) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// Status describes one open aggregation.
type Status struct {
	ID                     mqi.ID
	State                  string // OPEN, CTLWAIT, TIMINGOUT or STALLED
	Expect, Received, Lost int32
	Created, Deadline      int64 // Unix milliseconds; no deadline is 0
}

// Each visits the open aggregations of a name in no particular order. visit must not call the store.
func (s *Store) Each(name string, visit func(Status)) {
	now := s.clock.Now().UnixMilli()
	s.mu.Lock()
	defer s.mu.Unlock()
	g := s.groups[name]
	if g == nil || g.Open == 0 {
		return
	}
	for _, a := range s.aggregations {
		if a.group == g {
			visit(a.status(now))
		}
	}
}

// List returns the open aggregations of a name, oldest first.
func (s *Store) List(name string) []Status {
	var list []Status
	s.Each(name, func(st Status) { list = append(list, st) })
	slices.SortFunc(list, func(a, b Status) int {
		return cmp.Or(cmp.Compare(a.Created, b.Created), bytes.Compare(a.ID[:], b.ID[:]))
	})
	return list
}

func (a *aggregation) status(now int64) Status {
	st := Status{ID: a.id, State: "OPEN", Expect: a.expect, Received: a.received, Created: a.created, Deadline: a.deadline,
		Lost: max(0, a.expect-a.received-a.pending)}
	switch {
	case !a.control:
		st.State, st.Expect = "CTLWAIT", a.pending+a.received
	case a.deadline != 0 && a.deadline <= now:
		st.State = "TIMINGOUT"
	case a.deadline == 0 && st.Lost > 0:
		st.State = "STALLED"
	}
	return st
}
