package channel

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// minRetryWait keeps SHORTTMR(0) from spinning.
const minRetryWait = 50 * time.Millisecond

// agent is one instance of a channel: the message channel agent.
type agent struct {
	e   *Engine
	ch  *channel
	typ chlType
	key string
	job uint32
	// singleBatches is the number of batches still to be limited to one message, because the disk was full or a batch
	// was refused.
	singleBatches int
	limit         batchLimit
	blocked       bool        // the last attempt failed on an undeliverable message, which urgent messages can pass
	draining      atomic.Bool // a receiver has sent its closing status
	restart       atomic.Bool // a successor is to start when the agent has stopped

	forced         context.Context // ends when the agent must stop at once
	stopping       context.Context // ends when it must stop after the current batch, or at once
	abort, quiesce context.CancelCauseFunc
	wake           chan struct{} // ends a wait before the next call
	done           chan struct{}

	mu     invariants.Mutex // a leaf
	status status
}

// newAgentLocked registers an agent. Its owner must call finish.
func (e *Engine) newAgentLocked(ch *channel, typ chlType, key string, state State) *agent {
	e.lastJob++
	a := &agent{e: e, ch: ch, typ: typ, key: key, job: e.lastJob, wake: make(chan struct{}, 1), done: make(chan struct{}),
		status: status{endpoint: endpoint{name: ch.name}, state: state, started: e.clk.Now()}}
	a.forced, a.abort = context.WithCancelCause(context.Background())
	a.stopping, a.quiesce = context.WithCancelCause(a.forced)
	ch.agents[key] = a
	e.wg.Add(1)
	return a
}

// launch starts a calling agent unless the channel is stopped or has one. A dormant agent first waits for a message.
func (e *Engine) launch(ch *channel, typ chlType, dormant bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.running || ch.control.Stopped || ch.agents[""] != nil {
		return
	}
	a := e.newAgentLocked(ch, typ, "", Binding)
	if dormant {
		a.status.state = Inactive
	}
	go func() {
		defer a.finish()
		select {
		case <-e.ready:
		case <-a.stopping.Done():
			return
		}
		if !dormant || a.awaitMessage(mqi.ID{}, nil) {
			a.keepCalling()
		}
	}()
}

// launchNow starts a calling agent, or ends the wait of the one there is.
func (e *Engine) launchNow(ch *channel, typ chlType) {
	for _, a := range e.agentsOf(ch) {
		a.endWait()
	}
	e.launch(ch, typ, false)
}

func (a *agent) endWait() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// RetryNow brings forward the next attempt of the retrying channels that have sent messages to a queue manager.
func (e *Engine) RetryNow(manager string) {
	for _, ch := range e.all() {
		var hasSent bool
		e.locked(func() { _, hasSent = ch.saved[manager] })
		for _, a := range e.agentsOf(ch) {
			if state := a.snapshot().state; hasSent && (state == Retrying || state == Binding) { // that call may be to the old host
				a.endWait()
			}
		}
	}
}

// keepCalling runs sessions until one ends normally or the retries are used up.
func (a *agent) keepCalling() {
	for {
		select {
		case <-a.wake: // this attempt serves the request
		default:
		}
		d := a.e.definition(a.ch.name)
		if d == nil || d.typ != a.typ {
			a.e.locked(func() { a.ch.onDemand = false })
			a.reportEnd(undefined.because("there is no %s channel of that name", a.typ), mqi.MQRQ_CHANNEL_STOPPED_ERROR)
			return
		}
		err := a.e.guard(func() error { return a.attempt(d) })
		f := classify(cmp.Or(context.Cause(a.stopping), err))
		if f.normal() || !a.typ.sends() {
			a.reportEnd(f, mqi.MQRQ_CHANNEL_STOPPED_ERROR)
			return
		}
		if !a.retry(d, f) {
			return
		}
	}
}

// attempt calls the partner and runs one session. It never returns nil.
func (a *agent) attempt(d *definition) error {
	a.update(func(st *status) {
		st.connName, st.xmitQ, st.started = d.text("CONNAME"), d.xmitQ, a.e.clk.Now()
		st.startedWith, st.calls = d.stored(), true
	})
	if err := cmp.Or(d.supported(), a.switchQueue(d), a.e.checkXmitQ(d)); err != nil {
		return err
	}
	state, user := Binding, ""
	if a.typ == typeRequester {
		state, user = Requesting, d.text("MCAUSER")
	}
	a.enter(state)
	s, err := a.callPartner(d)
	if err != nil {
		return err
	}
	if s.peer.typ == typeSender && a.typ == typeRequester {
		err = endedNormally.because("the sender will call back")
	} else if s.user, err = a.e.qm.Access().ChannelIdentity(a.stopping, d.name, user); err == nil {
		err = s.run(a)
	}
	s.close(err)
	return err
}

