package sim

import (
	"strings"
	"time"
)

// The limits of moves and recoveries apply only where a queue manager has logged that they do.

// Log entries.
const (
	recoveryBegan     = "AMQ5830W"
	recoveryEnded     = "AMQ5831I"
	recoveryOverdue   = "AMQ5832W"
	neighborForgotten = "may be forgotten neighbors"
	notHeld           = "cannot be held, because"
	copySkipped       = "is unavailable or half full"
	confirmedSwitch   = "the move from parent"
	unconfirmedSwitch = "before the new route is confirmed"
)

func (w *world) noteChange(n *node, entry string) {
	for _, name := range []string{recoveryBegan, recoveryEnded, neighborForgotten, notHeld, copySkipped, unconfirmedSwitch} {
		if strings.Contains(entry, name) {
			w.locked(func() {
				w.logged = append(w.logged, &disturbance{name: name, node: n, subtree: w.nodesWhere(n.isAbove), period: w.period, began: time.Now()})
			})
		}
	}
}

func (w *world) loggedIn(period int, names ...string) disturbances {
	return w.logged.where(func(d *disturbance) bool { return d.period == period && d.is(names...) })
}

// publishedBeforeFirstContact reports whether the publisher had been replaced, and could not know that it had neighbors.
func (v violation) publishedBeforeFirstContact() bool {
	m := v.message
	return v.inTransit(recreate, restore).on(m.sender).begunBy(m.sent).exist() &&
		!v.w.loggedIn(m.period, recoveryBegan, recoveryEnded).on(m.sender).begunBy(m.sent).exist()
}

// missedTheBound reports whether a replaced queue manager has stopped waiting for a neighbor that it had forgotten.
func (v violation) missedTheBound() bool {
	return v.w.loggedIn(v.message.period, neighborForgotten).exist()
}

// afterUnconfirmedSwitch reports whether the publication may have had the epoch of such a switch, and had to cross it.
func (v violation) afterUnconfirmedSwitch() bool {
	disturbed := len(v.inTransit()) > 1 // a move alone must be confirmed
	return disturbed && v.w.loggedIn(v.message.period, unconfirmedSwitch).separating(v).begunBy(v.latestEpoch()).exist()
}

// movedBeforeFirstContact selects the changes of PARENT on re-created queue managers that did not know yet that they were.
func (w *world) movedBeforeFirstContact(period int) disturbances {
	return w.between(period, period, []string{move}).where(func(d *disturbance) bool {
		return w.between(period, period, []string{recreate}).on(d.node).begunBy(d.repaired).exist() &&
			!w.loggedIn(period, recoveryBegan).on(d.node).begunBy(d.repaired).exist()
	})
}

// latestEpoch returns the time up to which a child with a slow clock can take the publication for a later one.
func (v violation) latestEpoch() time.Time { return v.message.ended.Add(v.w.stampLead()) }
