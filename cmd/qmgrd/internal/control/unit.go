package control

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/systemd"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/detach"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/ha/standby"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// exitRunsOutsideUnit is the unit's RestartPreventExitStatus.
const exitRunsOutsideUnit = 21

// startInBackground starts the queue manager's systemd unit or asks its container, if it has one. Otherwise it starts a detached process.
func startInBackground(e *cli.Env, f startFlags) error {
	unit, err := systemd.Find(e.Ctx, f.opt.DataDir, f.opt.Name)
	if err != nil {
		return err
	}
	if unit != nil && unit.Name != os.Getenv(systemd.UnitVariable) {
		return startUnit(e, unit, f)
	}
	if err := e.ActAsOwner(f.opt.DataDir, f.opt.Name); err != nil {
		return err
	}
	if conn := detach.DialResident(e.Ctx, paths.Dir(f.opt.DataDir, f.opt.Name)); conn != nil {
		return startResident(conn, f)
	}
	return startDetached(e, f)
}

// missingOptions returns the options of a start that a command line lacks.
func missingOptions(args []string, f startFlags) (missing []string) {
	o, command := f.opt, strings.ReplaceAll(strings.Join(args, " "), "=", " ")+" "
	given := map[string]bool{"--no-autostart": o.NoAutoStart, "--standby": o.Standby, "--dev": o.Dev, "--low-latency": o.LowLatency,
		"--accept-loss": o.AcceptLoss, "--http-insecure": o.HTTPInsecure, "--mqsc-lenient": o.Lenient,
		"--listen " + o.Listen: o.Listen != "", "--http " + o.HTTP: o.HTTP != "", "--log-level " + f.level: f.level != "info"}
	for _, script := range o.Scripts {
		given["--mqsc "+script] = true
	}
	for _, file := range f.vars.Files {
		given["--var-file "+file] = true
	}
	for _, assignment := range f.vars.Assignments {
		if name, _, _ := strings.Cut(assignment, "="); !strings.Contains(command, " --var "+strings.ReplaceAll(assignment, "=", " ")+" ") {
			missing = append(missing, "--var "+name+"=...") // the value may be a password
		}
	}
	for option, on := range given {
		if on && !strings.Contains(command, " "+option+" ") {
			missing = append(missing, option)
		}
	}
	slices.Sort(missing)
	return missing
}

// runsHere reports whether a process of the queue manager runs on this host.
func runsHere(st api.Status) bool { return st.PID != 0 || st.Status == lifecycle.StatusStandby }

// startUnit returns what detach.Detach would.
func startUnit(e *cli.Env, unit *systemd.Unit, f startFlags) error {
	dir, qm := f.opt.DataDir, f.opt.Name
	switch st, err := qmdir.StatusOf(e.Ctx, dir, qm); {
	case errors.Is(err, qmdir.ErrNoSuch) && f.opt.Create && unit.HasFlag("--create"):
	case err != nil:
		return err
	case f.opt.Standby && len(st.Instances) == 2:
		return standby.ErrThird
	case runsHere(st), st.Status == lifecycle.StatusElsewhere && !unit.HasFlag("--standby"):
		return fmt.Errorf("%w: %s", qmdir.ErrRunning, qm)
	default:
		if err := qmdir.ReturnToOwner(dir, qm); err != nil {
			return err
		}
	}
	if missing := strings.Join(missingOptions(unit.Args, f), " "); missing != "" {
		return fmt.Errorf("queue manager %s belongs to a systemd unit that does not have %s; add that with %s, or run it once in the "+
			"foreground with qmgrd start %s %[1]s", qm, missing, unit.Command("sudo systemctl edit"), missing)
	}
	before := qmdir.StateChanged(dir, qm)
	// If the previous process has only just ended, systemd still counts the unit as active, and a start does nothing.
	for range unitAttempts {
		if err := unit.Start(e.Ctx); errors.Is(err, systemd.ErrBusy) {
			return fmt.Errorf("%w: %s", qmdir.ErrRunning, qm)
		} else if err != nil {
			return fmt.Errorf("queue manager %s: %w", qm, err)
		}
		st, err := awaitRole(e, dir, qm)
		switch {
		case err != nil:
			return err
		case st.Status == lifecycle.StatusStandby:
			return detach.ErrIsStandby
		case st.Status == lifecycle.StatusReplica, st.Status == lifecycle.StatusLeader:
			return detach.ErrIsReplica
		case runsHere(st), st.Status == lifecycle.StatusNotAvailable:
			return nil
		case st.Status != lifecycle.StatusElsewhere && st.Status != lifecycle.StatusEndedCrashed && !qmdir.StateChanged(dir, qm).Equal(before):
			return fmt.Errorf("%w: %s", daemon.ErrCancelled, qm) // another attempt would undo that stop
		}
		<-clock.Real().After(unitPause)
	}
	return fmt.Errorf("queue manager %s ended as soon as it had started; see %s", qm, unit.Command("journalctl -u"))
}

const (
	unitAttempts = 3
	unitPause    = 500 * time.Millisecond
	// electionWait bounds the wait for a replicated queue manager's election, which follows the start of the unit.
	electionWait = 5 * time.Second
)

// awaitRole returns the status once it is known whether this instance is the active one.
func awaitRole(e *cli.Env, dir, qm string) (api.Status, error) {
	for waited := time.Duration(0); ; waited += unitPause {
		st, err := qmdir.StatusOf(e.Ctx, dir, qm)
		electing := st.Status == lifecycle.StatusReplica && st.NativeHA != nil && st.NativeHA.Local().Role != api.RoleReplica && waited < electionWait
		if err != nil || !electing && st.Status != lifecycle.StatusStarting && !lifecycle.IsEnding(st.Status) {
			return st, err
		}
		<-clock.Real().After(unitPause)
	}
}

// noteRestart warns if a queue manager that a stop has found not running is about to be restarted. It returns err.
func noteRestart(e *cli.Env, dir, qm string, err error) error {
	if errors.Is(err, qmdir.ErrNotRunning) {
		if unit, _ := systemd.Find(e.Ctx, dir, qm); unit != nil && unit.Restarting {
			fmt.Fprintf(e.Stderr, "warning: %s has failed, and systemd is about to start it again; run %s\n", qm, unit.Command("sudo systemctl stop"))
		}
	}
	return err
}

// quiesceReportDelay is how long a stop waits before it says what for.
const quiesceReportDelay = 2 * time.Second

// reportQuiesce prints once which connections hold up a quiesce, unless the result is called first.
func reportQuiesce(e *cli.Env, dir, qm string) (stop func()) {
	ctx, cancel := context.WithCancel(e.Ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-clock.Real().After(quiesceReportDelay):
			}
			st, _ := qmdir.StatusOf(ctx, dir, qm) // the wait reports any error
			if len(st.Awaited) > 0 {
				fmt.Fprintf(e.Stderr, "%s: %s\n", qm, st.Awaited[0])
				return
			}
		}
	})
	return func() { cancel(); wg.Wait() }
}
