package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/lifecycle"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// Chkmqready is the MQ program chkmqready.
var Chkmqready = &cli.Program{
	Name:       "chkmqready",
	Usage:      "chkmqready [QM]",
	Positional: true,
	Run:        chkmqready,
	Help: `Check that a queue manager accepts clients.

This is a container's readiness probe. It needs a running listener, and succeeds even
if the disk is full, so that consumers can free space.

Exit codes:
  1   the queue manager is not ready
  10  this instance is a standby or a replica

Examples:
  chkmqready QM1`,
}

func chkmqready(e *cli.Env, p *cli.Parsed) error {
	err := probe(e, (*api.Client).Ready, p.Args, hasPort)
	if err == nil {
		return nil
	}
	switch st := inactiveInstance(e, p.Args); {
	case st == nil:
		return err
	case st.Status == lifecycle.StatusLeader: // the other group's connection must be routed to it
		return nil
	}
	return cli.WithCode(exitNotActive, err)
}

// Chkmqstarted is the MQ program chkmqstarted.
var Chkmqstarted = &cli.Program{
	Name:       "chkmqstarted",
	Usage:      "chkmqstarted [QM]",
	Positional: true,
	Run:        chkmqstarted,
	Help: `Check that a queue manager has finished starting.

This is a container's startup probe. It succeeds for a standby, and for a replica that
is in sync or has run for MQ_NATIVE_HA_IN_SYNC_TIMEOUT seconds.

Examples:
  chkmqstarted QM1`,
}

func chkmqstarted(e *cli.Env, p *cli.Parsed) error {
	if st := inactiveInstance(e, p.Args); st != nil {
		return replicaStarted(st.NativeHA)
	}
	if isStarting(e, p.Args) { // a long recovery must not get the container killed
		return probeInstance(e, (*api.Client).Healthy, p.Args)
	}
	return probeInstance(e, (*api.Client).Ready, p.Args)
}

// Chkmqhealthy is the MQ program chkmqhealthy.
var Chkmqhealthy = &cli.Program{
	Name:       "chkmqhealthy",
	Usage:      "chkmqhealthy [QM]",
	Positional: true,
	Run:        chkmqhealthy,
	Help: `Check that a queue manager responds.

This is a container's liveness probe. It also succeeds for a standby or a replica, and
exits with 1 if it fails.

Examples:
  chkmqhealthy QM1`,
}

func chkmqhealthy(e *cli.Env, p *cli.Parsed) error {
	return probeInstance(e, (*api.Client).Healthy, p.Args)
}

// hasPort fails where clients find no port open, as the vendor's chkmqready does. Who may not ask for the status, is told
// what /readyz says.
func hasPort(ctx context.Context, cl *api.Client) error {
	st, err := cl.Status(ctx)
	if err != nil {
		return nil
	}
	if len(st.Listeners)+st.AMQPPorts+st.MQTTPorts == 0 {
		return errors.New("no port is open for clients; use START LISTENER, or start with --listen")
	}
	return nil
}

// question is what a probe asks a queue manager.
type question func(*api.Client, context.Context) error

// probe ends with 0 or 1, as a container's probes expect. also is asked when the answer was yes.
func probe(e *cli.Env, ask question, args []string, also func(context.Context, *api.Client) error) error {
	dir, qm, err := cli.ManagerOfArgs(&cli.Parsed{Args: args})
	if err != nil {
		return cli.WithCode(1, err)
	}
	cl, err := cli.Connect(dir, qm)
	if err != nil {
		return cli.WithCode(1, err)
	}
	if err := ask(cl, e.Ctx); err != nil {
		return cli.WithCode(1, err)
	}
	if also != nil {
		if err := also(e.Ctx, cl); err != nil {
			return cli.WithCode(1, err)
		}
	}
	return nil
}

// probeInstance is a probe that also succeeds on the standby's host. A failed liveness or startup probe would get the standby killed.
func probeInstance(e *cli.Env, ask question, args []string) error {
	if dir, qm, err := cli.ManagerOfArgs(&cli.Parsed{Args: args}); err == nil && qmdir.StandbyHere(dir, qm) {
		return nil
	}
	return probe(e, ask, args, nil)
}

// isStarting reports whether the queue manager that a probe asks about has a process that is not ready yet.
func isStarting(e *cli.Env, args []string) bool {
	dir, qm, err := cli.ManagerOfArgs(&cli.Parsed{Args: args})
	if err != nil {
		return false
	}
	st, err := qmdir.StatusOf(e.Ctx, dir, qm)
	return err == nil && st.Status == lifecycle.StatusStarting
}

