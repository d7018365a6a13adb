package distpub

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/network/distpub/recovery"
	"github.com/qmgrd/qmgrd/internal/network/distpub/routing"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

// The engine's side of package recovery: it stores the state, keeps the time, and holds the publications.

const (
	recoveryKey = "pubsub.1.recovery"
	// drainPoll is the interval between checks whether the held publications have left.
	drainPoll = 100 * time.Millisecond
)

// errHeld stops the reader of publications until the hold ends.
var errHeld = errors.New("publications are held during a recovery")

// recovering is the state of a recovery, with what publishers and the reader share of it. The turn guards it, and each view has a copy.
type recovering struct {
	recovery.State
	hold  *hold  // nil once the held publications have left
	limit *limit // set while Holding or Resumable
}

func (r *recovering) forRouting() routing.Recovery {
	needRoom := slices.DeleteFunc(slices.Clone(r.Awaited), func(p pubsub.Peer) bool { return !r.WaitsForRoom(p) })
	return routing.Recovery{Active: r.Phase != "", Awaited: r.Awaited, NeedRoom: needRoom, Expired: r.Expired}
}

type hold struct {
	ended chan struct{}

	// The turn guards these.
	logged, loggedUnknown bool
	loggedRoom            string
}

// endedHold returns a hold whose publications only have to leave.
func endedHold() *hold {
	h := &hold{ended: make(chan struct{})}
	close(h.ended)
	return h
}

// limit is the time of recovery.MaxHold, which a hold shares with the waits for room that follow it.
type limit struct{ began atomic.Pointer[time.Time] }

// start reports false if the time is already running.
func (l *limit) start(now time.Time) bool { return l.began.CompareAndSwap(nil, &now) }

// loadRecovery resumes a recovery, or starts one after a restore.
func (e *Engine) loadRecovery(ctx context.Context) error {
	e.turn.Lock()
	defer e.turn.Unlock()
	e.recovery.Original = proxysub.IncarnationOf(e.m.QmgrDef().Get("QMID"))
	stored, startedBefore := proxysub.Recovery{Self: e.recovery.Original}, false
	err := e.m.RangeState(store.TableMeta, []byte(recoveryKey), func(_, data []byte) error {
		startedBefore = true
		return json.Unmarshal(data, &stored)
	})
	if err != nil {
		return err
	}
	mark, marked := backup.ReadMark(e.dir)
	usedByAnotherInstance := !mark.Time.IsZero() && stored.RestoredAt.After(mark.Time)
	if marked && !usedByAnotherInstance {
		if e.directory != nil {
			e.readClusters() // first, so that the members count as known if the state is lost
		}
		_ = e.loadState(ctx) // maintainRelations repeats and reports a failure
		inBackup := recovery.State{Recovery: stored, Original: e.recovery.Original}
		err = e.storeRecovery(ctx, inBackup.AfterRestore(restoreOf(mark.Mode), e.sharesTopics(), e.recoveryFacts()))
	} else {
		if startedBefore {
			e.bypass.resume(stored)
		} else { // the start does not wait for the store, which may be full
			e.m.SubmitState(qmgr.StateEntry{Table: store.TableMeta, Key: []byte(recoveryKey), Value: []byte("{}")})
		}
		stored.Backlog = stored.Backlog || stored.Resumable // a wait for room is not stored
		e.enterPhase(stored)
	}
	if err != nil || !marked {
		return err
	}
	return backup.UnmarkRestored(e.dir)
}

func restoreOf(mode backup.Mode) recovery.Restore {
	switch mode {
	case backup.Move:
		return recovery.Move
	case backup.NoHold:
		return recovery.HoldOff
	}
	return recovery.HoldOn
}

// checkAddressee starts a hold if a message shows that one is due. The caller holds the turn.
func (e *Engine) checkAddressee(ctx context.Context, m *proxysub.Message) error {
	r, v := &e.recovery, e.view.Load()
	if v.recovery.ShowsLoss(m, &v.State) {
		if err := e.storeRecovery(ctx, r.Hold(m, e.recoveryFacts())); err != nil {
			return err
		}
		if m.Cluster == "" {
			r.State = r.AskAgain(m.From)
		}
		r.State = r.Survey(e.recoveryFacts())
		e.updateView()
		e.pending.schedule()
	}
	r.State = r.Heard(m, v.Linked[m.Sender()])
	return nil
}

