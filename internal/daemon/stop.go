package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

// StopRequest asks a running manager to end.
type StopRequest struct {
	Mode store.StopMode
	Why  string // for the log: "SIGTERM", "a command"
}

// preemptGrace is what a preemptive stop waits for the tidy way before the process ends as it stands.
const preemptGrace = 2 * time.Second

var (
	stoppingWords = map[store.StopMode]string{store.Quiesce: lifecycle.StatusQuiescing, store.Immediate: lifecycle.StatusEndingNow,
		store.Preempt: lifecycle.StatusEndingHard}
	endedWords = map[store.StopMode]string{store.Quiesce: lifecycle.StatusEndedNormal, store.Immediate: lifecycle.StatusEndedNow,
		store.Preempt: lifecycle.StatusEndedHard}
)

// request hands a stop request over. One more than anybody needs is dropped: a stop is under way then.
func (d *daemon) request(r StopRequest) {
	select {
	case d.stops <- r:
	default:
	}
}

// serve says ready, and runs until a stop request, a failed store or a failed loop.
func (d *daemon) serve(ctx context.Context) error {
	d.group.Go("socket", func(context.Context) error { return d.web.Serve(d.sock) })
	d.group.Go("store files", d.watchStore)
	d.group.Go("watchdog", func(c context.Context) error { return d.notify.watchdog(c, d.alive) })
	if d.opt.Stops != nil {
		d.group.Go("signals", d.forward)
	}
	d.ready()
	first := StopRequest{Mode: store.Immediate}
	var fault error
	select {
	case first = <-d.stops:
	case <-ctx.Done():
		first.Why = "the caller"
	case <-d.store.Failed():
		if d.restartIfSteppedDown() {
			first = <-d.stops
			break
		}
		first = StopRequest{Mode: store.Preempt, Why: "the store"}
		fault = fmt.Errorf("%w: a write failed or a file was lost; run qmgrd check %s", qmdir.ErrStore, d.opt.Name)
		d.log.Error().Str(obs.FieldAMQ, "AMQ6119S").Msg("the store has failed; the queue manager is stopping")
	case <-d.group.Context().Done():
		if d.restartIfSteppedDown() {
			first = <-d.stops
			break
		}
		first.Why = "a loop"
		fault = context.Cause(d.group.Context())
		d.notify.stopping(lifecycle.StatusEndingNow) // the watchdog has ended with the other loops
		d.log.Error().Str(obs.FieldAMQ, "AMQ5008E").Err(fault).Msg("a queue manager component ended")
	}
	return errors.Join(fault, d.stop(first, fault))
}

// alive answers the watchdog. If the core is deadlocked it blocks, and systemd restarts the process.
//
// A stop is never cut short by the watchdog: saving NPMCLASS(HIGH) messages may hold the store for long.
func (d *daemon) alive() bool {
	if d.status.Load() != lifecycle.StatusRunning {
		return true
	}
	d.qm.Status()
	d.qm.Defined(qmgr.ClassListener, qmdir.PortListener)
	select {
	case <-d.store.Failed():
		return false
	default:
		return true
	}
}

// forward takes requests from outside.
func (d *daemon) forward(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case r, ok := <-d.opt.Stops:
			if !ok {
				return nil
			}
			d.request(r)
		}
	}
}

// sendAway breaks the connections of clients that connect again by themselves, if that was asked for.
func (d *daemon) sendAway() {
	if d.reconnect.Load() {
		d.clients.Reconnect()
	}
}

