package sim

import (
	"slices"
	"time"
)

// What the plan says about a restore or re-creation: whom the data has forgotten, and how long a partner can stay silent.
// Nothing here asks the queue manager, so a recovery that waits without a cause cannot excuse itself.

const (
	// maxHold is the time limit of a recovery's hold.
	maxHold = 5 * time.Minute

	// These follow from the defaults of channels.
	shortRetries  = 10 * time.Minute // SHORTRTY times SHORTTMR
	longRetryTime = 20 * time.Minute // LONGTMR
	receiveTime   = 6 * time.Minute  // after which a channel gives up on a connection
)

var (
	replacements    = []string{restore, recreate, rehost}
	relationChanges = []string{join, move, leaveHierarchy}
	// silencers can keep a queue manager from hearing or answering another.
	silencers = slices.Concat(stops, absences, []string{fillDisk, cut, resetConnections, stopChannel, stopTrigger, suspend, changePSMode,
		blockSystemQueue, blockXmitQueue, deleteSystemQueue, loseState, readdress})
)

// replacement is the part of a disturbance that only a restore or re-creation has.
type replacement struct {
	saved     *savedCopy // nil for a re-creation
	hold      bool       // restore --hold
	started   time.Time
	dismissed time.Time           // when the operator ended the wait for the bystanders
	reported  map[*node]time.Time // when a publisher first found the proxy subscriptions between the two in place

	unaware bool      // the first neighbor to be heard has missed a join since the backup
	relayed *node     // a publisher whose publications also go on to a topic host
	roomAt  time.Time // when the operator made room for a silent neighbor's copies
}

// currentParents has an entry for each child that has joined. The caller holds world.mu.
func (w *world) currentParents() map[*node]*node {
	parents := map[*node]*node{}
	for _, child := range w.nodesWhere(hasParent) {
		parents[child] = child.parent
	}
	return parents
}

// sinceBackup selects what the data of a replaced queue manager lacks, up to its start.
func (d *disturbance) sinceBackup(names ...string) disturbances {
	list := d.node.w.between(0, d.period, names).begunBy(d.started)
	if d.saved == nil {
		return list
	}
	return list.unrepairedAt(d.saved.taken)
}

// lacksNeighbors reports whether the data gives no sign of a hierarchy or cluster.
func (d *disturbance) lacksNeighbors() bool {
	n := d.node
	related := func(o *node) bool { return d.saved.parents[o] == n || d.saved.parents[n] == o }
	return d.saved == nil || !n.member && !slices.ContainsFunc(n.others(), related)
}

// link is the relation between a replaced queue manager and a neighbor.
type link struct {
	*disturbance
	neighbor *node
	child    *node // one of the two; nil in a cluster
}

// forgotten lists the neighbors that the data does not record.
func (d *disturbance) forgotten() (links []link) {
	n := d.node
	for _, o := range n.others() {
		l := link{disturbance: d, neighbor: o}
		var changes disturbances
		switch {
		case d.parents[o] == n:
			l.child, changes = o, d.sinceBackup(relationChanges...).on(o)
		case d.parents[n] == o:
			l.child, changes = n, d.sinceBackup(relationChanges...).on(n)
		case n.member && o.member:
			changes = d.sinceBackup(leaveCluster, removeMember, joinCluster).on(n, o)
		default:
			continue
		}
		if d.saved == nil || changes.exist() {
			links = append(links, l)
		}
	}
	return links
}

// crossedBy reports whether the route from the publisher to the subscriber may use the link.
func (l link) crossedBy(v violation) bool {
	divides := func(top *node) bool {
		side := &disturbance{period: l.period, subtree: v.w.nodesWhere(func(o *node) bool {
			for o != nil && o != top {
				o = l.parents[o]
			}
			return o == top
		})}
		return disturbances{side}.separating(v).exist()
	}
	if l.child != nil {
		return divides(l.child)
	}
	return divides(l.neighbor) && (divides(l.node) || v.w.shape.route == "TOPICHOST")
}

// silentUntil returns when a disturbance can no longer keep a message from being answered.
func (d *disturbance) silentUntil() time.Time {
	lasted := d.repaired.Sub(d.began)
	switch {
	case d.is(restore, recreate) && !d.node.member: // the operator has started its channels
		return d.repaired
	case lasted > shortRetries-retryTime:
		return d.repaired.Add(longRetryTime + retryTime)
	case d.is(crash, cut, resetConnections):
		return d.repaired.Add(receiveTime + retryTime)
	case d.is(blockSystemQueue, deleteSystemQueue, blockXmitQueue, fillDisk): // reminders come at doubling intervals
		return d.repaired.Add(lasted + retryTime)
	}
	return d.repaired.Add(retryTime)
}

// heardBy returns when a replaced queue manager has heard from the partners at the latest.
func (d *disturbance) heardBy(partners ...*node) time.Time {
	w, involved := d.node.w, append(slices.Clone(partners), d.node)
	if d.node.member { // it may need the full repositories to find the others
		involved = append(involved, w.nodes[:2]...)
	}
	by := d.started
	for _, s := range w.between(d.period, d.period, silencers).on(involved...) {
		elsewhere := s.is(cut, resetConnections, stopTrigger) && !slices.Contains(involved, s.other)
		if !elsewhere && s.began.Before(by.Add(punctual)) {
			by = later(by, s.silentUntil())
		}
	}
	return by.Add(punctual)
}

// outwaitedBy reports whether one of the partners can have stayed silent until the hold timed out.
func (d *disturbance) outwaitedBy(partners ...*node) bool {
	return d.heardBy(partners...).After(d.started.Add(maxHold))
}

// guesses reports whether the queue manager has a reason to take its partners for forgotten children.
func (d *disturbance) guesses() bool {
	w := d.node.w
	changes := w.between(0, d.period, operationNames(hierarchyOperations))
	rejoins := func(r *disturbance) bool { return r.parents[r.node] != nil }
	changes = append(changes, d.sinceBackup(recreate).where(rejoins)...)
	resumesRelation := func(r *disturbance) bool {
		return slices.ContainsFunc(r.forgotten(), func(l link) bool { return l.child != nil })
	}
	changes = append(changes, d.sinceBackup(restore).where(resumesRelation)...)
	beginsEpoch := func(loss *disturbance) bool { return loss.node.member } // any other with neighbors has a stored epoch
	changes = append(changes, w.between(0, d.period, []string{loseState}).of(stateQueue).where(beginsEpoch)...)
	if d.saved == nil {
		return len(d.parents) > 0 || changes.exist()
	}
	return d.hold || changes.unrepairedAt(d.saved.taken).exist()
}

// awaitsBystander reports whether one of its guesses never answers.
func (d *disturbance) awaitsBystander() bool {
	kinds := d.node.w.shape.bystanders
	return d.guesses() && slices.Contains(kinds, silentPartner) || d.hold && len(kinds) > 0
}

// timeUp returns when the hold has timed out at the latest. The first publication starts its time, and m is one.
func (d *disturbance) timeUp(m *message) time.Time {
	w, first := d.node.w, m
	for _, earlier := range w.messages[:m.id] {
		met := earlier.sent.After(d.started) && earlier.received[d.node] > 0
		if met && earlier.kind == published && earlier.persistent && !earlier.expires {
			first = earlier
			break
		}
	}
	return later(first.ended, d.silentUntil()).Add(maxHold)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
