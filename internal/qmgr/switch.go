package qmgr

import (
	"context"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr/putgate"
)

// A switch changes topic objects and subscriptions in one transaction. Puts pause from just before the topic tree changes until the
// transaction is durable, or has been taken back. So each publication meets the old definitions or the new ones, and a switch that fails
// or is killed has routed no publication. The queue manager's own messages, and a commit by RESOLVE INDOUBT, do not pause; for them, the
// subscriptions trade places under one lock of the tree. Retained publications follow after the pause; see switch_retained.go.

// Replacement is what a switch does to one topic object or subscription.
type Replacement struct {
	Object *Object // latched
	Def    *Def    // nil deletes the object
	// Anew says that the object is created, after deleting any that has its name. Otherwise Def alters it.
	Anew bool

	// The following concern a subscription.
	Topic         string  // the full topic string of a new one
	Queue         *Object // its present managed queue, latched; may be nil
	RestartExpiry bool    // see Subscriptions.Alter
}

func (r *Replacement) leaves() bool { return r.Object.Def() != nil && (r.Def == nil || r.Anew) }
func (r *Replacement) comes() bool  { return r.Def != nil && r.Anew }

// KeepsQueue reports whether a subscription that is defined again keeps its managed queue. Either definition may be nil.
func KeepsQueue(old, next *Def) bool {
	return old != nil && next != nil && objdef.ManagedQueue(old) != "" && next.Get("DESTCLAS") == "MANAGED"
}

// switching is a switch that is being added to its change.
type switching struct {
	*creation
	topics, altered, leaving, coming []*Replacement

	succession   *succession
	predecessors []predecessor
}

// Switch adds replacements to a change, and begins the pause, which the change ends. The caller has claimed the strings of new topic
// objects. After an error the caller must end the change; refused is the replacement that has caused the error, or nil.
//
// The error is a *SubStop, a DiscardLimitError, an error of the pause, or one of those of Create.
func (subs *Subscriptions) Switch(ctx context.Context, change *Change, pause *putgate.Pause, list []*Replacement) (
	refused *Replacement, err error) {
	w := &switching{creation: subs.begin(change)}
	w.sort(list)
	change.OnAbort(pause.End) // added first, so it runs last
	change.OnAbort(func() { subs.m.leftover(&w.work) })
	w.recordTopics()
	for _, r := range w.altered {
		if err := subs.Alter(change, r.Object, r.Def, r.RestartExpiry); err != nil {
			return r, subError(r.Def.Name, pubsubRC(err), err)
		}
	}
	change.OnCommit(w.endOldDebts)
	change.OnCommit(pause.End) // the later steps of the commit do not affect where a publication goes
	for _, r := range w.leaving {
		if r.Def == nil {
			change.Drop(r.Object)
		}
	}
	entries := make([]*pubsub.Sub, len(w.coming))
	for i, r := range w.coming {
		if entries[i], err = w.prepare(r); err != nil {
			return r, err
		}
	}
	w.succession, w.predecessors = subs.describeSuccession(w.leaving, entries)
	if len(w.topics) == 0 { // then it need not prolong the pause
		if refused, err = w.admit(ctx, entries); err != nil {
			return refused, err
		}
	}

	if err := pause.Begin(ctx); err != nil {
		return nil, err
	}
	if refused, err = w.dropManagedQueues(ctx); err != nil {
		return refused, err
	}
	if len(w.topics) > 0 {
		change.OnAbort(w.moveTopics())
		if refused, err = w.admit(ctx, entries); err != nil {
			return refused, err
		}
	}
	return w.exchange(entries)
}

// endOldDebts stops the delivery of retained publications to the subscriptions that have left.
func (w *switching) endOldDebts() {
	for _, old := range w.predecessors {
		old.state.debt.Load().End()
	}
}

