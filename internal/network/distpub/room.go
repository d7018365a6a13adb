package distpub

import (
	"fmt"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// A hold that has ended early resumes, for the rest of its time, while a persistent copy for an awaited neighbor has no room.

// copyGrowth allows for what a dry run leaves out of a copy, such as its entry number.
const copyGrowth = 64

var errNoRoom = fmt.Errorf("%w: a transmission queue has no room", errHeld)

// blockedCopy is the copy for whose transmission queue all persistent publications wait. It is immutable.
type blockedCopy struct {
	peer   pubsub.Peer
	length int
	queue  string // blank if the peer's name leads to no usable one
	reason mqi.RC
	since  time.Time
}

// checkRoom resumes the hold and returns errNoRoom if a publication must wait on the publication queue. Any publication starts the
// time limit. length returns that of the encoded publication.
func (r routing) checkRoom(topic string, length func() int) error {
	e, recovery := r.e, &r.e.view.Load().recovery
	if !recovery.mayWait() || pubsub.IsAdminTopic(topic) {
		return nil
	}
	started := recovery.limit.start(e.m.Clock().Now())
	if started {
		e.schedule()
	}
	if !recovery.Resumable || !r.persistent || r.replay {
		return nil
	}
	r.dry = true
	size := length() + copyGrowth
	for _, f := range r.route(topic, e.m.Subscriptions().InterestedPeers(topic)) {
		if f.Kind == pubsub.Owed {
			continue
		}
		if blocked := e.findBlockage(recovery, f.Peer, len(f.Header)+size); blocked != nil {
			e.blocked.Store(blocked)
			e.schedule()
			return errNoRoom
		}
	}
	return nil
}

// waitsForRoom reports whether a peer's transmission queue can resume the hold. With the hold on, RESET QMGR ends that too. With
// the hold off it is meant for a guess, which may have the name of a cluster member.
func (e *Engine) waitsForRoom(r *recovery, peer pubsub.Peer) bool {
	dismissed := r.isDismissed(peer) && e.holdsForAll(r.Recovery)
	return r.Resumable && slices.Contains(r.awaited, peer) && !dismissed
}

// findBlockage returns nil if a persistent copy for a peer need not wait.
func (e *Engine) findBlockage(r *recovery, peer pubsub.Peer, length int) *blockedCopy {
	if !e.waitsForRoom(r, peer) {
		return nil
	}
	queue, reason := e.m.Subscriptions().ForwardRefusal(peer.QMgr, length, persistentShare)
	if reason == 0 {
		return nil
	}
	return &blockedCopy{peer, length, queue, reason, e.m.Clock().Now()}
}

// holding reports whether publications may be waiting, which later ones must not overtake. It reads blocked first, because
// maintainRoom clears that only once the view has a hold.
func (e *Engine) holding() bool {
	return e.blocked.Load() != nil || e.view.Load().recovery.hold != nil
}

// maintainRoom ends the wait for room when its cause has gone. The publications then drain as after any hold.
func (e *Engine) maintainRoom() {
	r, was := &e.recovery, e.blocked.Load()
	if was == nil {
		return
	}
	r.Backlog, r.drainBy = true, e.m.Clock().Now().Add(maxHold)
	if r.hold == nil {
		r.hold = endedHold()
		e.updateView()
	}
	still := e.findBlockage(r, was.peer, was.length)
	switch {
	case still == nil:
	case e.drained() && still.since.Sub(was.since) > retryDelay: // the publication was refused or backed out, or has expired
		still = nil
	default:
		still.since = was.since
	}
	e.blocked.CompareAndSwap(was, still)
	if still != nil && r.hold.loggedRoom != still.describe() {
		r.hold.loggedRoom = still.describe()
		e.log.logf(zerolog.WarnLevel, msgRecovering, still.peer.QMgr, "this queue manager %s", r.hold.loggedRoom)
	}
}
