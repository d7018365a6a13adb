package distpub

import (
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/distpub/recovery"
	"github.com/qmgrd/qmgrd/internal/network/distpub/routing"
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
func (e *Engine) checkRoom(p routing.Publication, length func() int) error {
	r := &e.view.Load().recovery
	if !r.mayWait() || pubsub.IsAdminTopic(p.Topic) {
		return nil
	}
	started := r.limit.start(e.m.Clock().Now())
	if started {
		e.pending.schedule()
	}
	if !r.Resumable || !p.Persistent || p.Replay {
		return nil
	}
	size, interested := length()+copyGrowth, e.m.Subscriptions().InterestedPeers(p.Topic)
	for _, f := range e.view.Load().Preview(live{e}, p, interested, e.m.Clock().Now()) {
		if blocked := e.findBlockage(r, f.Peer, len(f.Header)+size); blocked != nil {
			e.blocked.Store(blocked)
			e.pending.schedule()
			return errNoRoom
		}
	}
	return nil
}

// findBlockage returns nil if a persistent copy for a peer need not wait.
func (e *Engine) findBlockage(r *recovering, peer pubsub.Peer, length int) *blockedCopy {
	if !r.WaitsForRoom(peer) {
		return nil
	}
	queue, reason := e.m.Subscriptions().ForwardRefusal(peer.QMgr, length, routing.PersistentShare)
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
	r.Backlog, r.DrainBy = true, e.m.Clock().Now().Add(recovery.MaxHold)
	if r.hold == nil {
		r.hold = endedHold()
		e.updateView()
	}
	still := e.findBlockage(r, was.peer, was.length)
	switch {
	case still == nil:
	case e.queues.drained() && still.since.Sub(was.since) > retryDelay: // the publication was refused or backed out, or has expired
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
