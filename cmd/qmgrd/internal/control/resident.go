package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/detach"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// residentVariable is off by default, also in the image, because scripts and restart policies wait for the container to end.
const residentVariable = "QMGRD_DEV_OUTLIVE_ENDMQM"

// outlivesEndmqm reports whether a start in the foreground waits for strmqm after endmqm.
// A standby relies on being restarted after a switchover, and systemd's sockets cannot be taken twice.
func outlivesEndmqm(o *daemon.Options) (bool, error) {
	if !o.Dev || o.Standby || o.Unit != "" || os.Getenv("LISTEN_FDS") != "" {
		return false, nil
	}
	value := os.Getenv(residentVariable)
	if value == "" {
		return false, nil
	}
	outlives, err := strconv.ParseBool(value)
	if err != nil {
		return false, fmt.Errorf("%s=%q: use true or false", residentVariable, value)
	}
	return outlives, nil
}

// runWithSignals runs the queue manager until a signal, a command or a failure ends it.
func runWithSignals(ctx context.Context, o daemon.Options, signals daemon.StopSignals) error {
	o.Stops = daemon.ForwardSignals(ctx, signals.C)
	return daemon.Run(ctx, o)
}

// runResident is runWithSignals for a process that outlives endmqm. It returns only after a signal or a failure.
func runResident(ctx context.Context, e *cli.Env, o daemon.Options, signals daemon.StopSignals) (err error) {
	dir, log := paths.Dir(o.DataDir, o.Name), obs.NewLogger(o.Log, o.LogLevel, o.Name, nil)
	resident, stopped := detach.NewResident(dir)
	request := &detach.StartRequest{Detached: &detach.Detached{}} // no command waits for the first start
	if stopped {
		if request, err = resident.AwaitStart(signals.C); request == nil || err != nil {
			return err
		}
		o.NoAutoStart = o.NoAutoStart || request.NoAutoStart
	}
	outlive := func(released bool) error { // a preemptive stop has not released the lock and the ports
		if !resident.Listening() || signals.Caught() {
			return nil
		}
		o.Controller.End()
		log.Info().Msgf("the container keeps running; strmqm %s starts the queue manager again", o.Name)
		e.Flush()
		if released {
			resident.Idle(signals)
		}
		return resident.Outlive(signals, "QMGRD_DATA="+o.DataDir)
	}
	ready, exit := o.Ready, o.Exit
	o.Ready = func() {
		if !qmdir.IsReplicated(dir) { // an instance must end, so that it is restarted as a replica
			if err := resident.Listen(); err != nil {
				log.Warn().Err(err).Msg("cannot listen for strmqm, so endmqm will end the container")
			}
		}
		ready()
		request.Ready()
	}
	o.Exit = func(code int) {
		if code == 0 {
			if err := outlive(false); err != nil {
				log.Error().Err(err).Msg("the container cannot keep running")
			}
		}
		exit(code)
	}
	err = runWithSignals(ctx, o, signals)
	request.Failed(cmp.Or(err, daemon.ErrCancelled)) // has no effect after Ready
	if err == nil || stopped && errors.Is(err, qmdir.ErrRunning) {
		return outlive(true)
	}
	return err
}

// startResident has the container's main process start the queue manager.
func startResident(conn net.Conn, f startFlags) error {
	defer conn.Close()
	if missing := missingOptions([]string{"start", "--no-autostart"}, f); len(missing) > 0 {
		return fmt.Errorf("%s cannot be used, because the container starts queue manager %s with its own options and variables",
			strings.Join(missing, " "), f.opt.Name)
	}
	return detach.AskResident(conn, paths.Dir(f.opt.DataDir, f.opt.Name), f.opt.Name, f.opt.NoAutoStart)
}
