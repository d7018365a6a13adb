package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/standby"
	"github.com/qmgrd/qmgrd/internal/store"
)

// acquire takes the queue manager's lock. With Options.Standby it waits for it, and returns standby.ErrEnded if it is stopped first.
func (d *daemon) acquire(ctx context.Context) (err error) {
	if !d.opt.Standby {
		if err := qmdir.RefuseIfStandby(d.dir, d.opt.Name); err != nil {
			return err
		}
		d.lock, err = qmdir.Lock(d.dir, d.opt.Name)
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
		err = fmt.Errorf("%w: %s: %w", qmdir.ErrRunning, d.opt.Name, err)
	}
	return err
}

// standbyLog is the log of an instance that does not own the queue manager's directory.
func (d *daemon) standbyLog() *zerolog.Logger {
	return obs.NewLogger(d.opt.StandbyLog, d.opt.LogLevel, d.opt.Name, nil)
}

// startOrTakeOver is start. A standby has told systemd that it is ready, so it must answer the watchdog throughout a long recovery.
func (d *daemon) startOrTakeOver(ctx context.Context) error {
	if d.wasStandby {
		d.notify.send(statusField(lifecycle.StatusStarting + " as the active instance"))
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
	held, err := qmdir.Lock(d.dir, d.opt.Name)
	if errors.Is(err, qmdir.ErrRunning) {
		return nil, nil
	}
	return held, err
}

func (d *daemon) becomeStandby() {
	d.wasStandby = true
	d.standbyLog().Info().Str(obs.FieldAMQ, "AMQ8060I").
		Msgf("queue manager %s started as a standby instance", d.opt.Name)
	d.notify.send("READY=1\nSTATUS=" + lifecycle.StatusStandby)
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
