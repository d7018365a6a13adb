package distpub

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/network/distpub/recovery"
	"github.com/qmgrd/qmgrd/internal/network/distpub/routing"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// What a recovery does to publishers, and to the reader of the publication queue. Both read its state in the view.

// copyGrowth allows for what a dry run leaves out of a copy, such as its entry number.
const copyGrowth = 64

var (
	// errHeld makes a publication wait on the publication queue. It stops that queue's reader until awaitEndOfHold returns.
	errHeld   = errors.New("publications are paused during a resynchronization")
	errNoRoom = fmt.Errorf("%w: a transmission queue has no room", errHeld)
)

// reports holds the events that publishers cause, until the next maintenance run applies them. A publisher cannot apply them itself,
// because it must not wait for the turn.
type reports struct {
	limitStarted atomic.Pointer[time.Time]
	// noRoom is cleared only once the view shows the wait. So a publisher that reads it before the view sees the wait in one of them.
	noRoom atomic.Pointer[recovery.BlockedCopy]
}

// takeReports applies the reported events. The caller holds the turn.
func (e *Engine) takeReports(ctx context.Context) (err error) {
	if at := e.reports.limitStarted.Swap(nil); at != nil {
		err = e.stepRecovery(ctx, recovery.LimitStarted{At: *at})
	}
	if blocked := e.reports.noRoom.Load(); blocked != nil {
		err = errors.Join(err, e.stepRecovery(ctx, recovery.NoRoom{Copy: blocked, Now: e.m.Clock().Now()}))
		e.reports.noRoom.CompareAndSwap(blocked, nil) // a newer one stays
	}
	return err
}

// startLimit reports that the time limit of the waits starts now. It returns false if that has started already.
func (e *Engine) startLimit(r *recovery.State) bool {
	return r.Deadline.IsZero() && e.reports.limitStarted.CompareAndSwap(nil, new(e.m.Clock().Now()))
}

// gate returns errHeld if a publication must wait on the publication queue. queued says that it has been read from there.
// length returns that of the encoded publication.
func (e *Engine) gate(p routing.Publication, queued bool, length func() int) error {
	noRoom := e.reports.noRoom.Load() != nil
	r := &e.view.Load().recovery
	verdict := r.Gate(recovery.Publication{Topic: p.Topic, Persistent: p.Persistent, Replay: p.Replay, Queued: queued}, noRoom)
	switch verdict {
	case recovery.Pass:
		return nil
	case recovery.Hold:
		return errHeld
	}
	started := e.startLimit(r)
	if started {
		e.pending.schedule()
	}
	switch verdict {
	case recovery.HoldAndStartLimit: // the hold has begun since checkHold
		return errHeld
	case recovery.CheckRoom:
		return e.checkRoom(r, p, length()+copyGrowth)
	}
	return nil
}

// checkRoom reports the first copy of a publication that must wait for room, and then returns errNoRoom.
func (e *Engine) checkRoom(r *recovery.State, p routing.Publication, size int) error {
	interested, now := e.m.Subscriptions().InterestedPeers(p.Topic), e.m.Clock().Now()
	for _, f := range e.view.Load().Preview(live{e}, p, interested, now) {
		if !r.WaitsForRoom(f.Peer) {
			continue
		}
		length := len(f.Header) + size
		if refusal := e.refusal(f.Peer, length); refusal.Reason != 0 {
			e.reports.noRoom.Store(&recovery.BlockedCopy{Refusal: refusal, Peer: f.Peer, Length: length, Since: now})
			e.pending.schedule()
			return errNoRoom
		}
	}
	return nil
}

// refusal says why a persistent spare copy for a peer cannot be put. Its Reason is 0 if it can.
func (e *Engine) refusal(peer pubsub.Peer, length int) recovery.Refusal {
	queue, reason := e.m.Subscriptions().ForwardRefusal(peer.QMgr, length, routing.PersistentShare)
	return recovery.Refusal{QMgr: peer.QMgr, Queue: queue, Reason: reason}
}

// checkHold shows a received publication to the recovery, and returns errHeld if it must stay on its queue.
func (e *Engine) checkHold(ctx context.Context, m *proxysub.Message) (err error) {
	v := e.view.Load()
	if e.showsForgotten(v, m) {
		e.turn.Lock()
		e.reportForgotten(m)
		e.turn.Unlock()
	}
	if v.recovery.ShowsLoss(m, &v.State) || v.recovery.Holds() {
		e.turn.Lock()
		err = e.checkAddressee(ctx, m)
		e.turn.Unlock()
	}
	if r := &e.view.Load().recovery; r.Holds() {
		e.startLimit(r)
		e.pending.schedule()
		return errHeld
	}
	return err
}

// awaitEndOfHold returns when the publication queue may be read again.
func (e *Engine) awaitEndOfHold(ctx context.Context) {
	if v := e.view.Load(); v.recovery.Holds() {
		select {
		case <-v.holdEnded:
		case <-ctx.Done():
		}
	}
	for e.blockedCopy() != nil && ctx.Err() == nil {
		clock.Sleep(ctx, e.m.Clock(), drainPoll)
	}
}

// blockedCopy returns the copy for whose transmission queue publications wait, or nil.
func (e *Engine) blockedCopy() *recovery.BlockedCopy {
	if reported := e.reports.noRoom.Load(); reported != nil {
		return reported
	}
	return e.view.Load().recovery.Blocked
}

// holding reports whether publications may be waiting, which later ones must not overtake.
func (e *Engine) holding() bool {
	return e.reports.noRoom.Load() != nil || e.view.Load().recovery.HasBacklog()
}

// forRouting returns what package routing needs to know of a recovery.
func forRouting(r *recovery.State) routing.Recovery {
	needRoom := slices.DeleteFunc(slices.Clone(r.Awaited), func(p pubsub.Peer) bool { return !r.WaitsForRoom(p) })
	return routing.Recovery{Active: r.Recovering, Awaited: r.Awaited, NeedRoom: needRoom, Expired: r.Expired}
}