// retryWait returns the wait after the nth consecutive failure, or false if no retry is left.
func (d *definition) retryWait(n int) (time.Duration, bool) {
	timer := "LONGTMR"
	switch short := d.number("SHORTRTY"); {
	case n > short+d.number("LONGRTY"):
		return 0, false
	case n == 1:
		return 0, true
	case n <= short:
		timer = "SHORTTMR"
	}
	return max(d.duration(timer, time.Second), minRetryWait), true
}

// retry reports a failure and waits for the next attempt. It returns false if there is none.
func (a *agent) retry(d *definition, f *failure) bool {
	a.update(func(st *status) { st.failures, st.lastErr, st.refused = st.failures+1, f, f.undeliverable() })
	wait, ok := d.retryWait(a.snapshot().failures)
	if !ok || f.kind == exitNamed {
		a.reportEnd(f, mqi.MQRQ_CHANNEL_STOPPED_DISABLED)
		a.ch.command.Lock()
		defer a.ch.command.Unlock()
		a.quiesce(f)
		a.logError(a.e.markStopped(changelog.Actor{}, a.ch, d))
		a.e.logf(a.snapshot().endpoint, disabled.id, "is stopped and will not retry. Fix the cause, then use START CHANNEL")
		return false
	}
	a.reportEnd(f, mqi.MQRQ_CHANNEL_STOPPED_RETRY)
	retryAt := a.e.clk.Now().Add(wait)
	a.update(func(st *status) { st.retryAt = retryAt })
	a.enter(Retrying)
	if !a.awaitRetry(wait) {
		a.reportEnd(classify(context.Cause(a.stopping)), mqi.MQRQ_CHANNEL_STOPPED_ERROR)
		return false
	}
	return true
}

// awaitRetry reports whether the next attempt is due, rather than the end of the agent.
func (a *agent) awaitRetry(wait time.Duration) bool {
	due := a.e.clk.After(wait)
	if a.blocked && a.typ == typeClusterSender {
		a.blocked = false
		return a.awaitMessage(CorrelID(a.ch.name), due)
	}
	select {
	case <-due:
	case <-a.wake:
	case <-a.stopping.Done():
	}
	return a.stopping.Err() == nil
}

// finish unregisters the agent, and lets waiting messages start the channel again.
func (a *agent) finish() {
	defer a.e.wg.Done()
	defer close(a.done)
	adopted := errors.Is(context.Cause(a.stopping), errAdopted)
	a.abort(nil)
	state := a.unregister()
	if state == Binding { // its successor reports from now on
		return
	}
	a.enter(state)
	switch {
	case a.typ == typeClusterSender:
		a.e.launchOnDemand(a.ch)
	case a.typ.sends() && !adopted:
		a.e.qm.Retrigger(a.snapshot().xmitQ)
	}
}

// unregister returns the channel's new state. That is Binding if it has launched a successor for an accepted START CHANNEL.
func (a *agent) unregister() State {
	e, ch := a.e, a.ch
	ch.command.Lock()
	defer ch.command.Unlock()
	remove := func() { delete(ch.agents, a.key) }
	stopped := e.controlOf(ch).Stopped
	if a.restart.Load() && !stopped {
		e.locked(remove)
		e.launch(ch, a.typ, false)
		return Binding
	}
	defer e.locked(remove)
	if stopped {
		return Stopped
	}
	if !errors.Is(context.Cause(a.stopping), errShutdown) {
		a.logError(e.markEnabled(changelog.Actor{}, ch, false))
	}
	return Inactive
}

func (a *agent) logError(err error) {
	if err != nil {
		a.e.logf(a.snapshot().endpoint, endedAbnormally.id, "cannot save its state: %v", err)
	}
}

func (a *agent) update(change func(*status)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change(&a.status)
}

func (a *agent) snapshot() (st status) {
	a.update(func(current *status) { st = *current })
	return st
}

// enter changes the state, and tells the cluster.
func (a *agent) enter(state State) {
	a.update(func(st *status) { st.state = state })
	a.tellCluster()
}

// endRefusal notes that no undeliverable message holds up the channel.
func (a *agent) endRefusal() {
	var refused bool
	if a.update(func(st *status) { refused, st.refused = st.refused, false }); refused {
		a.tellCluster()
	}
}

func (a *agent) tellCluster() {
	if a.typ == typeClusterSender && a.e.cluster != nil {
		a.e.cluster.Changed(a.e.changeOf(a.ch, a.snapshot()))
	}
}
