package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/store"
)

// StopRequest asks a queue manager to end.
type StopRequest = lifecycle.Stop

// ErrCancelled is for a caller of Run that needed the start to finish.
var ErrCancelled = errors.New("the queue manager was stopped before it was ready")

const (
	// preemptGrace is how long a preemptive stop may take before the process exits as it is.
	preemptGrace = 2 * time.Second
	// faultCode is the exit code of a process that does so after a fault.
	faultCode = 10
)

// awaitEnd returns when the process is leaving. Until then it watches for failures.
func (d *daemon) awaitEnd() {
	for s, changed := d.life.Watch(); !s.Leaving(); s, changed = d.life.Watch() {
		select {
		case <-changed:
		case <-d.store.Failed():
			if d.fail(storeFailure(d.opt.Name)) {
				d.log.Error().Str(obs.FieldAMQ, "AMQ6119S").Msg("the store has failed; the queue manager is stopping")
			}
		case <-d.group.Context().Done():
			err := context.Cause(d.group.Context())
			if d.fail(lifecycle.Failure{Stop: StopRequest{Mode: store.Immediate, Why: "a loop"}, Err: err}) {
				d.unit.Stopping() // so that systemd limits this stop
				d.log.Error().Str(obs.FieldAMQ, "AMQ5008E").Err(err).Msg("a queue manager component ended")
			}
		}
	}
}

func storeFailure(qm string) lifecycle.Failure {
	return lifecycle.Failure{Stop: StopRequest{Mode: store.Preempt, Why: "the store"},
		Err: fmt.Errorf("%w: a write failed or a file was lost; run qmgrd check %s", qmdir.ErrStore, qm)}
}

// fail reports a failure. It returns false if that is only an effect of a step-down.
func (d *daemon) fail(f lifecycle.Failure) bool {
	d.multi.fenceUnlessActive()
	if d.ha != nil && d.ha.explainsFailure() {
		d.life.Send(lifecycle.RoleLost{})
		return false
	}
	d.failure = f.Err
	d.life.Send(f)
	return true
}

// restart replaces or ends a process that has lost its role. If it returns, the process is stopping.
func (d *daemon) restart() {
	if d.ha != nil {
		d.ha.restart()
	} else {
		d.multi.fence()
	}
	d.failure = d.life.Send(storeFailure(d.opt.Name)).Fault // nil if a stop came first
}

// closeStore stops the queue manager, which closes the store. A start that was given up saves the NPMCLASS(HIGH) messages again,
// whatever the mode of the stop.
func (d *daemon) closeStore() (err error) {
	switch s := d.life.State(); {
	case s.Served:
		err = d.stopServing(s)
	case d.qm != nil:
		ctx, cancel := context.WithTimeout(context.Background(), stopGrace)
		defer cancel()
		err = d.qm.Stop(ctx, store.Immediate)
	default: // the definitions are unknown, and the store has only the nonpersistent messages that were saved
		err = d.store.Close(store.Immediate, func(store.QID) bool { return true })
	}
	_, d.messagesLost = errors.AsType[*store.KeepError](err)
	if link := d.ha.link(); link != nil && d.messagesLost {
		link.NoteUnsaved()
	}
	if err != nil && d.ha.steppedDown() { // as happens when all instances are stopped together
		d.log.Warn().Str(obs.FieldAMQ, "AMQ3204W").Err(err).Msg("the instance lost its role while it was stopping")
		return nil
	}
	return err
}

func (d *daemon) stopServing(s lifecycle.State) error {
	if d.ha != nil || d.multi != nil && d.multi.active.HasSuccessor() {
		d.life.Send(lifecycle.Reconnect{})
	}
	d.logStop(s)
	ctx, hurry := context.WithCancel(context.Background())
	defer hurry()
	d.stopper.Go(func() { d.followStop(s, hurry) })
	d.group.Go("quiesce clients", d.quiesceClients)
	d.group.Go("quiesce log", d.logQuiesce)
	d.act.RefuseIdle(s.Mode == store.Quiesce) // otherwise new clients can wait for the next start
	return d.qm.Stop(ctx, s.Mode)
}

func (p *process) logStop(s lifecycle.State) {
	p.log.Info().Str("why", s.Why).Msgf("queue manager %s: %s", p.opt.Name, s.Status())
}

