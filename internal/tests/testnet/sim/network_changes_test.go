package sim

import (
	"regexp"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// A log entry can only narrow an excuse. The cause must be in the plan.

// Log entries.
const (
	recoveryBegan     = "AMQ5830W"
	recoveryEnded     = "AMQ5831I"
	recoveryOverdue   = "AMQ5832W"
	unownedEpoch      = "had not heard of an earlier change"
	confirmedSwitch   = "the move from parent"
	unconfirmedSwitch = "before the new route is confirmed"
)

var notedEntries = []string{recoveryBegan, recoveryEnded, unconfirmedSwitch, unownedEpoch}

func (w *world) noteChange(n *node, entry string) {
	for _, name := range notedEntries {
		if strings.Contains(entry, name) {
			w.locked(func() {
				w.logged = append(w.logged, &disturbance{name: name, node: n, subtree: w.nodesWhere(n.isAbove), period: w.period,
					began: timeOfChange(entry)})
			})
		}
	}
}

var earlierSwitch = regexp.MustCompile(unconfirmedSwitch + `.* since (\S+?Z)`)

// timeOfChange returns the present time, unless the entry gives the epoch of a switch that was noticed later.
func timeOfChange(entry string) time.Time {
	if found := earlierSwitch.FindStringSubmatch(entry); found != nil {
		return must(time.Parse(time.RFC3339Nano, found[1]))
	}
	return time.Now()
}

func (w *world) loggedIn(period int, names ...string) disturbances {
	return w.logged.where(func(d *disturbance) bool { return d.period == period && d.is(names...) })
}

// afterUnconfirmedSwitch reports whether the publication may have had the epoch of such a switch, and had to cross it.
// One that precedes a move to a new member has its own, narrower excuses.
func (v violation) afterUnconfirmedSwitch() bool {
	return !v.movesToNewMember().exist() && v.w.unconfirmedSwitches(v.message.period).separating(v).begunBy(v.latestEpoch()).exist()
}

// unconfirmedSwitches selects the logged ones whose move has met another disturbance. A move alone must be confirmed.
func (w *world) unconfirmedSwitches(period int) disturbances {
	disturbed := len(w.between(period, period, nil)) > 1
	return w.loggedIn(period, unconfirmedSwitch).where(func(s *disturbance) bool {
		repeatsMove := func(d *disturbance) bool { return d.sinceBackup(move).on(s.node).exist() }
		return disturbed && (w.between(period, period, []string{move}).on(s.node).exist() ||
			w.between(period, period, []string{restore}).on(s.node).where(repeatsMove).exist())
	})
}

// latestEpoch returns the time up to which a child with a slow clock can take the publication for a later one.
func (v violation) latestEpoch() time.Time { return v.message.ended.Add(v.w.stampLead()) }

// withheldAfterAJoin reports whether a subtree had just joined, after an earlier departure, and its top has withheld publications
// since the put.
func (v violation) withheldAfterAJoin() bool {
	departures := v.w.between(0, v.message.period, []string{leaveHierarchy, move})
	return v.w.loggedIn(v.message.period, unownedEpoch).separating(v).where(func(d *disturbance) bool {
		return !d.began.Before(v.message.sent) && v.inTransit(join).on(d.node).exist() && departures.begunBy(d.began).exist()
	}).exist()
}

// isWithheldDeadLetter reports whether the top of a subtree that has joined has dead-lettered a publication that it withheld.
func (v violation) isWithheldDeadLetter() bool {
	return v.isDeadLetter(mqi.MQRC_NO_SUBSCRIPTION) && v.w.loggedIn(v.period, unownedEpoch).on(v.node).exist() &&
		v.inPeriod(join).on(v.node).exist() && v.w.between(0, v.period, []string{leaveHierarchy, move}).exist()
}
