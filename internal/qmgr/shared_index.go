package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
	"github.com/qmgrd/qmgrd/internal/qmgr/index"
	"github.com/qmgrd/qmgrd/internal/store"
)

// sharedIndex ties a Queue's entries to the group's messages. It implements backend.Index. Queue.mu guards its fields.
type sharedIndex struct {
	q           *Queue
	slots       map[string]uint32
	ids         map[uint32]string
	uncommitted map[uint32]uncommittedPut
	held        int64    // bytes of their bodies
	recheckDue  bool     // ReadersLeft has an effect waiting
	effects     []func() // triggers and events, which may block; the first one is running
	keep        bool     // MQCLOSE is to delete the queue only if it is empty
	deleted     bool     // unlike Queue.dead, not set by a deletion that the group may refuse
	designation
}

func newSharedIndex(q *Queue) *sharedIndex {
	if !IsShared(q.obj.Def()) {
		return nil
	}
	return &sharedIndex{q: q, slots: map[string]uint32{}, ids: map[uint32]string{}, uncommitted: map[uint32]uncommittedPut{}}
}

// AttachShared lets the group fill the index of a shared queue.
func (q *Queue) AttachShared() { q.m.opt.Sharing.Attach(q.obj.Name, q.shared) }

func (s *sharedIndex) name(slot uint32, id string) { s.slots[id], s.ids[slot] = slot, id }

func (s *sharedIndex) forget(slot uint32) {
	delete(s.slots, s.ids[slot])
	delete(s.ids, slot)
	s.held -= int64(s.uncommitted[slot].body.Len())
	s.uncommitted[slot].body.Free()
	delete(s.uncommitted, slot)
}

// ref returns the group's name of an entry. Its ID is empty if the entry is gone.
func (s *sharedIndex) ref(slot uint32, seq store.Seq) backend.Ref {
	s.q.mu.Lock()
	defer s.q.mu.Unlock()
	if !s.q.msgs.Holds(slot, seq) {
		slot = 0
	}
	return backend.Ref{Queue: s.q.obj.Name, ID: s.ids[slot]}
}

// dropUncommitted removes the entry that stood for one of this member's puts, and reports whether there was one.
func (s *sharedIndex) dropUncommitted(id string) bool {
	_, found := s.uncommitted[s.slots[id]]
	if found {
		s.q.msgs.Drop(s.slots[id])
	}
	return found
}

func (s *sharedIndex) Add(id string, encoded []byte, size int, state backend.State) {
	q, now := s.q, s.q.m.opt.Clock.Now()
	var head msghead.Head
	damage := head.Decode(encoded, false, nil)
	if damage != nil {
		q.m.opt.Log.Error().Str(obs.FieldAMQ, msgDamaged).Err(damage).Msgf("a message on shared queue %s is damaged and is skipped", q.obj.Name)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	own := s.dropUncommitted(id)
	if s.deleted || s.slots[id] != 0 {
		return
	}
	slot := q.loadLocked(&store.Live{S: q.nextSeq, Head: encoded, BodyLen: uint32(size), Persistent: head.MD.Persistence == mqi.MQPER_PERSISTENT}, &head)
	s.name(slot, id)
	q.msgs.SetGroupState(slot, groupStates[state])
	if damage != nil {
		q.msgs.SetDamaged(slot)
	}
	q.stats.put(now)
	fx := q.arrived(q.msgs.At(slot), q.cfg.Load(), now)
	if fx.trigger || fx.sinceTrig != 0 && q.m.intervalOver(now, fx.sinceTrig) {
		s.later(func() { s.trigger(id) })
	}
	if own && fx.events != 0 {
		s.later(func() { q.m.perform(q, fx.events) })
	}
	q.serve(slot)
}

var groupStates = [...]index.GroupState{backend.Claimed: index.GroupClaimed, backend.Reserved: index.GroupReserved}

func (s *sharedIndex) SetState(id string, state backend.State) {
	q := s.q
	q.mu.Lock()
	defer q.mu.Unlock()
	slot := s.slots[id]
	if slot == 0 || !q.msgs.SetGroupState(slot, groupStates[state]) {
		return
	}
	q.serve(slot)
	if q.cfg.Load().watch.trigger != mqi.MQTT_NONE && len(s.effects) == 0 {
		s.later(func() { q.m.recheck(q) })
	}
}

// ReadersLeft makes the check for a trigger message that follows the last MQCLOSE, as the member that closed the queue does.
func (s *sharedIndex) ReadersLeft() {
	q := s.q
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.cfg.Load().watch.trigger != mqi.MQTT_NONE && !s.recheckDue {
		s.recheckDue = true
		s.later(func() {
			q.under(func() { s.recheckDue = false })
			q.m.recheck(q)
		})
	}
}

func (s *sharedIndex) Remove(id string) {
	q := s.q
	q.mu.Lock()
	defer q.mu.Unlock()
	if slot := s.slots[id]; slot != 0 {
		q.msgs.DeletedInGroup(slot)
	}
}

// later runs an effect in order, without the queue's lock.
func (s *sharedIndex) later(effect func()) {
	if s.effects = append(s.effects, effect); len(s.effects) > 1 {
		return
	}
	s.q.m.wg.Go(func() {
		for effect != nil && !s.q.m.conns.stopping.Load() {
			effect()
			s.q.under(func() {
				if effect, s.effects = nil, s.effects[1:]; len(s.effects) > 0 {
					effect = s.effects[0]
				}
			})
		}
	})
}

// trigger puts the trigger message for a committed message. TRIGTYPE(FIRST) triggers every member that monitors a
// private initiation queue; otherwise the members that could trigger elect one.
func (s *sharedIndex) trigger(id string) {
	m, watch := s.q.m, &s.q.cfg.Load().watch
	initq := m.Lookup(ClassQueue, watch.initq)
	if _, why := m.triggerMessage(s.q, watch); why != discard.None || initq == nil || watch.trigger == mqi.MQTT_NONE {
		return
	}
	everyMember := watch.trigger == mqi.MQTT_FIRST && !IsShared(initq.Def())
	if !everyMember && !m.sharing().Elect(backend.Ref{Queue: s.q.obj.Name, ID: id}) {
		return
	}
	if u := new(uow); m.trigger(u, s.q, true) {
		m.fireAlone(u.fired)
	}
}