func (e *Engine) storeRecovery(ctx context.Context, next proxysub.Recovery) error {
	e.updateBypass()
	next.Bypassed = e.bypass.beforeRecovery || e.bypass.unlinked.Load()
	value, _ := json.Marshal(next) // plain data always encodes
	err := e.m.SubmitState(qmgr.StateEntry{Table: store.TableMeta, Key: []byte(recoveryKey), Value: value}).Wait(context.WithoutCancel(ctx))
	if err == nil {
		e.enterPhase(next)
	}
	return err
}

// enterPhase adopts a recovery that has been stored.
func (e *Engine) enterPhase(next proxysub.Recovery) {
	r, before := &e.recovery, e.recovery.State
	var effect recovery.Effect
	r.State, effect = before.Enter(next, e.recoveryFacts())
	switch effect {
	case recovery.BeginHold:
		r.hold, r.limit = &hold{ended: make(chan struct{})}, &limit{}
		e.resyncAll()
	case recovery.EndHold:
		for name := range before.Inquired() { // a partner that has not answered gets no more reminders
			if x := e.exchanges.find(pubsub.Peer{QMgr: name}); x != nil && !e.relations.state.Knows(name) {
				x.relation.Reminder = hierarchy.Reminder{}
			}
		}
		e.resendAll()  // with the probes that have waited
		e.updateView() // first, because the released publications are routed by it
		close(r.hold.ended)
		e.pending.schedule()
	case recovery.DrainBacklog:
		r.hold, r.limit = endedHold(), &limit{}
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
	if r.Phase != proxysub.Holding && r.hold != nil && e.blocked.Load() == nil && (e.queues.drained() || now.After(r.DrainBy)) {
		r.hold, r.Expired, r.Backlog = nil, false, false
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
	facts := e.recoveryFacts()
	if e.pending.has(taskReadClusters) && len(r.Awaited) > 0 { // the links do not reflect the directory yet, and another run follows
		return nil
	}
	var outcome recovery.Outcome
	r.State, outcome = r.Step(facts)
	if outcome.StartLimit {
		r.limit.start(now)
	}
	e.logRecovery(outcome.Next.Phase, facts.Unknown(r.Holders))
	if !outcome.Changed {
		return nil
	}
	return e.storeRecovery(ctx, outcome.Next)
}

// inquire asks the partners whether they are forgotten neighbors.
func (e *Engine) inquire(ctx context.Context) error {
	if e.recovery.Phase != proxysub.Holding {
		return nil
	}
	facts := e.recoveryFacts()
	state, ask := e.recovery.Inquire(facts, e.relations.enabled)
	for _, d := range e.m.Definitions("*", qmgr.ClassChannel) {
		queue, partner, dropped := d.Get("XMITQ"), e.ChannelPartner(d.Name), false
		if partner != "" {
			state, dropped = state.Reached(queue, partner, facts)
		}
		if dropped {
			e.log.eventf(zerolog.WarnLevel, msgRecovering, "%s is not awaited, because its transmission queue leads to %s. "+
				"If it is a child behind that queue manager, it misses publications until it has answered", queue, partner)
		}
	}
	e.recovery.State = state
	var events []hierarchy.Event
	for _, name := range ask {
		events = append(events, hierarchy.Repeat(name))
	}
	return e.step(ctx, events...)
}

func (r *recovering) mayWait() bool { return r.Phase == proxysub.Holding || r.Resumable }

// deadline returns when all waiting ends. It is zero unless that time is running.
func (r *recovering) deadline() time.Time {
	if !r.mayWait() || r.limit.began.Load() == nil {
		return time.Time{}
	}
	return r.limit.began.Load().Add(recovery.MaxHold)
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
	v := e.view.Load()
	if e.showsForgotten(v, m) {
		e.turn.Lock()
		e.reportForgotten(m)
		e.turn.Unlock()
	}
	if v.recovery.ShowsLoss(m, &v.State) || v.recovery.Phase == proxysub.Holding {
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
