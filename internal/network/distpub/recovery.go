package distpub

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/qmgrd/qmgrd/internal/network/distpub/hierarchy"
	"github.com/qmgrd/qmgrd/internal/network/distpub/proxysub"
	"github.com/qmgrd/qmgrd/internal/network/distpub/recovery"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

// The driver of package recovery: it finds the events, and carries out their effects. gate.go has the publishers' side.

const (
	recoveryKey = "pubsub.1.recovery"
	// drainPoll is the interval between checks whether the held publications have left.
	drainPoll = 100 * time.Millisecond
)

// stepRecovery applies an event. It adopts the new state, shows it to publishers, and then carries out the effects, so that
// released publications are routed by the new state. The caller holds the turn.
func (e *Engine) stepRecovery(ctx context.Context, event recovery.Event) error {
	effects, err := e.adoptRecovery(ctx, event)
	if err != nil {
		return err
	}
	e.updateView()
	for _, name := range effects.StopAsks {
		if x := e.exchanges.find(pubsub.Peer{QMgr: name}); x != nil && !e.relations.state.Knows(name) {
			x.relation.Reminder = hierarchy.Reminder{}
		}
	}
	if effects.BeginHold {
		e.resyncAll()
	}
	if effects.EndHold {
		e.resendAll() // with the probes that have waited
		close(e.holdEnded)
	}
	if effects.Repair {
		e.repairLinks(e.newRequest(), func(pubsub.Peer) bool { return true })
	}
	if effects.TickSoon {
		e.pending.schedule()
	}
	for _, name := range effects.Ask {
		if err := e.step(ctx, hierarchy.Repeat(name)); err != nil {
			return err
		}
	}
	if effects.Store == recovery.StoreLast {
		return e.storeRecovery(ctx, e.recovery)
	}
	return nil
}

// adoptRecovery is the only function that changes e.recovery. The state stays as it is if the new one must be stored, and cannot be.
func (e *Engine) adoptRecovery(ctx context.Context, event recovery.Event) (recovery.Effects, error) {
	next, effects := e.recovery.Step(event)
	for _, n := range effects.Notes {
		e.logRecovery(n)
	}
	if effects.Store == recovery.StoreFirst {
		if err := e.storeRecovery(ctx, next); err != nil {
			return recovery.Effects{}, err
		}
	}
	e.recovery = next
	if effects.BeginHold {
		e.holdEnded = make(chan struct{})
		e.reports.limitStarted.Store(nil) // that was the limit of an earlier hold
	}
	return effects, nil
}

func (e *Engine) storeRecovery(ctx context.Context, s recovery.State) error {
	e.updateBypass()
	value, _ := json.Marshal(s.Record(e.bypass.beforeRecovery || e.bypass.unlinked.Load())) // plain data always encodes
	return e.m.SubmitState(qmgr.StateEntry{Table: store.TableMeta, Key: []byte(recoveryKey), Value: value}).Wait(context.WithoutCancel(ctx))
}

