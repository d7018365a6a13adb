package qmgr

import (
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// A retained publication from another queue manager can arrive after the one that has replaced it, as a retried dead letter does.
// Subscribers are owed it all the same, and would take it for the current value. So they get the current one again, marked as retained.

// Repetitions has the subscriptions whose last copy on a topic is a replaced publication. It belongs to one unit of work.
// The zero value is empty.
type Repetitions struct {
	byTopic map[string]map[*pubsub.Sub]bool
}

// track updates which recipients have a replaced publication as their last copy. Call it after the delivery of a received publication. r
// may be nil.
func (r *Repetitions) track(p *publication, recipients []*pubsub.Sub) {
	if r == nil || p.opts&mqi.MQPMO_RETAIN == 0 {
		return
	}
	for _, s := range recipients {
		if p.arrival.replaced {
			r.add(p.topic, s)
		} else {
			delete(r.byTopic[p.topic], s)
		}
	}
	if !p.arrival.restores {
		return
	}
	for _, s := range p.m.subs.tree.Match(nil, p.topic) {
		if s.Type != pubsub.SubProxy && s.Owner.(*subState).existedAt(p.arrival.deliveredUpTo) { // it has had the replay, and no copy now
			r.add(p.topic, s)
		}
	}
}

// add lists a subscription for a topic, unless it gets no retained publications.
func (r *Repetitions) add(topic string, s *pubsub.Sub) {
	if s.Level > retainedLevel || s.Owner.(*subState).newOnly {
		return
	}
	if r.byTopic == nil {
		r.byTopic = map[string]map[*pubsub.Sub]bool{}
	}
	if r.byTopic[topic] == nil {
		r.byTopic[topic] = map[*pubsub.Sub]bool{}
	}
	r.byTopic[topic][s] = true
}

// RepeatRetained adds a.Repetitions to the connection's unit of work, and empties them. If a queue refuses one, the unit is
// retried as for a publication. Once a.Exhausted is set, the copy is dead-lettered instead, after the late copies.
func (c *Conn) RepeatRetained(a Attempt) (Reception, error) {
	const op = "publish"
	result, byTopic := Reception{Verdict: mover.Retry}, a.Repetitions.byTopic
	if len(byTopic) == 0 {
		return result, nil
	}
	if err := c.begin(op, ""); err != nil {
		return result, err
	}
	defer c.verb.Unlock()
	defer c.updateSummary()
	*a.Repetitions = Repetitions{}
	try := attempt{blockages: a.Blockages, exhausted: a.Exhausted}
	copies := c.copier(c.begun(), lateCopy, nil)
	copies.work, copies.attempt, copies.cannotFail = copies.u, &try, true
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		p := c.repetitionOf(topic)
		if p == nil {
			continue
		}
		for s := range byTopic[topic] {
			if lateCopy.wants(p, s, p.now().UnixMilli()) != discard.None {
				continue
			}
			if _, rc := copies.send(s, p); rc != 0 {
				result.Refuser = try.refuser
				if try.verdict == mover.Wait || a.Exhausted {
					result.Verdict = mover.Wait
				}
				return result, mqi.E(op, topic, rc)
			}
		}
	}
	result.DeadLettered = try.deadLettered
	return result, nil
}

// repetitionOf returns nil if the topic has no retained publication.
func (c *Conn) repetitionOf(topic string) *publication {
	head, body := c.retainedInWork(topic)
	if head == nil {
		return nil
	}
	p := newPublication(c.m, topic, head, body)
	p.opts, p.owner, p.retained = mqi.MQPMO_SYNCPOINT|mqi.MQPMO_RETAIN, c.num, true
	p.setDeliveryRule(new(c.m.subs.tree.ResolveAll(topic)))
	return p
}

// retainedInWork returns a topic's retained publication as the connection's unit of work sees it, or nil.
func (c *Conn) retainedInWork(topic string) (*msghead.Head, []byte) {
	for _, change := range slices.Backward(c.work.retained) {
		if change.Topic != topic {
			continue
		}
		if change.Head == nil {
			return nil, nil
		}
		p := publicationOf(change)
		return p.head, p.body
	}
	var stored retain.Message
	err := c.m.subs.retain.ReadCurrent(&pubsub.RetainedAt{Topic: topic}, &stored)
	if err != nil {
		c.m.opt.Log.Error().Err(err).Str("topic", topic).Msg("retained publications not readable")
	}
	if err != nil || !stored.Found {
		return nil, nil
	}
	return &stored.Head, stored.Body
}
