package qmgr

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

// inlineQueues is how many queues a summary holds without a lock or an allocation.
const inlineQueues = 8

// unitSummary is what operators may read of a unit of work while its connection adds to it.
type unitSummary struct {
	persistent atomic.Int64 // when its first persistent message was put or got, in Unix nanoseconds
	puts, gets atomic.Int32
	queues     [inlineQueues]atomic.Pointer[Queue]
	more       atomic.Pointer[queueSet] // nil until queues is full
}

type queueSet struct {
	mu     invariants.Mutex
	queues map[*Queue]struct{}
}

// newSummarizedUnit allocates a unit and its summary together.
func newSummarizedUnit(born time.Time, num uint64) *uow {
	both := &struct {
		unit    uow
		summary unitSummary
	}{unit: uow{born: born, num: num}}
	both.unit.summary = &both.summary
	return &both.unit
}

// updateSummary brings the summary and the trace up to date at the end of a call.
func (c *Conn) updateSummary() {
	u := c.work
	if u == nil || u.summary == nil {
		return
	}
	s, persistent := u.summary, u.tx.Persistent()
	for ; int(u.summedPuts) < len(u.puts); u.summedPuts++ {
		put := &u.puts[u.summedPuts]
		s.addQueue(put.q)
		c.recordInWork(put.record)
		persistent = persistent || put.shared()
	}
	for ; int(u.summedGets) < len(u.gets); u.summedGets++ {
		get := &u.gets[u.summedGets]
		s.addQueue(get.q)
		c.recordInWork(get.record)
		persistent = persistent || get.shared()
	}
	for i := len(u.notes) - 1; i >= 0 && !u.notes[i].IsInUnit(); i-- {
		c.recordInWork(u.notes[i])
	}
	s.puts.Store(u.summedPuts)
	s.gets.Store(u.summedGets)
	if persistent && s.persistent.Load() == 0 {
		s.persistent.Store(c.m.opt.Clock.Now().UnixNano())
	}
}

func (s *unitSummary) addQueue(q *Queue) {
	for i := range s.queues {
		switch s.queues[i].Load() {
		case nil:
			s.queues[i].Store(q)
			return
		case q:
			return
		}
	}
	more := s.more.Load()
	if more == nil {
		more = &queueSet{queues: map[*Queue]struct{}{}}
		s.more.Store(more)
	}
	more.mu.Lock()
	defer more.mu.Unlock()
	more.queues[q] = struct{}{}
}

// queueNames returns the sorted names of the unit's queues.
func (s *unitSummary) queueNames() (names []string) {
	for i := range s.queues {
		if q := s.queues[i].Load(); q != nil {
			names = append(names, q.obj.Name)
		}
	}
	if more := s.more.Load(); more != nil {
		more.mu.Lock()
		for q := range more.queues {
			names = append(names, q.obj.Name)
		}
		more.mu.Unlock()
	}
	slices.Sort(names)
	return names
}

// persistentSince returns 0 if there is no unit, or no persistent work.
func (u *uow) persistentSince() int64 {
	if u == nil || u.summary == nil {
		return 0
	}
	return u.summary.persistent.Load()
}

// openUnits returns the current and the detached units of work.
func (c *Conn) openUnits() (units []*uow) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.work != nil {
		units = append(units, c.work)
	}
	for d := range c.detached.open {
		units = append(units, d.unit)
	}
	return units
}

func (c *Conn) persistentSince() (earliest int64) {
	for _, u := range c.openUnits() {
		if since := u.persistentSince(); since != 0 && (earliest == 0 || since < earliest) {
			earliest = since
		}
	}
	return earliest
}

// showLogStart fills UOWLOGDA and UOWLOGTI, unless nanos is 0.
func showLogStart(row map[string]string, nanos int64) {
	if nanos != 0 {
		t := time.Unix(0, nanos)
		row["UOWLOGDA"], row["UOWLOGTI"] = objdef.MQDate(t), objdef.MQTime(t)
	}
}

// ActiveUnits lists the units of work that have messages and are not prepared, oldest first. They have no Number, because they cannot be resolved.
func ActiveUnits(m *Manager) (list []Transaction) {
	seen := map[*uow]bool{}
	add := func(u *uow, conn mqi.ID, user, appl string) {
		if u == nil || u.summary == nil || seen[u] {
			return
		}
		seen[u] = true
		t := Transaction{State: "ACTIVE", Started: u.born, Conn: hexOf(string(conn[16:])), User: user, Appl: appl,
			Puts: int(u.summary.puts.Load()), Gets: int(u.summary.gets.Load()), Queues: u.summary.queueNames()}
		if t.Puts+t.Gets > 0 {
			list = append(list, t)
		}
	}
	for _, c := range m.conns.list() {
		for _, u := range c.openUnits() {
			add(u, c.id, c.who.User, c.opt.ApplName)
		}
	}
	m.xa.locked(func() {
		for _, b := range m.xa.branches {
			if b.state < branchPrepared {
				add(b.work, b.connID, b.user, b.appl)
			}
		}
	})
	slices.SortFunc(list, func(a, b Transaction) int { return a.Started.Compare(b.Started) })
	return list
}
