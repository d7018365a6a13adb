package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/clock"
	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/standby"
	"github.com/qmgrd/qmgrd/internal/store"
	"github.com/qmgrd/qmgrd/internal/web"
)

// The status of a multi-instance queue manager on a host that does not run its active instance.
const (
	StatusStandby   = "Running as standby"
	StatusElsewhere = "Running elsewhere"
)

// acquire takes the queue manager's lock. With Options.Standby it waits for it, and returns standby.ErrEnded if it is stopped first.
func (d *daemon) acquire(ctx context.Context) (err error) {
	if !d.opt.Standby {
		if err := refuseIfStandby(d.dir, d.opt.Name); err != nil {
			return err
		}
		d.lock, err = lock(d.dir, d.opt.Name)
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	group := obs.NewGroup(ctx, d.standbyLog())
	group.Go("watchdog", d.answerWatchdog)
	group.Go("signals", func(ctx context.Context) error {
		select {
		case r := <-d.opt.Stops:
			d.request(r) // in case this instance has just become active
			cancel(standby.ErrEnded)
		case <-ctx.Done():
		}
		return nil
	})
	d.instance, err = standby.Acquire(ctx, standby.Options{Dir: d.dir, Clock: d.clk, TryLock: d.tryLock, Waiting: d.becomeStandby})
	cancel(nil)
	_ = group.Wait() // neither loop fails
	switch {
	case err == nil:
		d.lock = d.instance
	case errors.Is(err, standby.ErrNotPermitted), errors.Is(err, standby.ErrEnding):
		err = fmt.Errorf("%w: %s: %w", ErrRunning, d.opt.Name, err)
	}
	return err
}

// standbyLog is the log of an instance that does not own the queue manager's directory.
func (d *daemon) standbyLog() *zerolog.Logger {
	return obs.NewLogger(d.opt.StandbyLog, d.opt.LogLevel, d.opt.Name, nil)
}

// refuseIfStandby fails while a standby waits, because the lock is free for a moment before each takeover.
func refuseIfStandby(dir, qm string) error {
	if _, waiting := standby.Instances(dir); waiting != nil {
		return fmt.Errorf("%w: %s has a standby instance on %s", ErrRunning, qm, waiting.Host)
	}
	return nil
}

// startOrTakeOver is start. A standby has told systemd that it is ready, so it must answer the watchdog throughout a long recovery.
func (d *daemon) startOrTakeOver(ctx context.Context) error {
	if d.wasStandby {
		d.notify.send(statusField(StatusStarting + " as the active instance"))
		group := obs.NewGroup(ctx, d.standbyLog())
		group.Go("watchdog", d.answerWatchdog)
		defer group.Wait()
		defer group.Stop()
	}
	return d.start(ctx)
}

func (d *daemon) answerWatchdog(ctx context.Context) error {
	return d.notify.watchdog(ctx, func() bool { return true })
}

func (d *daemon) tryLock() (io.Closer, error) {
	held, err := lock(d.dir, d.opt.Name)
	if errors.Is(err, ErrRunning) {
		return nil, nil
	}
	return held, err
}

func (d *daemon) becomeStandby() {
	d.wasStandby = true
	d.standbyLog().Info().Str(obs.FieldAMQ, "AMQ8060I").
		Msgf("queue manager %s started as a standby instance", d.opt.Name)
	d.notify.send("READY=1\nSTATUS=" + StatusStandby)
	if d.opt.OnStandby != nil {
		d.opt.OnStandby()
	}
}

// addMultiInstance reports that a standby is permitted, and ends the process if another instance has taken over.
func (d *daemon) addMultiInstance(f *features) error {
	if d.instance == nil {
		return nil
	}
	if d.wasStandby {
		d.log.Info().Str(obs.FieldAMQ, "AMQ8352I").Msgf("the standby instance of %s on %s is becoming active", d.opt.Name, standby.Host())
	}
	f.providers = append(f.providers, admin.Provider{Object: "QMSTATUS", Amend: func(_ *qmgr.Request, row map[string]string) {
		row["STANDBY"] = "PERMIT"
	}})
	d.group.Go("instance", func(ctx context.Context) error {
		if d.instance.AwaitLoss(ctx, d.clk) { // the directory is no longer ours, so nothing more is written to it
			d.standbyLog().Error().Str(obs.FieldAMQ, "AMQ7279E").
				Msgf("another instance of %s has become active; this one ends", d.opt.Name)
			d.opt.Exit(faultCode)
		}
		return nil
	})
	return nil
}

// prepareSwitchover returns a function that stops this instance and leaves the standby running, or nil if there is no standby.
func (d *daemon) prepareSwitchover() func(store.StopMode) {
	if _, waiting := standby.Instances(d.dir); waiting == nil {
		return nil
	}
	return func(m store.StopMode) { d.request(StopRequest{Mode: m, Why: "a command"}) }
}

// stopByCommand ends the standby too.
func (d *daemon) stopByCommand(r StopRequest) {
	if d.instance != nil {
		if err := d.instance.EndStandby(); err != nil {
			d.log.Error().Err(err).Msg("cannot tell the standby instance to end; it will take over")
		}
	}
	d.request(r)
}

// instanceStatus lists the instances of a multi-instance queue manager, and gives its status if the active one is on another host.
func instanceStatus(dir string) (instances []web.Instance, elsewhere string) {
	active, waiting := standby.Instances(dir)
	if active != nil {
		instances = append(instances, web.Instance{Host: active.Host, PID: active.PID, Mode: "Active"})
	}
	if waiting != nil {
		instances = append(instances, web.Instance{Host: waiting.Host, PID: waiting.PID, Mode: "Standby"})
	}
	switch here := standby.Host(); {
	case active != nil && active.Host == here:
	case waiting != nil && waiting.Host == here:
		elsewhere = StatusStandby
	case len(instances) > 0:
		elsewhere = StatusElsewhere
	}
	return instances, elsewhere
}

// StandbyHere reports whether this host runs the standby instance and not the active one.
func StandbyHere(dataDir, qm string) bool {
	_, status := instanceStatus(paths.Dir(dataDir, qm))
	return status == StatusStandby
}

// ActiveElsewhere returns the host of the active instance if that is another one.
func ActiveElsewhere(dataDir, qm string) string {
	if active, _ := standby.Instances(paths.Dir(dataDir, qm)); active != nil && active.Host != standby.Host() {
		return active.Host
	}
	return ""
}

// EndStandby ends the standby instance.
func EndStandby(ctx context.Context, dataDir, qm string) error {
	dir, err := find(dataDir, qm)
	if err != nil {
		return err
	}
	return standby.End(ctx, dir, clock.Real())
}

// EndWaiter returns a function that waits until the instances that run now have ended. Call it before asking them to stop, because
// a service manager may start new ones at once.
func EndWaiter(dataDir, qm string) (wait func(context.Context) error) {
	dir := paths.Dir(dataDir, qm)
	active, waiting := standby.Instances(dir)
	if active == nil {
		return func(ctx context.Context) error { return WaitEnded(ctx, dataDir, qm) }
	}
	return func(ctx context.Context) error { return standby.AwaitEnd(ctx, dir, clock.Real(), active, waiting) }
}

// SwitchoverWaiter returns a function that waits until the instance that is active now has ended, whoever holds the lock then.
func SwitchoverWaiter(dataDir, qm string) (wait func(context.Context) error, err error) {
	dir := paths.Dir(dataDir, qm)
	active, waiting := standby.Instances(dir)
	if active == nil || waiting == nil {
		return nil, standby.ErrNoStandby
	}
	return func(ctx context.Context) error { return standby.AwaitEnd(ctx, dir, clock.Real(), active, nil) }, nil
}