// quiesceClients tells the clients of the stop. A later request can still ask them to reconnect.
func (d *daemon) quiesceClients(ctx context.Context) error {
	d.clients.Quiesce()
	for {
		s, changed := d.life.Watch()
		if s.Reconnect {
			d.clients.Reconnect()
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// followStop applies time limits and quicker requests to a stop, until the store is closed.
func (d *daemon) followStop(first lifecycle.State, hurry func()) {
	defer hurry()
	var limit <-chan time.Time
	mode, signals := first.Mode, 0
	if mode == store.Preempt {
		limit = d.clk.After(preemptGrace)
	}
	for s, changed := d.life.Watch(); s.Phase == lifecycle.Stopping; s, changed = d.life.Watch() {
		if limit == nil && s.Terminated && d.cfg.GracePeriod > 0 {
			limit = d.clk.After(d.cfg.GracePeriod)
		}
		if s.Signals > signals {
			signals = s.Signals
			d.log.Info().Msgf("signal %d received: %s", signals, signalAdvice(signals, s.Mode))
		}
		if s.Mode > mode {
			mode = s.Mode
			d.logStop(s)
			if mode == store.Preempt {
				d.exit(s)
			}
			hurry()
		}
		select {
		case <-changed:
		case <-limit:
			d.exit(s)
		}
	}
}

// exit ends the process at once. All acknowledged persistent work is on disk.
func (d *daemon) exit(s lifecycle.State) {
	status := s.Next(StopRequest{Mode: store.Preempt}).Next(lifecycle.Finished{}).Status()
	code := 0
	if s.Fault != nil {
		code = faultCode
	}
	d.services.SignalAll()
	state := qmdir.State{Status: status}
	if s.Mode != store.Preempt && d.store.Unsaved() {
		state.LossAt = d.clk.Now().UnixNano()
		d.log.Error().Str(obs.FieldAMQ, "AMQ7492E").
			Msg("MQ_GRACE_PERIOD ended before the NPMCLASS(HIGH) or delayed nonpersistent messages were saved, so some or all of them are lost")
	}
	d.multi.fenceUnlessActive()
	_ = qmdir.WriteState(d.dir, state) // the process ends in any case
	d.unit.Exiting(status)
	d.opt.Exit(code)
}

// recordEnding leaves the status for the time without a socket, in which the programs of services may still be ending.
func (d *daemon) recordEnding() {
	d.multi.fenceUnlessActive()
	state := qmdir.State{Status: lifecycle.StatusRunning, PID: os.Getpid(), Ending: d.life.State().Status()}
	_ = qmdir.WriteState(d.dir, state) // recordEnd reports a file that cannot be written
}

// recordEnd logs the end, and leaves it in the state file. A start that failed leaves the previous status there.
func (d *daemon) recordEnd(previous string) {
	s := d.life.Send(lifecycle.Finished{Err: errors.Join(d.failure, d.releaseErr)})
	state := qmdir.State{Status: s.Status()}
	if s.Served || d.ha != nil && !s.StartFailed() {
		state = state.OfThisRelease()
	}
	if d.messagesLost {
		state.LossAt = d.clk.Now().UnixNano()
	}
	if s.Served {
		state.Discarded = d.qm.Discards().Count(discard.Stopped)
	}
	if d.releaseErr != nil {
		d.log.Error().Str(obs.FieldAMQ, "AMQ7017E").Err(d.releaseErr).Msg("the queue manager did not shut down cleanly")
	}
	switch {
	case s.StartFailed():
		state.Status = previous
	case s.Served:
		d.log.Info().Str(obs.FieldAMQ, "AMQ8004I").Msgf("queue manager %s ended: %s", d.opt.Name, state.Status)
	case d.ha != nil:
		d.log.Info().Str(obs.FieldAMQ, "AMQ8004I").Str("why", s.Why).Msgf("the replica of queue manager %s ended", d.opt.Name)
	default:
		d.log.Info().Str(obs.FieldAMQ, "AMQ8004I").Str("why", s.Why).Msgf("queue manager %s ended before it was ready", d.opt.Name)
	}
	if err := qmdir.WriteState(d.dir, state); err != nil {
		d.log.Warn().Err(err).Msg("could not save the shutdown status")
	}
}
