package flow

import (
	"fmt"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/flow/aggr"
)

// The work for which an AGGREPLY node owns the unit of work: timeouts of aggregations and of unknown replies.

// event consumes aggregation state. It runs again in each new unit of work.
type event func(aggr.Aggregator) *aggr.Outcome

func (f *fanIn) serveTimers(w *worker) {
	for {
		timer := f.store.NextTimer(f.flow.running, f.name)
		if timer == nil {
			return
		}
		var measured int64
		deadline, isDeadline := timer.Deadline()
		if isDeadline {
			measured = f.awaitBacklog(deadline)
		}
		if f.flow.running.Err() != nil {
			f.store.ReleaseTimer(timer, 0)
			return
		}
		var minDelay time.Duration
		w.onDeferral = nil
		if timer.Completes() {
			w.onDeferral = func() { minDelay = deferredPause }
		}
		// An error has been logged, and leaves the timer's record queued for another try.
		outcome, _ := f.own(w, func(state aggr.Aggregator) *aggr.Outcome {
			outcome := state.Fire(timer)
			if !isDeadline {
				return outcome
			}
			if err := w.session.checkNoLateOutcome(measured); err != nil {
				w.session.tx.Fail(err)
				return &aggr.Outcome{}
			}
			return outcome
		})
		f.store.ReleaseTimer(timer, max(minDelay, retryDelay(outcome.Backouts+1)))
		w.pauseAfterGivingWay()
	}
}

// own processes an event. If its path fails, the work is backed out and the CATCH path gets a new unit of work.
func (f *fanIn) own(w *worker, consume event) (*aggr.Outcome, error) {
	w.awaitSpy()
	w.setBusy()
	defer w.finish()
	consumeEvent := consume
	consume = func(state aggr.Aggregator) *aggr.Outcome {
		w.forgetTakenRecords()
		return consumeEvent(state)
	}
	outcome := consume(f.in(w.session))
	if f.isPoison(outcome) {
		w.session.backout(false)
		w.releaseMemory()
		if outcome = f.sideline(w, consume); outcome != nil {
			return outcome, nil
		}
		outcome = consume(f.in(w.session))
	}
	err := f.deliver(w, outcome, nil)
	if err == nil || !w.backout(err) || !w.transactional || !f.node.wired("CATCH") {
		return outcome, err
	}
	outcome.Replies = nil
	w.memory.Restore(0)
	if err = f.deliver(w, consume(f.in(w.session)), err); err != nil {
		w.backout(err)
	}
	return outcome, err
}

// deliver propagates an outcome and commits. With the error of an earlier try it uses the CATCH terminal.
func (f *fanIn) deliver(w *worker, outcome *aggr.Outcome, earlier error) error {
	if earlier == nil && w.session.tx.Err() == nil {
		f.logDamage(outcome)
	}
	terminal := resultTerminals[outcome.Result]
	if terminal == "" || w.session.tx.Err() != nil {
		return w.commit()
	}
	environment := w.environment
	// An aggregation without replies counts as persistent, because its control record is. An HTTP request is not.
	err := w.begin(f.timeoutQueue(), outcome.Persistent() || len(outcome.Replies) == 0 && outcome.Caller.IsZero())
	if err != nil {
		return err
	}
	f.consumed(w, outcome.Replies)
	a := newAssembly(outcomeMessage(outcome)).withRequest(outcome.Caller)
	if earlier != nil {
		w.environment, w.origin, w.result = environment, w.originOfOutcome(outcome), outcome.ID
		err = w.catch(f.node, "CATCH", a, earlier)
	} else {
		f.logOutcome(outcome)
		err = f.propagate(w, outcome, a)
		if !w.transactional {
			err = w.catch(f.node, "CATCH", a, err)
		}
	}
	if err == nil {
		err = w.accountGot()
	}
	if err == nil {
		err = f.account(w, outcome)
	}
	if err != nil {
		return err
	}
	return w.commit()
}

func (f *fanIn) logOutcome(o *aggr.Outcome) {
	f.logUnknown(o)
	switch {
	case o.Result != aggr.TimedOut:
	case f.node.wired("TIMEOUT"):
		f.flow.logf(zerolog.InfoLevel, f.node, "aggregation %X timed out; %s", o.ID[:], describeLack(o))
	default:
		f.flow.logf(zerolog.WarnLevel, f.node, "aggregation %X timed out, and the TIMEOUT terminal is not wired; %s", o.ID[:], describeLack(o))
	}
}

// describeLack names the folders that a timeout lacks.
func describeLack(o *aggr.Outcome) string {
	var parts []string
	if len(o.Missing) > 0 || len(o.Unused) == 0 {
		parts = append(parts, fmt.Sprintf("missing replies: %q", folderList(o.Missing)))
	}
	if len(o.Unused) > 0 {
		parts = append(parts, fmt.Sprintf("%s: %q", unusedReplies, folderList(o.Unused)))
	}
	return strings.Join(parts, "; ")
}

func (f *fanIn) timeoutQueue() string { return aggr.QueueName(f.prefix, aggr.TimeoutQueue) }

func (f *fanIn) isPoison(o *aggr.Outcome) bool {
	if o.Backouts == 0 || o.Result == aggr.Nothing {
		return false
	}
	threshold := f.flow.engine.backoutThreshold(f.timeoutQueue())
	return threshold > 0 && o.Backouts >= threshold
}

// sideline moves the replies of a timeout that keeps failing, one at a time because they may not fit in memory together.
// If it cannot, it backs out and returns nil.
func (f *fanIn) sideline(w *worker, consume event) *aggr.Outcome {
	w.session.tx.OnReply = func(r *aggr.Reply) error {
		queue, err := w.session.sideline(f.timeoutQueue(), f.withSource(*r), orWait)
		f.flow.failures.movedTo(queue)
		r.Data = nil
		return err
	}
	o := consume(f.in(w.session))
	if w.session.tx.OnReply = w.admitReply; !f.isPoison(o) { // another thread came first
		w.session.backout(false)
		return nil
	}
	o.Result = aggr.Poisoned
	if err := w.session.commit(); err != nil {
		w.session.backout(false)
		f.flow.reportError(f.node, fmt.Errorf("a failing timeout stays on %s; set BOQNAME or DEADQ to a usable queue: %w", f.timeoutQueue(), err))
		return nil
	}
	f.flow.logf(zerolog.ErrorLevel, f.node, "BIP2649: a timeout of %s was backed out %d times; its %d replies are on the backout or dead-letter queue",
		f.name, o.Backouts, len(o.Replies))
	return o
}