// inactiveInstance returns the status of the instance that a probe asks about, if it runs and is not serving as the active one.
func inactiveInstance(e *cli.Env, args []string) *api.Status {
	dir, qm, err := cli.ManagerOfArgs(&cli.Parsed{Args: args})
	if err != nil {
		return nil
	}
	st, err := qmdir.StatusOf(e.Ctx, dir, qm)
	if err != nil || st.NativeHA == nil || st.NativeHA.Started.IsZero() ||
		st.Status != lifecycle.StatusReplica && st.Status != lifecycle.StatusLeader && st.Status != lifecycle.StatusStarting {
		return nil
	}
	return &st
}

const inSyncVariable = "MQ_NATIVE_HA_IN_SYNC_TIMEOUT"

// replicaStarted succeeds when a replica is in sync, or has had its time. Otherwise a pod that waits for the others would be killed.
func replicaStarted(ha *api.NativeHA) error {
	seconds, err := strconv.Atoi(cmp.Or(os.Getenv(inSyncVariable), "5"))
	if err != nil || seconds < 0 {
		return cli.WithCode(1, fmt.Errorf("%s=%s: use a number of seconds", inSyncVariable, os.Getenv(inSyncVariable)))
	}
	if ha.Local().InSync || time.Since(ha.Started).Seconds() >= float64(seconds) {
		return nil
	}
	return cli.WithCode(1, fmt.Errorf("instance %s is not in sync yet: %s", ha.Instance, cmp.Or(ha.Waiting, "it is catching up")))
}

// imageUser runs the container image.
const imageUser = 1001

// Runmqserver is the MQ program runmqserver.
var Runmqserver = &cli.Program{
	Name:       "runmqserver",
	Usage:      "runmqserver -i",
	Positional: true,
	Run:        runmqserver,
	Help: `Prepare a container's data volume.

This is the init container of IBM's Helm chart. It does not run a queue manager; qmgrd
start does. So does runmqserver without -i, as the entry point of IBM's image: it runs
the queue manager that MQ_QMGR_NAME names, and creates it if necessary.

Options:
  -i  create the data directory; as root, give it to uid 1001 if it has no queue manager

Examples:
  runmqserver -i`,
}

// runmqserver -i is the init container of IBM's Helm chart. As root, it gives a new volume to the image's user.
func runmqserver(e *cli.Env, p *cli.Parsed) error {
	if len(p.Args) == 0 {
		return startAsEntryPoint(e, false)
	}
	if strings.Join(p.Args, " ") != "-i" {
		return cli.UsageError(errors.New("only -i is supported; qmgrd start runs the queue manager"))
	}
	dir, err := paths.DataDir("")
	if err != nil {
		return err
	}
	if paths.InMQMLayout(dir) {
		return qmdir.CreateDataDir(dir)
	}
	if err := os.MkdirAll(dir, 0o770); err != nil {
		return err
	}
	if names, err := paths.List(dir); err != nil || len(names) > 0 || os.Geteuid() != 0 {
		return err
	}
	return errors.Join(os.Chown(dir, imageUser, 0), os.Chmod(dir, 0o770))
}

// Runmqdevserver is the MQ program runmqdevserver.
var Runmqdevserver = &cli.Program{
	Name:  "runmqdevserver",
	Usage: "runmqdevserver",
	Run:   runmqdevserver,
	Help: `Run a queue manager with the developer objects.

This is the entry point of IBM's developer image, and the same as qmgrd start --dev. It
runs the queue manager that MQ_QMGR_NAME names, and creates it if necessary.

Examples:
  runmqdevserver`,
}

func runmqdevserver(e *cli.Env, p *cli.Parsed) error {
	if len(p.Args) > 0 {
		return cli.UsageError(fmt.Errorf("unexpected argument %q", p.Args[0]))
	}
	return startAsEntryPoint(e, true)
}

// startAsEntryPoint is qmgrd start without a name.
func startAsEntryPoint(e *cli.Env, dev bool) error {
	f := startFlags{opt: daemon.Options{Dev: dev}, level: "info"}
	if err := nameFromEnv(&f.opt); err != nil {
		return cli.UsageError(errors.New("set MQ_QMGR_NAME to the name of the queue manager to run"))
	}
	var err error
	if f.opt.DataDir, err = paths.DataDir(""); err != nil {
		return err
	}
	return start(e, f)
}