func (w *switching) sort(list []*Replacement) {
	for _, r := range list {
		switch {
		case r.Object.Class == ClassTopic:
			w.topics = append(w.topics, r)
			continue
		case r.comes():
			w.coming = append(w.coming, r)
		case r.Def != nil:
			w.altered = append(w.altered, r)
		}
		if r.leaves() {
			w.leaving = append(w.leaving, r)
		}
	}
}

// recordTopics adds the topic objects to the change. Deletions come last, so that a renamed object's string always has authority records.
func (w *switching) recordTopics() {
	for _, r := range w.topics {
		if r.comes() {
			w.change.Create(r.Object, r.Def)
		} else if r.Def != nil {
			w.change.Put(r.Object, r.Def)
		}
	}
	for _, r := range w.topics {
		if r.Def == nil {
			w.change.Drop(r.Object)
		}
	}
}

// moveTopics gives the tree the new topic objects ahead of the commit, because the new subscriptions depend on them.
func (w *switching) moveTopics() (revert func()) {
	var old, next []pubsub.Topic
	for _, r := range w.topics {
		old, next = appendTreeTopic(old, r.Object.Def()), appendTreeTopic(next, r.Def)
	}
	w.subs.tree.ReplaceTopics(old, next)
	return func() {
		w.subs.tree.ReplaceTopics(next, old)
		w.subs.announceTopics()
	}
}

func appendTreeTopic(list []pubsub.Topic, d *Def) []pubsub.Topic {
	if d == nil {
		return list
	}
	return append(list, pubsub.Topic{Name: d.Name, TopicStr: d.Get("TOPICSTR"), Attrs: topicAttrs(d)})
}

// dropManagedQueues deletes the managed queues that no subscription keeps. It needs the pause, so that the count of their messages holds.
func (w *switching) dropManagedQueues(ctx context.Context) (*Replacement, error) {
	for _, r := range w.leaving {
		if r.Queue == nil || r.Queue.Queue == nil || KeepsQueue(r.Object.Def(), r.Def) {
			continue
		}
		if err := DiscardLimitOf(ctx).Check(r.Queue.Queue.depth()); err != nil {
			return r, err
		}
		w.change.Drop(r.Queue)
	}
	return nil, nil
}

// inherit gives a new subscription the SUBID, the generated DESTCORL and the managed queue of the one whose name it takes. old may be nil.
func inherit(d, old *Def) {
	if old == nil {
		return
	}
	if d.Get("DESTCORL") == d.Get("SUBID") {
		d.Set("DESTCORL", old.Get("SUBID"))
	}
	d.Set("SUBID", old.Get("SUBID"))
	if KeepsQueue(old, d) {
		d.Set("DEST", old.Get("DEST"))
		d.Set("DESTQMGR", old.Get("DESTQMGR"))
	}
}

// prepare adds the definition of a new subscription to the change, and returns its entry for the tree.
func (w *switching) prepare(r *Replacement) (*pubsub.Sub, error) {
	d, old := r.Def, r.Object.Def()
	d.SetSubExtra(objdef.SubExtra{Topic: r.Topic, Expires: w.subs.expiryOf(d)})
	inherit(d, old)
	s, err := w.subs.treeEntry(r.Object, d)
	if err != nil {
		return nil, subError(d.Name, pubsubRC(err), err)
	}
	s.By = addedBy(nil, s)
	w.number(s, d)
	w.change.Create(r.Object, d)
	return s, nil
}

// number makes a new subscription the youngest. The number is stored, because after a restart it says whether a prepared branch has a
// copy for the subscription.
func (w *switching) number(s *pubsub.Sub, d *Def) {
	extra := d.SubExtra()
	extra.Born = w.subs.serial.Add(1)
	d.SetSubExtra(extra)
	s.Owner.(*subState).born = extra.Born
}

