package configure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// runmqchl, runmqlsr and endmqlsr. Channels and listeners run inside the queue manager; these programs ask it and wait.

const channelPollInterval = 200 * time.Millisecond

// Runmqchl is the MQ program runmqchl.
var Runmqchl = &cli.Program{
	Name:  "runmqchl",
	Usage: "runmqchl -c CHANNEL [-m QM]",
	Flags: []cli.Flag{{Name: "-m", HasValue: true}, {Name: "-c", HasValue: true}},
	Run:   runmqchl,
	Help: `Start a message channel and wait until it ends.

The channel runs in the queue manager. SIGINT and SIGTERM stop it.

Options:
  -c CHANNEL  the channel
  -m QM       the queue manager

Exit codes:
  20  the channel could not start, or failed; the queue manager goes on retrying
  36  the arguments are invalid

Examples:
  runmqchl -m QM1 -c QM1.QM2`,
}

func runmqchl(e *cli.Env, p *cli.Parsed) error {
	return e.WithManager(p, func(ctx context.Context, cl *api.Client) error {
		name := p.Flags["-c"]
		if paths.ValidName(name) != nil {
			return cli.UsageError(errors.New("name a channel with -c"))
		}
		before, err := channelSummary(ctx, cl, name)
		if err != nil {
			return err
		}
		started, err := cl.Run(ctx, "START CHANNEL('"+name+"')")
		if err != nil {
			return err
		}
		if started.Failed() {
			return cli.WithCode(cli.ExitNothing, errors.New(started.Text()))
		}
		fmt.Fprintf(e.Stdout, "AMQ9002I: Channel '%s' is starting.\n", name)
		if err = followChannel(ctx, cl, name, before.Failures); ctx.Err() != nil {
			_, err = cl.Run(e.Ctx, "STOP CHANNEL('"+name+"') STATUS(INACTIVE) IGNSTATE(YES)")
		}
		if err == nil {
			fmt.Fprintf(e.Stdout, "AMQ9001I: Channel '%s' ended normally.\n", name)
		}
		return err
	})
}

func channelSummary(ctx context.Context, cl *api.Client, name string) (api.TopChannel, error) {
	list, err := cl.Channels(ctx)
	if i := slices.IndexFunc(list, func(ch api.TopChannel) bool { return ch.Name == name }); i >= 0 {
		return list[i], err
	}
	return api.TopChannel{Status: "INACTIVE"}, err
}

// followChannel waits until a channel ends, or its count of failures rises.
func followChannel(ctx context.Context, cl *api.Client, name string, failures uint64) error {
	for ; ; time.Sleep(channelPollInterval) {
		switch ch, err := channelSummary(ctx, cl, name); {
		case err != nil:
			return err
		case ch.Failures > failures:
			return cli.WithCode(cli.ExitNothing, fmt.Errorf("AMQ9999E: channel %s ended abnormally; the error log of %s says why", name, cl.QM))
		case ch.Status == "INACTIVE" || ch.Status == "STOPPED":
			return nil
		}
	}
}

// Runmqlsr is the MQ program runmqlsr.
var Runmqlsr = &cli.Program{
	Name:  "runmqlsr",
	Usage: "runmqlsr -t tcp [-p PORT] [-i ADDRESS] [-b BACKLOG] [-m QM]",
	Flags: []cli.Flag{
		{Name: "-m", HasValue: true}, {Name: "-t", HasValue: true}, {Name: "-p", HasValue: true}, {Name: "-i", HasValue: true},
		{Name: "-b", HasValue: true}, {Name: "-r", Ignored: true},
	},
	Run: runmqlsr,
	Help: `Listen for clients and channels.

The running queue manager listens until this program ends. For a listener that starts
with the queue manager, use DEFINE LISTENER with CONTROL(QMGR).

After qmgrd setup-mqm, this program also waits for a stopped queue manager, and opens
the port after each start until endmqlsr ends it.

Options:
  -t tcp      the transport; required (optional after qmgrd setup-mqm)
  -p PORT     the port (default 1414)
  -i ADDRESS  listen on this address only
  -b BACKLOG  the most connections that wait to be accepted
  -m QM       the queue manager

Exit codes:
  20  the queue manager does not exist or is not running
  36  the arguments are invalid

Examples:
  runmqlsr -m QM1 -t tcp -i 127.0.0.1 -p 1414`,
}

func runmqlsr(e *cli.Env, p *cli.Parsed) error {
	return e.WithManager(p, func(ctx context.Context, cl *api.Client) error {
		port := cmp.Or(p.Flags["-p"], "1414")
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return cli.UsageError(fmt.Errorf("-p %s: give a port from 1 to 65535", port))
		}
		lasting, err := listenersLast(e, cl.QM)
		if err != nil {
			return err
		}
		if !strings.EqualFold(p.Flags["-t"], "tcp") && (p.Has("-t") || !lasting) {
			return cli.UsageError(errors.New("-t tcp is required; there is no other transport"))
		}
		addr := net.JoinHostPort(p.Flags["-i"], port)
		if lasting {
			return keepListening(ctx, e, cl, addr, p.Flags["-b"])
		}
		err = listenOnce(ctx, e, cl, addr, p.Flags["-b"])
		if err == nil && ctx.Err() == nil {
			fmt.Fprintf(e.Stderr, "runmqlsr: %s no longer listens on %s; a LISTENER with CONTROL(QMGR) would open it at every start\n", cl.QM, addr)
		}
		return err
	})
}

// listenOnce makes the running queue manager listen, and returns when it no longer does.
func listenOnce(ctx context.Context, e *cli.Env, cl *api.Client, addr, backlog string) error {
	listening, err := cl.Listen(ctx, addr, backlog)
	if err != nil {
		return err
	}
	defer listening.Close()
	fmt.Fprintf(e.Stdout, "queue manager %s is listening on %s\n", cl.QM, addr)
	_, _ = io.Copy(io.Discard, listening) // however the response ends, the listener has ended
	return nil
}

// Endmqlsr is the MQ program endmqlsr.
var Endmqlsr = &cli.Program{
	Name:  "endmqlsr",
	Usage: "endmqlsr [-w] [-m QM]",
	Flags: []cli.Flag{{Name: "-m", HasValue: true}, {Name: "-w"}},
	Run:   endmqlsr,
	Help: `Stop all listeners of a queue manager.

Running channels and connected clients continue.

Options:
  -m QM  the queue manager
  -w     accepted for IBM's scripts

Examples:
  endmqlsr -m QM1`,
}

func endmqlsr(e *cli.Env, p *cli.Parsed) error {
	return e.WithManager(p, func(ctx context.Context, cl *api.Client) error {
		ended, err := cl.EndListeners(ctx)
		stopped := errors.Is(err, qmdir.ErrNotRunning)
		if err != nil && !stopped {
			return err
		}
		programs, err := endLastingListeners(ctx, e, cl.QM)
		if err != nil {
			return err
		}
		ended = max(ended, programs) // a running queue manager has counted them
		if stopped && ended == 0 {
			_, err = fmt.Fprintf(e.Stdout, "queue manager %s is not running, and has no listeners to end\n", cl.QM)
			return err
		}
		_, err = fmt.Fprintf(e.Stdout, "listeners of queue manager %s ended: %d\n", cl.QM, ended)
		return err
	})
}