// loadRecovery resumes a recovery, or starts one after a restore. There are no links yet on which an effect could act, and the first
// maintenance run publishes the state.
func (e *Engine) loadRecovery(ctx context.Context) error {
	e.turn.Lock()
	defer e.turn.Unlock()
	original := proxysub.IncarnationOf(e.m.QmgrDef().Get("QMID"))
	stored, startedBefore := recovery.Record{Self: original}, false
	err := e.m.RangeState(store.TableMeta, []byte(recoveryKey), func(_, data []byte) error {
		startedBefore = true
		return json.Unmarshal(data, &stored)
	})
	if err != nil {
		return err
	}
	mark, marked := backup.ReadMark(e.dir)
	usedByAnotherInstance := !mark.Time.IsZero() && stored.RestoredAt.After(mark.Time)
	var event recovery.Event = recovery.Started{Stored: stored, Original: original, Now: e.m.Clock().Now()}
	switch {
	case marked && !usedByAnotherInstance:
		if e.directory != nil {
			e.readClusters() // first, so that the members count as known if the state is lost
		}
		_ = e.loadState(ctx) // maintainRelations repeats and reports a failure
		event = recovery.Restored{Stored: stored, Original: original, How: restoreOf(mark.Mode), SharesTopics: e.sharesTopics(),
			Facts: e.recoveryFacts(false)}
	case startedBefore:
		e.bypass.resume(stored)
	default: // the start does not wait for the store, which may be full
		e.m.SubmitState(qmgr.StateEntry{Table: store.TableMeta, Key: []byte(recoveryKey), Value: []byte("{}")})
	}
	if _, err := e.adoptRecovery(ctx, event); err != nil || !marked {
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

// checkAddressee shows a message to the recovery, which begins a hold if the message shows a loss of data. The caller holds the turn.
func (e *Engine) checkAddressee(ctx context.Context, m *proxysub.Message) error {
	v := e.view.Load()
	if v.recovery.ShowsLoss(m, &v.State) {
		if err := e.stepRecovery(ctx, recovery.Loss{Message: m, Facts: e.recoveryFacts(true)}); err != nil {
			return err
		}
	}
	if !e.recovery.Holds() {
		return nil
	}
	return e.stepRecovery(ctx, recovery.Heard{Message: m, Linked: v.Linked[m.Sender()]})
}

// maintainRecovery applies what publishers have reported, and then looks at the queues and the peers.
func (e *Engine) maintainRecovery(ctx context.Context) error {
	if err := e.takeReports(ctx); err != nil {
		return err
	}
	if err := e.checkBacklog(ctx); err != nil || !e.recovery.Recovering {
		return err
	}
	if e.recovery.Holds() {
		inquire := recovery.Inquire{Enabled: e.relations.enabled, Facts: e.recoveryFacts(true), Channels: e.connectedChannels()}
		if err := e.stepRecovery(ctx, inquire); err != nil {
			return err
		}
	}
	facts := e.recoveryFacts(e.recovery.Holds())
	if e.pending.has(taskReadClusters) && len(e.recovery.Awaited) > 0 { // the links do not reflect the directory yet; another run follows
		return nil
	}
	err := e.stepRecovery(ctx, recovery.Tick{Facts: facts})
	if err != nil { // the phase stays, but the peers that have reported need no more spare copies
		return errors.Join(err, e.stepRecovery(ctx, recovery.Surveyed{Facts: facts}))
	}
	return nil
}

// checkBacklog ends a wait for room when its cause has gone, and the backlog when it has left.
func (e *Engine) checkBacklog(ctx context.Context) error {
	now := e.m.Clock().Now()
	if b := e.recovery.Blocked; b != nil {
		checked := recovery.RoomChecked{Refusal: e.refusal(b.Peer, b.Length), QueueEmpty: e.queues.drained(), Now: now}
		if err := e.stepRecovery(ctx, checked); err != nil {
			return err
		}
	}
	if !e.recovery.IsEnding() || e.reports.noRoom.Load() != nil {
		return nil
	}
	return e.stepRecovery(ctx, recovery.QueueChecked{Empty: e.queues.drained(), Now: now})
}

// recoveryTimer fires when maintainRecovery has work that no message announces.
func (e *Engine) recoveryTimer() <-chan time.Time {
	switch r := &e.view.Load().recovery; {
	case r.IsEnding():
		return e.m.Clock().After(drainPoll)
	case !r.Deadline.IsZero():
		return e.m.Clock().After(retryDelay) // a channel may show its partner's name, or a transmission queue have room
	}
	return nil
}

// parentToFollow returns PARENT, unless its change must wait until the present parent is known. That wait has the limit of a hold.
func (e *Engine) parentToFollow() string {
	present, configured := e.relations.state.Parent.Name, e.configuredParent()
	if !e.recovery.Holds() {
		return configured
	}
	if present != configured || e.relations.state.Moving() {
		e.startLimit(&e.recovery)
	}
	return present
}
