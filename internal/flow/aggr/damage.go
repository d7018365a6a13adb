package aggr

import (
	"context"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// Gets skip a damaged record. It may be repaired later, or be discarded while the queue manager is stopped.

// Load is Added for a replay of the queues in the order of Kinds. Loaded ends the replay.
func (s *Store) Load(kind Kind, md *mqi.MD, body []byte) error {
	if kind == UnknownQueue {
		return s.withRecord(md, body, func(r record) { s.restore(kind, md, r) }) // its timer record, if there is one, then sets the deadline
	}
	return s.Added(kind, md, body)
}

// Loaded makes up for missing records. lateControl says whether a control record can arrive after its requests.
func (s *Store) Loaded(lateControl bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.aggregations {
		a.opened = a.opened || !lateControl
		s.resume(a)
	}
}

// Repaired indexes a record that can be read again, unless queued reports that it has been consumed since.
func (s *Store) Repaired(ctx context.Context, kind Kind, md *mqi.MD, body []byte, queued func() bool) error {
	tx := Begin(ctx, nil)
	defer tx.End(false)
	tx.lock(s, keyOf(kind, md))
	if tx.err != nil || !queued() {
		return tx.err
	}
	return s.withRecord(md, body, func(r record) { s.restore(kind, md, r) })
}

func keyOf(kind Kind, md *mqi.MD) lockKey {
	if kind == RequestQueue {
		return lockKey{id: md.MsgID}
	}
	return lockKey{md.CorrelID, kind == UnknownQueue}
}

// restore indexes a record that the index may have already. If it counts a reply twice, takeReplies corrects that.
func (s *Store) restore(kind Kind, md *mqi.MD, r record) {
	id := keyOf(kind, md).id
	switch a := s.aggregations[id]; {
	case kind == UnknownQueue && s.timers[md.MsgID] == nil:
		s.addTimer(md.MsgID, &record{name: r.name, replyID: md.CorrelID, deadline: s.clock.Now().UnixMilli()})
	case kind == RequestQueue && a != nil && s.awaits(a, md.CorrelID):
	case kind == ReplyQueue && a != nil && a.control && a.received+a.pending >= a.expect:
	default:
		s.add(kind, md, &r)
	}
	if a := s.aggregations[id]; a != nil {
		s.resume(a)
	}
}

func (s *Store) awaits(a *aggregation, replyID mqi.ID) bool {
	return s.requests[replyID].of == a || slices.ContainsFunc(s.duplicates[replyID], func(r request) bool { return r.of == a })
}

// resume lets an aggregation go on with the records that it has. A control record alone is left from one that has ended.
func (s *Store) resume(a *aggregation) {
	timed := s.timers[a.id] != nil
	a.opened = a.opened || timed || a.received > 0
	if !timed && a.deadline != 0 && a.pending+a.received > 0 {
		s.addTimer(a.id, &record{name: a.group.Name, deadline: a.deadline})
	}
	s.recheck(a)
}

// recheck has a timeout thread complete an aggregation for which no further reply will arrive.
func (s *Store) recheck(a *aggregation) {
	if a.control && a.received > 0 && a.received >= a.expect {
		s.schedule(&Timer{id: a.id, group: a.group, recheck: true}, 0)
	}
}

// unreadable takes a reply or the control record of an outcome's aggregation out of the index.
func (a Aggregator) unreadable(o *Outcome, kind Kind) {
	o.Damaged = true
	a.tx.OnCommit(func() { a.store.Removed(kind, &mqi.MD{Format: recordFormat, CorrelID: o.ID}) })
}

// forget drops what unreadable records have left in the index of an aggregation or unknown reply that has ended.
func (s *Store) forget(id mqi.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeTimer(id)
	a := s.aggregations[id]
	if a == nil {
		return
	}
	for replyID := range s.requests {
		for s.awaits(a, replyID) {
			s.removeRequest(replyID, a)
		}
	}
	delete(s.aggregations, id)
	a.group.Open--
}
