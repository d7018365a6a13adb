package qmgr

import (
	"context"
	"errors"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/store"
)

// catalogHost implements catalog.Host: it makes the running queue manager follow its definitions.
type catalogHost struct{ m *Manager }

func (catalogHost) NewObject() *Object { return &Object{} }

func (h catalogHost) AttachQueue(o *Object, id store.QID) { o.Queue = newQueue(h.m, o, id) }

func (catalogHost) Dropping(o *Object, tx *store.Tx) (messages int) {
	if o.stopped.Load() {
		tx.Unset(store.TableChannels, stoppedKey(o.Name))
	}
	q := o.Queue
	if q == nil {
		return 0
	}
	if !catalog.IsStored(o.Def()) && !q.isDead() { // dropDynamic has not removed its messages
		tx.DropQueue(q.qid)
	}
	return q.depth()
}

// GroupError is the queue-sharing group's refusal of a change.
type GroupError struct {
	Object string
	Cause  error
}

func (e GroupError) Error() string { return e.Cause.Error() }
func (e GroupError) Unwrap() error { return e.Cause }

// Publish passes a change of a shared definition to the group. A user's change returns only once all members have it.
func (h catalogHost) Publish(change *Change) (then func(context.Context), err error) {
	if h.m.opt.Sharing == nil || change.FromGroup {
		return nil, nil
	}
	for _, t := range change.Transitions() {
		if !IsShared(t.Old) && !IsShared(t.New) {
			continue
		}
		if err := h.m.sharing().Publish(t.Old, t.New, change.Purge); err != nil {
			return nil, GroupError{t.Object.Name, err}
		}
		if change.Source != nil && change.Source.Origin != mqi.MQEVO_INTERNAL {
			then = h.m.sharing().AwaitMembers
		}
		break
	}
	return then, nil
}

func (h catalogHost) Applied(o *Object, old, next *Def) {
	m := h.m
	defer h.notifyHooks(o.Class, old, next)
	switch o.Class {
	case ClassQueue:
		h.queueApplied(o, old, next)
	case ClassTopic:
		m.subs.topicApplied(old, next)
	case ClassSub:
		m.subs.applied(o, old, next)
	case ClassAuthrec, ClassChlauth:
		m.access.RecordChanged(old, next)
	case ClassQmgr:
		if old != nil {
			h.qmgrAltered(old, next)
		}
	}
}

func (h catalogHost) queueApplied(o *Object, old, next *Def) {
	if old != nil && o.Queue == nil && !sameTarget(old, next) {
		h.m.conns.rerouted(o)
	}
	switch {
	case old == nil:
	case o.Queue != nil && next == nil:
		o.Queue.deleted()
	case o.Queue != nil:
		o.Queue.defChanged(next)
	case next != nil && next.Kind == "QALIAS" && next.Get("GET") == "DISABLED":
		h.m.conns.inhibitGets(o)
	}
}

// sameTarget reports whether a queue that is not local still exists, and has changed no attribute that an open handle prevents.
func sameTarget(old, next *Def) bool {
	return next != nil && old.Get("TARGET") == next.Get("TARGET") && old.Get("TARGTYPE") == next.Get("TARGTYPE") &&
		old.Get("XMITQ") == next.Get("XMITQ")
}

func (h catalogHost) qmgrAltered(old, next *Def) {
	if old.Get("TREELIFE") != next.Get("TREELIFE") {
		h.m.subs.setTreeLife(next)
	}
	name := next.Get("CONNAUTH")
	if name == old.Get("CONNAUTH") || objdef.Blank(name) {
		return
	}
	if _, err := h.m.access.ConnAuthObject(name); err != nil {
		h.m.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ5540W").Str("authinfo", name).
			Msg(err.Error() + ": the previous settings remain in effect, but after the next restart clients are refused")
	}
}

func (h catalogHost) notifyHooks(class Class, old, next *Def) {
	for _, hook := range h.m.opt.Hooks {
		if hook.Class == class {
			hook.Changed(old, next)
		}
	}
}

// Completed raises configuration events, and triggers altered queues for the messages that they already hold.
func (h catalogHost) Completed(change *Change, err error) {
	m := h.m
	if _, refused := errors.AsType[GroupError](err); refused || errors.Is(err, catalog.ErrAborted) {
		return
	}
	m.noteStore(&change.Tx, err)
	if err != nil {
		if change.Source != nil {
			m.opt.Log.Error().Err(err).Msg("an object change could not be stored")
		}
		return
	}
	if change.Source != nil {
		for _, t := range change.Transitions() {
			m.events.Changed(*change.Source, t.Object.Class, t.Old, t.New)
		}
	}
	for _, t := range change.Transitions() {
		switch {
		case t.Old == nil || t.New == nil:
		case t.Object.Queue != nil:
			m.queueChanged(t.Object.Queue, t.Old, t.New)
		case t.Object.Class == ClassQmgr && t.Old.Get("STATINT") != t.New.Get("STATINT"):
			m.statistics.Reschedule()
		}
	}
}
