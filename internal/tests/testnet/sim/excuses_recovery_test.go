package sim

import (
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// These functions delimit the excuses for recoveries. Each needs a cause in the plan.

// noteReports finds the neighbors of replaced queue managers whose proxy subscriptions are in place, in both directions.
func (w *world) noteReports() {
	var running disturbances
	w.locked(func() {
		running = w.between(w.period, w.period, replacements).where(func(d *disturbance) bool { return !d.started.IsZero() })
	})
	for _, d := range running {
		for _, o := range d.node.others() {
			inPlace := d.node.forwardsTo(o) && o.forwardsTo(d.node)
			w.locked(func() {
				if inPlace && d.reported[o].IsZero() {
					d.reported[o] = time.Now()
				}
			})
		}
	}
}

// forwardsTo reports whether n has the other's proxy subscription, in the hierarchy or the cluster.
func (n *node) forwardsTo(other *node) bool {
	p, isOther := n.process.Load(), func(p pubsub.Peer) bool { return p.QMgr == other.name }
	return p != nil && slices.ContainsFunc(p.manager.Subscriptions().InterestedPeers("t/news/any"), isOther)
}

// crossedForgotten reports whether the publication needed a forgotten link that matches, before that neighbor had reported.
func (v violation) crossedForgotten(match func(link) bool) bool {
	m := v.message
	return v.inTransit(replacements...).where(func(d *disturbance) bool {
		return slices.ContainsFunc(d.forgotten(), func(l link) bool {
			reported := d.reported[l.neighbor]
			unreported := m.sent.Before(d.heardBy(l.neighbor)) && (reported.IsZero() || m.sent.Before(reported))
			return unreported && l.crossedBy(v) && match(l)
		})
	}).exist()
}

func (l link) timedOut() bool { return l.outwaitedBy(l.neighbor) }

func (v violation) atPublisher(l link) bool { return l.node == v.message.sender }

// isToNewerMember holds only with CLROUTE(DIRECT): otherwise a topic host chooses the members.
func (v violation) isToNewerMember(l link) bool {
	top := v.message.sender
	for top != nil && top != l.node {
		top = l.parents[top]
	}
	return top == l.node && l.is(restore) && !l.hold && l.child == nil && l.node.w.shape.route == "DIRECT"
}

// publishedBeforeFirstContact reports whether the publisher had been replaced, and could not know that it had neighbors.
func (v violation) publishedBeforeFirstContact() bool {
	m := v.message
	contacted := v.w.loggedIn(m.period, recoveryBegan, recoveryEnded).on(m.sender).begunBy(m.sent).exist()
	return !contacted && v.inTransit(replacements...).on(m.sender).begunBy(m.sent).where(func(d *disturbance) bool {
		return d.lacksNeighbors() && m.sent.Before(d.heardBy(d.node.others()...))
	}).exist()
}

// couldNotBeHeld reports whether the publisher was recovering, and had no usable queue to hold the publication on.
func (v violation) couldNotBeHeld() bool {
	m := v.message
	blocked := append(v.inTransit(blockSystemQueue, deleteSystemQueue).of(publicationQueue), v.inTransit(fillDisk)...)
	return v.inTransit(replacements...).on(m.sender).exist() && blocked.on(m.sender).begunBy(m.ended).unrepairedAt(m.sent).exist()
}

// strandedByTimeout reports whether a dead letter is a persistent publication that nobody is known to want, or a forgotten
// neighbor's, after a hold that a silent partner has outlasted.
func (v violation) strandedByTimeout() bool {
	m := v.message
	if !v.isDeadLetter(mqi.MQRC_UNKNOWN_REMOTE_Q_MGR, mqi.MQRC_CLUSTER_RESOLUTION_ERROR) || m == nil || !m.isPublication() {
		return false
	}
	return v.inPeriod(replacements...).on(v.node).where(func(d *disturbance) bool {
		forgotten := slices.ContainsFunc(d.forgotten(), link.timedOut)
		guessed := d.awaitsBystander() || d.guesses() && d.outwaitedBy(d.node.others()...)
		unwanted := m.persistent && (m.kind == unheard || m.kind == unwatched)
		membersUnknown := m.persistent && v.isDeadLetter(mqi.MQRC_CLUSTER_RESOLUTION_ERROR)
		unknown := func(l link) bool { return l.timedOut() && (l.crossedBy(v) || l.child == nil && membersUnknown) }
		return unwanted && (forgotten || guessed) && d.mayHaveHeld(m) || m.sender != v.node && slices.ContainsFunc(d.forgotten(), unknown)
	}).exist()
}

// replayStrandedByTimeout reports whether a dead letter is a persistent replay, after a hold that has ended with the cluster's members
// unknown. The application's message does not show that: a replay can return to its publisher, or have only a version.
func (v violation) replayStrandedByTimeout() bool {
	if !v.replay || !v.isDeadLetter(mqi.MQRC_CLUSTER_RESOLUTION_ERROR) {
		return false
	}
	return v.inPeriod(replacements...).on(v.node).where(func(d *disturbance) bool {
		return slices.ContainsFunc(d.forgotten(), func(l link) bool { return l.child == nil && l.timedOut() })
	}).exist()
}

// mayHaveHeld is false for a publication after the time limit, unless another fault can have postponed that.
func (d *disturbance) mayHaveHeld(m *message) bool {
	postpones := func(s *disturbance) bool { return s != d && !d.is(rehost) }
	return m.sent.Before(d.timeUp(m).Add(punctual)) || d.node.w.between(d.period, d.period, silencers).where(postpones).exist()
}

// lostForLackOfRoom reports whether a subscription that the backup lacks has missed a publication beyond the share of spare copies.
func (v violation) lostForLackOfRoom() bool {
	return v.isLostPublication() && v.message.kind == recent && v.message.noRoomFor == v.node
}

// skippedAfterTimeout reports whether the subscriber stayed silent and without room until the hold timed out. A received publication
// without another destination may use the whole transmission queue, so it does not count.
func (v violation) skippedAfterTimeout() bool {
	return v.inTransit(restore).where(func(d *disturbance) bool {
		return (d.node == v.message.sender || d.relayed == v.message.sender) && d.roomAt.IsZero()
	}).exist()
}
