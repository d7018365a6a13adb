package sim

import (
	"slices"
	"time"
)

// These functions relate a violation to the disturbances, after the history has ended. A period ends whenever the network is found
// settled, so a message cannot have met a disturbance of another period.

// disturbances is a selection from a history.
type disturbances []*disturbance

func (d *disturbance) is(names ...string) bool { return slices.Contains(names, d.name) }

func (list disturbances) where(match func(*disturbance) bool) (out disturbances) {
	for _, d := range list {
		if match(d) {
			out = append(out, d)
		}
	}
	return out
}

func (list disturbances) exist() bool { return len(list) > 0 }

func (w *world) between(firstPeriod, lastPeriod int, names []string) disturbances {
	return disturbances(w.disturbances).where(func(d *disturbance) bool {
		return d.period >= firstPeriod && d.period <= lastPeriod && (names == nil || d.is(names...))
	})
}

// inPeriod selects from the period in which the violation showed.
func (v violation) inPeriod(names ...string) disturbances {
	return v.w.between(v.period, v.period, names)
}

// inTransit selects from the period in which the message was sent. Without names it selects all.
func (v violation) inTransit(names ...string) disturbances {
	return v.w.between(v.message.period, v.message.period, names)
}

// sincePut selects from the period in which the message was sent up to that in which the violation showed.
func (v violation) sincePut(names ...string) disturbances {
	return v.w.between(v.message.period, v.period, names)
}

func (list disturbances) on(nodes ...*node) disturbances {
	return list.where(func(d *disturbance) bool { return slices.Contains(nodes, d.node) })
}

// onRoute keeps those on a queue manager that the message may pass.
func (list disturbances) onRoute(v violation) disturbances {
	if m := v.message; m.kind == remote || m.kind == delayed || m.sender == v.node {
		return list.on(m.sender, v.node)
	}
	return list
}

// separating keeps those whose subtree has either the sender or the receiver. One that was moving into or out of the subtree
// may have been on either side.
func (list disturbances) separating(v violation) disturbances {
	return list.where(func(d *disturbance) bool {
		crosses := func(m *disturbance) bool { return d.divides(m.from, m.to) && m.divides(v.message.sender, v.node) }
		return d.divides(v.message.sender, v.node) || v.w.between(d.period, d.period, []string{move}).where(crosses).exist()
	})
}

func (d *disturbance) divides(a, b *node) bool {
	return slices.Contains(d.subtree, a) != slices.Contains(d.subtree, b)
}

func (list disturbances) begunBy(t time.Time) disturbances {
	return list.where(func(d *disturbance) bool { return !d.began.After(t) })
}

func (list disturbances) unrepairedAt(t time.Time) disturbances {
	return list.where(func(d *disturbance) bool { return !d.repaired.Before(t) })
}

func (v violation) is(kinds ...breach) bool { return slices.Contains(kinds, v.breach) }

func (v violation) isDeadLetter(reasons ...int32) bool {
	return v.breach == deadLetter && slices.Contains(reasons, v.reason)
}

// isLostPublication is about one from another queue manager.
func (v violation) isLostPublication() bool {
	return v.breach == lost && v.message.isPublication() && v.message.sender != v.node
}

// isMissingNonpersistent includes a retained publication that is missing.
func (v violation) isMissingNonpersistent() bool {
	return v.is(lost, notRetained, outdated) && !v.message.persistent
}

func (list disturbances) of(object string) disturbances {
	return list.where(func(d *disturbance) bool { return d.object == object })
}

// clears selects the CLEAR TOPICSTR commands that may have removed the publication.
func (v violation) clears() disturbances {
	return v.sincePut(clearTopic).of(v.message.destination.Topic).unrepairedAt(v.message.sent)
}

// thisOrLater tests the publication, and those that may have replaced it and disappeared before the oracle looked.
func (v violation) thisOrLater(match func(*message) bool) bool {
	return slices.ContainsFunc(v.w.messages[v.message.id:], func(m *message) bool {
		return m.destination == v.message.destination && !m.sent.After(v.at) && match(m)
	})
}
