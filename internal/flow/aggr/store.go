package aggr

import (
	"slices"
	"unique"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Store indexes one set of storage queues. It is safe for concurrent use.
type Store struct {
	prefix string
	clock  clock.Clock

	mu           invariants.Mutex
	groups       map[string]*group
	aggregations map[mqi.ID]*aggregation
	requests     map[mqi.ID]request   // by reply identifier: the oldest outstanding request
	duplicates   map[mqi.ID][]request // later requests with the same reply identifier
	timers       map[mqi.ID]*Timer
	locks        map[lockKey]*sharedLock
}

// group is what the aggregations of one aggregate name share.
type group struct {
	Counters
	timers timerHeap
	wake   chan struct{} // closed and replaced when an earlier timer is added

	clockOffset int64 // the time of day minus clock.Ticks, for which the timers were computed
}

// aggregation counts the committed records of one aggregation.
type aggregation struct {
	id                        mqi.ID
	group                     *group
	created, deadline         int64 // Unix milliseconds
	expect, pending, received int32
	arrived                   int32 // the pending requests whose replies have arrived
	control                   bool
	opened                    bool // it has or once had a control record, and so accepts replies
}

// request is a request that has no stored reply yet.
type request struct {
	of      *aggregation
	folder  unique.Handle[string]
	arrived bool // see NoteArrival
}

// NewStore returns an empty index for the queues of a QPREFIX.
func NewStore(prefix string, c clock.Clock) *Store {
	return &Store{
		prefix: prefix, clock: c, groups: map[string]*group{}, aggregations: map[mqi.ID]*aggregation{},
		requests: map[mqi.ID]request{}, duplicates: map[mqi.ID][]request{},
		timers: map[mqi.ID]*Timer{}, locks: map[lockKey]*sharedLock{},
	}
}

// Prefix returns the QPREFIX.
func (s *Store) Prefix() string { return s.prefix }

// Register makes an aggregate name appear in Counters before its first use.
func (s *Store) Register(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.group(name)
}

func (s *Store) group(name string) *group {
	g := s.groups[name]
	if g == nil {
		g = &group{Counters: Counters{Name: name}, wake: make(chan struct{})}
		s.groups[name] = g
	}
	return g
}

// Added indexes a committed message on a storage queue. Messages in another format are ignored.
func (s *Store) Added(kind Kind, md *mqi.MD, body []byte) error {
	return s.withRecord(md, body, func(r record) { s.add(kind, md, &r) })
}

// withRecord decodes a message, and calls index under the lock.
func (s *Store) withRecord(md *mqi.MD, body []byte, index func(record)) error {
	if md.Format != recordFormat {
		return nil
	}
	r, err := decodeRecord(body)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	index(r)
	return nil
}

func (s *Store) add(kind Kind, md *mqi.MD, r *record) {
	switch kind {
	case ControlQueue:
		a := s.aggregation(md.CorrelID, r)
		a.control, a.created, a.deadline, a.expect = true, r.created, r.deadline, int32(r.expect)
		a.opened = true
		s.recheck(a)
	case RequestQueue:
		s.addRequest(md.CorrelID, s.aggregation(md.MsgID, r), r.folder)
	case ReplyQueue:
		s.aggregation(md.CorrelID, r).received++
	case TimeoutQueue:
		s.addTimer(md.CorrelID, r)
	}
}

// Removed updates the store's state for a message that has left a storage queue. Call it after the removal has been committed.
func (s *Store) Removed(kind Kind, md *mqi.MD) {
	if md.Format != recordFormat || kind == UnknownQueue {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	id := md.CorrelID
	switch kind {
	case TimeoutQueue:
		s.removeTimer(id)
		return
	case RequestQueue:
		id = md.MsgID
	}
	a := s.aggregations[id]
	if a == nil {
		return
	}
	switch kind {
	case ControlQueue:
		a.control, a.deadline, a.expect = false, 0, 0
	case RequestQueue:
		s.removeRequest(md.CorrelID, a)
	case ReplyQueue:
		a.received--
	}
	if !a.control && a.pending <= 0 && a.received <= 0 {
		delete(s.aggregations, id)
		a.group.Open--
	}
}

// aggregation finds or creates the entry that a record belongs to.
func (s *Store) aggregation(id mqi.ID, r *record) *aggregation {
	a := s.aggregations[id]
	if a == nil {
		a = &aggregation{id: id, group: s.group(r.name), created: r.created}
		s.aggregations[id] = a
		a.group.Open++
	}
	return a
}

func (s *Store) addRequest(replyID mqi.ID, a *aggregation, folder string) {
	a.pending++
	r := request{of: a, folder: unique.Make(folder)}
	if s.requests[replyID].of == nil {
		s.requests[replyID] = r
	} else {
		s.duplicates[replyID] = append(s.duplicates[replyID], r)
	}
}

func (s *Store) removeRequest(replyID mqi.ID, a *aggregation) {
	a.pending--
	if first := s.requests[replyID]; first.of == a && first.arrived {
		a.arrived--
	}
	later := s.duplicates[replyID]
	switch {
	case s.requests[replyID].of != a:
		if i := slices.IndexFunc(later, func(r request) bool { return r.of == a }); i >= 0 {
			later = slices.Delete(later, i, i+1)
		}
	case len(later) == 0:
		delete(s.requests, replyID)
	default:
		s.requests[replyID], later = later[0], later[1:]
	}
	if len(later) == 0 {
		delete(s.duplicates, replyID)
	} else {
		s.duplicates[replyID] = later
	}
}

// requester returns the oldest aggregation of a name that waits for a reply identifier.
func (s *Store) requester(name string, replyID mqi.ID) (mqi.ID, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.requests[replyID].of; a != nil && a.group.Name == name {
		return a.id, true
	}
	for _, r := range s.duplicates[replyID] {
		if r.of.group.Name == name {
			return r.of.id, true
		}
	}
	return mqi.ID{}, false
}

// NoteArrival records that a flow has got the reply to a request. If the flow fails on that reply or drops it, the request stays
// pending, but no status calls its reply late or missing. The note is not stored.
func (s *Store) NoteArrival(name string, replyID mqi.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.requests[replyID]; r.of != nil && r.of.group.Name == name && !r.arrived {
		r.arrived = true
		r.of.arrived++
		s.requests[replyID] = r
	}
}

func (s *Store) hasArrived(id, replyID mqi.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.requests[replyID]
	return r.arrived && r.of.id == id
}

// snapshot returns the committed state of an aggregation, or the zero value.
func (s *Store) snapshot(id mqi.ID) aggregation {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.aggregations[id]; a != nil {
		return *a
	}
	return aggregation{}
}
