package sim

import (
	"slices"
	"time"
)

const (
	// punctual is how long a message may take on a healthy route.
	punctual = 30 * time.Second
	// retryTime is how long the channels to a queue manager may take to run again after its short stop.
	retryTime = 70 * time.Second
	// maxMove is how long a move waits for its new route to be confirmed.
	maxMove = 30 * time.Second
)

// checkPunctual judges the time that a message took to each receiver.
func (w *world) checkPunctual(m *message) {
	if m.kind == booking {
		w.checkDeadline(m)
	}
	if m.kind != remote && m.kind != published {
		return
	}
	for n, arrived := range m.arrived {
		free, known := w.routeFreeAt(m, n)
		if !known {
			continue
		}
		w.reach(punctualAfterRehost, free.Equal(m.sent) && w.between(m.period, m.period, []string{rehost}).begunBy(m.sent).exist())
		if arrived.Sub(free) > punctual {
			w.violate(tardy, n, m, "it took %v, of which the plan explains %v", arrived.Sub(m.sent), free.Sub(m.sent))
		}
	}
}

// routeFreeAt returns from when nothing delays a message. That is not known if a fault of its period may be on its route.
func (w *world) routeFreeAt(m *message, to *node) (free time.Time, known bool) {
	free = m.sent
	for _, d := range w.between(m.period, m.period, nil) {
		onRoute := d.node == m.sender || d.node == to || !d.offRoutes
		switch {
		case d.began.After(free.Add(punctual)), d.is(operationNames(flowOperations)...):
		case d.is(stops...) && !onRoute:
			if d.node.servesAsFormerParent(m, to) || d.node.gainsRouteTo(to, m) {
				free = later(free, d.silentUntil())
			}
		case d.is(replacements...):
			free = later(free, d.releases(m, to))
		default:
			return time.Time{}, false
		}
	}
	return free, true
}

// gainsRouteTo reports whether the subscriber's subtree first joined n between the put of a publication and its arrival.
func (n *node) gainsRouteTo(subscriber *node, m *message) bool {
	joins := n.w.between(m.period, m.period, []string{join}).begunBy(m.arrived[subscriber])
	return m.isPublication() && joins.where(func(j *disturbance) bool {
		enters := slices.Contains(j.subtree, subscriber) && !slices.Contains(j.subtree, m.sender)
		return enters && j.began.After(m.sent) && j.node.childOf == n.index
	}).exist()
}

// servesAsFormerParent reports whether a publication may pass n because a restored child's backup names n as the parent. If the hold
// times out before the present parent is heard, the child repeats its move, and n owns all epochs until that move switches.
func (n *node) servesAsFormerParent(m *message, to *node) bool {
	v := violation{w: n.w, node: to, message: m}
	return m.isPublication() && v.inTransit(restore).where(func(d *disturbance) bool {
		return slices.ContainsFunc(d.forgotten(), func(l link) bool {
			movedAway := l.child == d.node && d.saved.parents[l.child] == n && l.neighbor != n
			return movedAway && l.timedOut() && l.crossedBy(v) && m.sent.Before(d.heardBy(l.neighbor).Add(maxMove))
		})
	}).exist()
}

// releases returns when a replaced queue manager passes a message on at the latest.
func (d *disturbance) releases(m *message, to *node) time.Time {
	n, running := d.node, d.silentUntil()
	if !m.isPublication() || m.sender == n && (to == n || !m.persistent) {
		return running
	}
	timeUp, awaited := d.timeUp(m), running
	waitUntil := func(t time.Time) {
		if t.IsZero() || t.After(timeUp) {
			t = timeUp
		}
		awaited = later(awaited, t)
	}
	if d.awaitsBystander() {
		waitUntil(d.dismissed)
	}
	if d.guesses() || len(d.forgotten()) > 0 {
		waitUntil(d.heardBy(n.others()...))
	}
	if m.noRoomFor != nil {
		waitUntil(d.roomAt)
	}
	return awaited
}

// isOffRoutes reports whether n passes nothing on for others. The caller holds world.mu, or runs a drill.
func (n *node) isOffRoutes() bool {
	hasChild := slices.ContainsFunc(n.others(), n.isAbove)
	return isLeaf(n) || n.member && n.index > 1 && n.w.shape.route == "DIRECT" && !hasChild
}

// flowDelays are the operations that can hold up the fan-out or the fan-in, if they run on that queue manager.
var flowDelays = slices.Concat(stops, operationNames(flowOperations), []string{fillDisk, blockXmitQueue, deleteSystemQueue})

// failsFanOut reports whether a request can be refused, so that no aggregation is opened. One of them goes to the local queue ASK.
func (d *disturbance) failsFanOut() bool {
	return d.is(blockXmitQueue, deleteSystemQueue, fillDisk) || d.is(blockFlowInput) && d.object == "ASK"
}

// checkDeadline requires a booking's result by its timeout, whatever happens to the other queue managers and the channels.
func (w *world) checkDeadline(m *message) {
	arrived, found := m.arrived[m.sender]
	if !found || m.deadLettered {
		return
	}
	due := m.sent.Add(m.timeout() + punctual)
	for _, d := range w.between(m.period, m.period, nil) {
		switch {
		case d.began.After(due):
		case d.is(absences...), d.node == m.sender && d.node.member && d.is(refreshCluster, restore, recreate):
			return // the fan-out waits until the cluster knows each member
		case d.node == m.sender && !w.shape.deadQueue && d.failsFanOut():
			return // a booking that has failed blocks the fan-out until DEADQ is set
		case d.node == m.sender && d.is(flowDelays...):
			due = later(due, d.repaired.Add(m.timeout()+retryTime))
		}
	}
	w.reach(timeoutJudged, m.timedOut)
	if arrived.After(due) {
		w.violate(overdue, m.sender, m, "its timeout is %v, but its result took %v", m.timeout(), arrived.Sub(m.sent))
	}
}
