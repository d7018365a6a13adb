package sim

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
)

// Each retained topic has one publisher, so the publication with the higher number is the later one.

func (w *world) retainedTopics() (topics []string) {
	for _, n := range w.nodes {
		topics = append(topics, "t/state/"+n.name, "t/unwatched/"+n.name)
	}
	return topics
}

// retainedOn returns nil if the topic has no retained publication, or the queue manager is down.
func (n *node) retainedOn(topic string) *message {
	p := n.process.Load()
	if p == nil {
		return nil
	}
	var m retain.Message
	err := p.manager.Subscriptions().Retained().ReadCurrent(&pubsub.RetainedAt{Topic: topic}, &m)
	if n.process.Load() != p {
		return nil
	}
	check(err)
	return n.w.identify(m.Body)
}

// checkRetainedOrder requires that no queue manager returns to a publication that it has replaced.
func (w *world) checkRetainedOrder() {
	for _, n := range w.nodes {
		for _, topic := range w.retainedTopics() {
			var newest *message
			w.locked(func() { newest = n.newest[topic] })
			held := n.retainedOn(topic)
			if held == nil {
				continue
			}
			if newest != nil && held.id < newest.id {
				w.violate(wentBack, n, newest, "it retains #%d#", held.id)
			}
			w.locked(func() {
				if n.newest[topic] == newest {
					n.newest[topic] = held
				}
			})
		}
	}
}

// checkRetainedAgreement requires of a settled network that each publisher retains its last publication, and that all subscribers
// retain what it does.
func (w *world) checkRetainedAgreement() {
	for _, publisher := range w.nodes {
		topic := "t/state/" + publisher.name
		last, held := w.lastAcknowledged(topic), publisher.retainedOn(topic)
		publisher.requireRetained(last)
		if last != nil && held != nil && held.id < last.id {
			continue // the subscribers must not follow it back to a replaced publication
		}
		for _, n := range publisher.others() {
			apart := slices.ContainsFunc(w.nodes, func(o *node) bool { return !o.joined && o.isAbove(n) != o.isAbove(publisher) })
			if !apart {
				n.requireRetained(held)
			}
		}
	}
}

// lastAcknowledged returns nil if a crash has left it open which publication is the last.
func (w *world) lastAcknowledged(topic string) (last *message) {
	for _, m := range w.messages {
		if m.destination.Topic == topic && m.acknowledged {
			last = m
		} else if m.destination.Topic == topic && m.uncertain {
			last = nil
		}
	}
	return last
}

func (n *node) requireRetained(want *message) {
	if want == nil || want.expires {
		return
	}
	if held := n.retainedOn(want.destination.Topic); held == nil {
		n.w.violate(notRetained, n, want, "it retains nothing")
	} else if held.id < want.id {
		n.w.violate(notRetained, n, want, "it retains #%d#", held.id)
	}
}
