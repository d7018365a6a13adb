package distpub

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

// A restored or re-created queue manager sends spare copies to the recorded neighbors that have not told it their subscriptions.
// It holds publications only while it may have forgotten a neighbor, or has no room for a persistent copy.

const (
	recoveryKey = "pubsub.1.recovery"
	// maxHold is the longest that a publication waits for a neighbor to report.
	maxHold = 5 * time.Minute
	// drainPoll is the interval between checks whether the held publications have left.
	drainPoll = 100 * time.Millisecond
)

// errHeld stops the reader of publications until the hold ends.
var errHeld = errors.New("publications are held during a recovery")

// recovery is the state of a recovery. The turn guards it, and each view has a copy.
type recovery struct {
	proxysub.Recovery
	awaited []pubsub.Peer // immutable; one without a name stands for the unknown members of its cluster
	holders []pubsub.Peer // those of them for which publications are held
	hold    *hold         // nil once the held publications have left
	limit   *limit        // set while Holding or Resumable
	// drainBy is set when the hold ends. New publications follow the held ones through the queue until it is empty, or until then.
	drainBy time.Time
	expired bool // the hold was ended by maxHold or RESET QMGR, and a neighbor may still be unknown
	heard   bool // a neighbor's message has arrived during the hold
}

type hold struct {
	ended chan struct{}

	// The turn guards these.
	logged, loggedUnknown bool
	loggedRoom            string
	senders               map[string]bool // the partners that have sent a message, and so exist
}

// endedHold returns a hold whose publications only have to leave.
func endedHold() *hold {
	h := &hold{ended: make(chan struct{})}
	close(h.ended)
	return h
}

// limit is the time of maxHold, which a hold shares with the waits for room that follow it.
type limit struct{ began atomic.Pointer[time.Time] }

// start reports false if the time is already running.
func (l *limit) start(now time.Time) bool { return l.began.CompareAndSwap(nil, &now) }

// loadRecovery resumes a recovery, or starts one after a restore.
func (e *Engine) loadRecovery(ctx context.Context) error {
	e.turn.Lock()
	defer e.turn.Unlock()
	stored := proxysub.Recovery{Self: proxysub.IncarnationOf(e.m.QmgrDef().Get("QMID"))}
	err := e.m.RangeState(store.TableMeta, []byte(recoveryKey), func(_, data []byte) error { return json.Unmarshal(data, &stored) })
	if err != nil {
		return err
	}
	mark, marked := backup.ReadMark(e.dir)
	usedByAnotherInstance := !mark.Time.IsZero() && stored.RestoredAt.After(mark.Time)
	if marked && !usedByAnotherInstance {
		_ = e.loadState(ctx) // maintainRelations repeats and reports a failure
		err = e.storeRecovery(ctx, e.afterRestore(stored, mark.Mode))
	} else {
		stored.Backlog = stored.Backlog || stored.Resumable // a wait for room is not stored
		e.enterPhase(stored)
	}
	if err != nil || !marked {
		return err
	}
	return backup.UnmarkRestored(e.dir)
}

// afterRestore returns the recovery with which restored data starts. Without recorded neighbors it holds nothing until one makes
// contact, because most such queue managers never had any.
func (e *Engine) afterRestore(stored proxysub.Recovery, mode backup.Mode) proxysub.Recovery {
	next := stored.Restored(e.relations.state.Epoch, e.m.Clock().Now())
	next.Moved = mode == backup.Move || mode == backup.NoHold
	trusted := next.Moved
	if mode == backup.Move && stored.Phase == proxysub.Holding { // the move does not remove the cause of that hold
		next.Moved, trusted = !e.holdsForAll(stored), stored.Trusted
	}
	if e.configuredParent() != "" || len(e.relations.state.Neighbors()) > 0 || e.sharesTopics() {
		next = next.Begin(stored.Self)
		next.Trusted = trusted
	} else {
		next.Predecessors = nil // or beginHold would take an earlier recovery for this one
	}
	return next
}

func (e *Engine) wasRestored(r proxysub.Recovery) bool {
	return r.Self != proxysub.IncarnationOf(e.m.QmgrDef().Get("QMID"))
}

// holdsForAll reports whether the data was restored with the hold on, so that every neighbor and partner must answer.
func (e *Engine) holdsForAll(r proxysub.Recovery) bool { return e.wasRestored(r) && !r.Moved }

// sharesTopics reports whether a cluster with other members has a topic.
func (e *Engine) sharesTopics() bool {
	shared := func(t directory.Topic) bool { return len(e.directory.Members(t.Cluster)) > 0 }
	return e.directory != nil && slices.ContainsFunc(e.directory.Topics(), shared)
}