// admit checks the new subscriptions against the new topic objects, and creates the managed queues from the models that those name.
func (w *switching) admit(ctx context.Context, entries []*pubsub.Sub) (*Replacement, error) {
	growth := len(w.coming)
	for _, r := range w.leaving {
		if s := r.Object.sub.Load(); s != nil && s.Durable {
			growth--
		}
	}
	for i, r := range w.coming {
		if stop := w.subs.stopped(r.Topic, true, growth); stop != nil {
			return r, stop
		}
		if r.Def.Get("DESTCLAS") != "MANAGED" || KeepsQueue(r.Object.Def(), r.Def) {
			continue
		}
		if _, err := w.addManagedQueue(ctx, r.Def, r.Topic); err != nil {
			return r, err
		}
		entries[i].Owner.(*subState).cfg.Store(w.subs.parseConfig(r.Def))
		w.change.Amend(r.Object, r.Def)
	}
	return nil, nil
}

// exchange replaces the subscriptions in the tree, and records which retained publications the new ones are owed.
func (w *switching) exchange(entries []*pubsub.Sub) (*Replacement, error) {
	subs, last := w.subs, w.succession
	var old []*pubsub.Sub
	for _, r := range w.leaving {
		if s := r.Object.sub.Load(); s != nil { // otherwise the start could not load it
			old = append(old, s)
		}
	}
	missed := subs.findBehind(w.predecessors)
	var refused int
	var overtaken bool
	upTo, err := subs.retain.Subscribe(func(newest uint64) (_ uint64, err error) {
		overtaken = len(entries) > 0 && entries[0].Owner.(*subState).born <= newest // by a subscription that was created meanwhile
		for i := 0; overtaken && i < len(entries); i++ {
			w.number(entries[i], w.coming[i].Def)
		}
		last.after, last.upTo = newest, youngestOf(entries)
		subs.lastSwitch.Store(last)
		refused, err = subs.tree.Exchange(old, entries)
		return last.upTo, err
	})
	if err != nil {
		return w.coming[refused], subError(w.coming[refused].Def.Name, pubsubRC(err), err)
	}
	replaced := make([]*pubsub.Sub, len(entries))
	for i, r := range w.coming {
		replaced[i] = r.Object.sub.Swap(entries[i])
	}
	w.change.OnAbort(func() {
		subs.tree.Revert(old, entries)
		for i, r := range w.coming {
			subs.retire(r.Object.sub.Swap(replaced[i]))
		}
	})
	w.change.OnCommit(func() { // after all announcements, so that a pattern in both sets keeps its proxies
		for _, s := range replaced {
			subs.retire(s)
		}
	})
	for i, r := range w.coming {
		if overtaken {
			w.change.Amend(r.Object, r.Def)
		}
		s := entries[i]
		subs.passOnMissed(missed, s)
		subs.recordSubscription(nil, s)
		if rc := subs.announce(&w.work, s); rc != 0 {
			w.announceRest(entries[i+1:])
			return r, subError(r.Def.Name, rc, ErrNotPropagated)
		}
		if getsRetained(s) {
			subs.m.sendSystemRetained(&w.work, s)
		}
	}
	w.joinWork()
	w.recordDebts(entries, upTo)
	return nil, nil
}

// recordDebts stores the record of the switch with it, unless no retained publication can be owed.
func (w *switching) recordDebts(entries []*pubsub.Sub, upTo uint64) {
	subs, record := w.subs, w.succession.record
	if !slices.ContainsFunc(entries, getsRetained) || subs.retain.Pending() == 0 && subs.tree.RetainedCount() == 0 {
		w.change.OnCommit(record.EndDebts)
		return
	}
	record.Store(&w.change.Tx, upTo, w.succession.upTo)
	w.change.OnCommit(func() { subs.ledger.Add(record) })
}

// announceRest reports the subscriptions that a failed switch has not reached, because the abort withdraws each of them.
func (w *switching) announceRest(entries []*pubsub.Sub) {
	for _, s := range entries {
		w.subs.announce(&w.work, s) // a refusal changes nothing, because the switch has failed
	}
}
