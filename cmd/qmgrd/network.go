package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

// runmqchl, runmqlsr and endmqlsr. Channels and listeners run inside the queue manager; these programs ask it and wait.

var (
	runmqchlFlags = []mqFlag{{name: "-m="}, {name: "-c="}}
	runmqlsrFlags = []mqFlag{{name: "-m="}, {name: "-t="}, {name: "-p="}, {name: "-i="}, {name: "-b="}, {name: "-r", inert: true}}
	endmqlsrFlags = []mqFlag{{name: "-m="}, {name: "-w"}}
)

const channelPollInterval = 200 * time.Millisecond

// withManager parses a command line and calls run with the queue manager of -m. SIGINT and SIGTERM end the context.
func (e *env) withManager(name string, flags []mqFlag, args []string, run func(context.Context, *parsed, *api.Client) error) error {
	p, err := e.parseMQ(name, flags, args)
	if err != nil {
		return usageError(err)
	}
	if len(p.args) > 0 {
		return usageError(fmt.Errorf("unexpected argument %q; name the queue manager with -m", p.args[0]))
	}
	ctx, stop := signal.NotifyContext(e.ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	var cl *api.Client
	dir, qm, err := mqmName(&parsed{args: p.all["-m"]})
	if err == nil {
		cl, err = connect(dir, qm)
	}
	if err == nil {
		err = run(ctx, p, cl)
	}
	if errors.As(err, new(*exitError)) || errors.As(err, new(*api.Failure)) {
		return err
	}
	return coded(err, csvCodes)
}

func (e *env) runmqchl(args []string) error {
	return e.withManager("runmqchl", runmqchlFlags, args, func(ctx context.Context, p *parsed, cl *api.Client) error {
		name := p.flags["-c"]
		if paths.ValidName(name) != nil {
			return usageError(errors.New("name a channel with -c"))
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
			return withCode(exitNothing, errors.New(started.Text()))
		}
		fmt.Fprintf(e.stdout, "AMQ9002I: Channel '%s' is starting.\n", name)
		if err = followChannel(ctx, cl, name, before.Failures); ctx.Err() != nil {
			_, err = cl.Run(e.ctx, "STOP CHANNEL('"+name+"') STATUS(INACTIVE) IGNSTATE(YES)")
		}
		if err == nil {
			fmt.Fprintf(e.stdout, "AMQ9001I: Channel '%s' ended normally.\n", name)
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
			return withCode(exitNothing, fmt.Errorf("AMQ9999E: channel %s ended abnormally; the error log of %s says why", name, cl.QM))
		case ch.Status == "INACTIVE" || ch.Status == "STOPPED":
			return nil
		}
	}
}

func (e *env) runmqlsr(args []string) error {
	return e.withManager("runmqlsr", runmqlsrFlags, args, func(ctx context.Context, p *parsed, cl *api.Client) error {
		port := cmp.Or(p.flags["-p"], "1414")
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return usageError(fmt.Errorf("-p %s: give a port from 1 to 65535", port))
		}
		if !strings.EqualFold(p.flags["-t"], "tcp") {
			return usageError(errors.New("-t tcp is required; there is no other transport"))
		}
		addr := net.JoinHostPort(p.flags["-i"], port)
		listening, err := cl.Listen(ctx, addr, p.flags["-b"])
		if err != nil {
			return err
		}
		defer listening.Close()
		fmt.Fprintf(e.stdout, "queue manager %s is listening on %s\n", cl.QM, addr)
		_, _ = io.Copy(io.Discard, listening) // however the response ends, the listener has ended
		return nil
	})
}

func (e *env) endmqlsr(args []string) error {
	return e.withManager("endmqlsr", endmqlsrFlags, args, func(ctx context.Context, _ *parsed, cl *api.Client) error {
		ended, err := cl.EndListeners(ctx)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(e.stdout, "listeners of queue manager %s ended: %d\n", cl.QM, ended)
		return err
	})
}