// showsChange reports whether a message shows a relation or an epoch that the predecessor knew, and this queue manager does not.
func (v *view) showsChange(m *proxysub.Message) bool {
	toPredecessor := m.To != 0 && m.To != v.recovery.Self
	laterEpoch := m.Epoch() > v.State.Epoch && (toPredecessor || v.recovery.awaits(m.From))
	unknownRelation := toPredecessor && m.Cluster == "" && !v.State.Knows(m.From)
	return laterEpoch || unknownRelation
}

// beginsHold reports whether a message shows that data was lost.
func (v *view) beginsHold(m *proxysub.Message) bool {
	return v.recovery.IsNews(m.To) || v.recovery.Trusted && v.showsChange(m)
}

// checkAddressee starts a hold if that is due. The caller holds the turn.
func (e *Engine) checkAddressee(ctx context.Context, m *proxysub.Message) error {
	v := e.view.Load()
	if v.beginsHold(m) {
		if err := e.beginHold(ctx, m, v.showsChange(m)); err != nil {
			return err
		}
	}
	if progress, guessed := e.inquiries[m.From]; guessed && m.Cluster == "" {
		e.recovery.hold.senders[m.From] = true
		if progress == misnamed {
			e.inquiries[m.From] = asked
		}
	}
	if m.Receipt == nil && v.Linked[m.Sender()] { // a receipt has no epoch, so it could not show a change
		e.recovery.heard = true
	}
	return nil
}

func (e *Engine) beginHold(ctx context.Context, m *proxysub.Message, showsChange bool) error {
	next := e.recovery.Begin(m.To)
	knowsNoHierarchy := e.recovery.Phase == "" && e.relations.state.Epoch == 0
	// Once this queue manager has recovered, an unknown addressee comes from the sender's own backup. That is no reason to guess.
	senderIsOutdated := e.recovery.Phase == "" && len(e.recovery.Predecessors) > 0 && !showsChange && e.view.Load().Linked[m.Sender()]
	next.Moved = next.Moved || senderIsOutdated
	next.Trusted = (next.Trusted || knowsNoHierarchy || senderIsOutdated) && !showsChange && !e.holdsForAll(next)
	if state := e.relations.state; e.recovery.Phase != proxysub.Holding && state.Serving().Active {
		next.Remembers = state.Epoch // this parent may have delivered publications, so a forgotten one is left instead of resumed
	}
	if err := e.storeRecovery(ctx, next); err != nil {
		return err
	}
	if m.Cluster == "" {
		e.inquiries[m.From] = unasked
	}
	e.recovery.awaited = e.findAwaited()
	e.recovery.holders = e.findHolders(e.recovery.awaited)
	e.updateView()
	e.pending.schedule()
	return nil
}

func (e *Engine) storeRecovery(ctx context.Context, next proxysub.Recovery) error {
	value, _ := json.Marshal(next) // plain data always encodes
	err := e.m.SubmitState(qmgr.StateEntry{Table: store.TableMeta, Key: []byte(recoveryKey), Value: value}).Wait(context.WithoutCancel(ctx))
	if err == nil {
		e.enterPhase(next)
	}
	return err
}

// enterPhase begins or ends the hold.
func (e *Engine) enterPhase(next proxysub.Recovery) {
	r := &e.recovery
	switch was := r.Phase; {
	case next.Phase == proxysub.Holding && was != proxysub.Holding:
		*r = recovery{Recovery: next, hold: &hold{ended: make(chan struct{}), senders: map[string]bool{}}, limit: &limit{}}
		e.inquiries = map[string]inquiry{}
		e.resyncAll()
	case next.Phase != proxysub.Holding && was == proxysub.Holding:
		r.expired = len(e.unknown(r.holders)) > 0 || slices.ContainsFunc(r.Dismissed, e.isUnanswered)
		r.Recovery, r.holders, r.drainBy = next, nil, e.m.Clock().Now().Add(maxHold)
		e.endInquiries()
		e.resendAll() // with the probes that have waited
		r.awaited = e.findAwaited()
		e.updateView()
		close(r.hold.ended)
		e.pending.schedule()
	case next.Backlog && r.hold == nil: // after a restart
		*r = recovery{Recovery: next, hold: endedHold(), limit: &limit{}, drainBy: e.m.Clock().Now().Add(maxHold)}
	default:
		r.Recovery = next
	}
}