// stop ends the manager. Further requests while it ends can only make it quicker, or send clients away.
func (d *daemon) stop(r StopRequest, fault error) error {
	if d.instance != nil && d.instance.HasSuccessor() {
		d.reconnect.Store(true)
	}
	d.beginHandOver()
	d.status.Store(stoppingWords[r.Mode])
	d.log.Info().Str("why", r.Why).Msgf("queue manager %s: %s", d.opt.Name, stoppingWords[r.Mode])
	d.group.Go("quiesce clients", func(context.Context) error {
		d.clients.Quiesce()
		d.sendAway()
		return nil
	})
	d.group.Go("quiesce log", d.logQuiesce)
	d.act.RefuseIdle(r.Mode == store.Quiesce) // otherwise new clients can wait for the next start
	ctx, quicker := context.WithCancel(context.Background())
	defer quicker()
	type outcome struct {
		mode store.StopMode
		err  error
	}
	done := make(chan outcome, 1)
	go func() { done <- outcome{r.Mode, d.stopManager(ctx, r.Mode)} }()
	var hard <-chan time.Time
	if r.Mode == store.Preempt {
		hard = d.clk.After(preemptGrace)
	} else {
		hard = d.graceEnd(r)
	}
	mode := r.Mode
	for {
		select {
		case o := <-done:
			return d.ended(mode, errors.Join(o.err, fault) != nil, o.err)
		case <-hard:
			d.exit(store.Preempt, fault)
		case n := <-d.stops:
			d.sendAway()
			if hard == nil {
				hard = d.graceEnd(n)
			}
			if n.Mode <= mode {
				continue
			}
			mode = n.Mode
			d.status.Store(stoppingWords[mode])
			d.log.Info().Str("why", n.Why).Msgf("queue manager %s: %s", d.opt.Name, stoppingWords[mode])
			quicker()
			if mode == store.Preempt {
				d.exit(mode, fault)
			}
		}
	}
}

// graceEnd returns when a container's grace period is over, or nil if the request does not begin one.
func (d *daemon) graceEnd(r StopRequest) <-chan time.Time {
	if d.cfg.GracePeriod > 0 && r.Why == syscall.SIGTERM.String() {
		return d.clk.After(d.cfg.GracePeriod)
	}
	return nil
}

// faultCode is the exit code of a process that ends as it stands because of a fault; run's error gives the same.
const faultCode = 10

// exit ends the process as it stands: what was acknowledged is on disk.
func (d *daemon) exit(mode store.StopMode, fault error) {
	word, code := endedWords[mode], 0
	if fault != nil {
		word, code = lifecycle.StatusEndedCrashed, faultCode
	}
	d.services.SignalAll()
	_ = qmdir.WriteState(d.dir, qmdir.State{Status: word, PID: 0}) // the process ends whatever comes of it
	d.notify.stopping(word)
	d.opt.Exit(code)
}

// ended closes the doors that had to stay open while the manager was ending, so that status could be asked.
func (d *daemon) ended(mode store.StopMode, failed bool, err error) error {
	d.notify.stopping(stoppingWords[mode]) // the store is closed, and the watchdog ends here
	d.group.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	errs := []error{err}
	if mode == store.Preempt {
		errs = append(errs, d.web.Close())
	} else if serr := d.web.Shutdown(ctx); serr != nil && !errors.Is(serr, context.DeadlineExceeded) {
		errs = append(errs, serr)
	}
	d.sock.Close() // closed by Shutdown as a rule; this removes the file in any case
	d.listeners.CloseAll()
	d.services.StopAll()
	errs = append(errs, d.group.Wait())
	word := endedWords[mode]
	if failed {
		word = lifecycle.StatusEndedCrashed
	}
	if err != nil {
		d.log.Error().Str(obs.FieldAMQ, "AMQ7017E").Err(err).Msg("the queue manager did not shut down cleanly")
	}
	d.log.Info().Str(obs.FieldAMQ, "AMQ8004I").Msgf("queue manager %s ended: %s", d.opt.Name, word)
	if err := qmdir.WriteState(d.dir, qmdir.State{Status: word, PID: 0}); err != nil {
		d.log.Warn().Err(err).Msg("could not save the shutdown status")
	}
	d.notify.send(statusField(word))
	errs = append(errs, d.errlog.Close())
	return errors.Join(errs...)
}

// signalMode is what a signal asks for: SIGINT quiesces, SIGTERM ends at once, a second one preempts.
func signalMode(s os.Signal, n int) store.StopMode {
	switch {
	case n > 1:
		return store.Preempt
	case s == os.Interrupt:
		return store.Quiesce
	}
	return store.Immediate
}

// ForwardSignals turns signals into stop requests until ctx ends.
func ForwardSignals(ctx context.Context, sigs <-chan os.Signal) <-chan StopRequest {
	out := make(chan StopRequest)
	go func() {
		for n := 1; ; n++ {
			select {
			case <-ctx.Done():
				return
			case s := <-sigs:
				select {
				case out <- StopRequest{Mode: signalMode(s, n), Why: s.String()}:
				case <-ctx.Done():
					return
				}
			}
		}
	}()
	return out
}