// maintainRecovery finds out who is still awaited, and moves on to the next phase.
func (e *Engine) maintainRecovery(ctx context.Context) error {
	r, now := &e.recovery, e.m.Clock().Now()
	e.maintainRoom()
	if r.Phase == "" && r.hold == nil {
		return nil
	}
	defer e.updateView()
	if r.Phase != proxysub.Holding && r.hold != nil && e.blocked.Load() == nil && (e.drained() || now.After(r.drainBy)) {
		r.hold, r.expired, r.Backlog = nil, false, false
		e.updateView() // at once, so that publishers add nothing to the queue that later publications would overtake
		e.repairLinks(e.newRequest(), func(pubsub.Peer) bool { return true })
		if err := e.storeRecovery(ctx, r.Recovery); err != nil {
			return err
		}
	}
	if r.Phase == "" {
		return nil
	}
	if err := e.inquire(ctx); err != nil {
		return err
	}
	awaited := e.findAwaited()
	if e.pending.has(taskReadClusters) && len(r.awaited) > 0 { // the links do not reflect the directory yet, and another run follows
		return nil
	}
	r.awaited, r.holders = awaited, e.findHolders(awaited)
	if r.Phase == proxysub.Holding && len(e.links) > 0 && len(e.unknown(awaited)) == len(awaited) {
		r.limit.start(now) // only partners remain, which may never answer
	}
	deadline := r.deadline()
	timeUp := !deadline.IsZero() && !now.Before(deadline)
	next := r.Advance(len(awaited), len(r.holders), timeUp || e.awaitsOnlyDeadParent(), e.relations.state.Epoch)
	e.logRecovery(next.Phase)
	if next.Phase == r.Phase && next.Resumable == r.Resumable {
		return nil
	}
	return e.storeRecovery(ctx, next)
}

// awaitsOnlyDeadParent reports whether a change of PARENT waits only for the backup's parent, which cannot be reached. All other
// partners have then answered, so none is a forgotten neighbor, and the hold can end without a loss.
func (e *Engine) awaitsOnlyDeadParent() bool {
	r, state := &e.recovery, e.relations.state
	p := state.Parent
	leaving := p.Active && !state.Moving() && p.Since <= r.Remembers && p.Name != e.configuredParent()
	return leaving && slices.Equal(r.holders, []pubsub.Peer{{QMgr: p.Name}}) && e.isDown(p.Name)
}

func (e *Engine) drained() bool {
	o := e.m.Lookup(qmgr.ClassQueue, qmgr.PublicationQueue)
	if o == nil || o.Queue == nil {
		return true
	}
	use := o.Queue.Use()
	return use.Depth == 0 && !use.Uncommitted
}

func (r *recovery) mayWait() bool { return r.Phase == proxysub.Holding || r.Resumable }

// deadline returns when all waiting ends. It is zero unless that time is running.
func (r *recovery) deadline() time.Time {
	if !r.mayWait() || r.limit.began.Load() == nil {
		return time.Time{}
	}
	return r.limit.began.Load().Add(maxHold)
}

// recoveryTimer fires when maintainRecovery has work that no message announces.
func (e *Engine) recoveryTimer() <-chan time.Time {
	switch r := &e.view.Load().recovery; {
	case r.hold != nil && r.Phase != proxysub.Holding && (e.blocked.Load() == nil || !r.Resumable):
		return e.m.Clock().After(drainPoll)
	case !r.deadline().IsZero():
		return e.m.Clock().After(retryDelay) // a channel may show its partner's name, or a transmission queue have room
	}
	return nil
}

// parentToFollow returns PARENT, unless its change must wait until the present parent is known. That wait has the limit of a hold.
func (e *Engine) parentToFollow() string {
	present, configured := e.relations.state.Parent.Name, e.configuredParent()
	if e.recovery.Phase != proxysub.Holding {
		return configured
	}
	if present != configured || e.relations.state.Moving() {
		e.recovery.limit.start(e.m.Clock().Now())
	}
	return present
}

// checkHold returns errHeld if a publication must stay on its queue.
func (e *Engine) checkHold(ctx context.Context, m *proxysub.Message) (err error) {
	if v := e.view.Load(); v.beginsHold(m) || v.recovery.Phase == proxysub.Holding {
		e.turn.Lock()
		err = e.checkAddressee(ctx, m)
		e.turn.Unlock()
	}
	if r := &e.view.Load().recovery; r.Phase == proxysub.Holding {
		r.limit.start(e.m.Clock().Now())
		e.pending.schedule()
		return errHeld
	}
	return err
}

func (e *Engine) awaitEndOfHold(ctx context.Context) {
	if h := e.view.Load().recovery.hold; h != nil {
		select {
		case <-h.ended:
		case <-ctx.Done():
		}
	}
	for e.blocked.Load() != nil && ctx.Err() == nil {
		clock.Sleep(ctx, e.m.Clock(), drainPoll)
	}
}
