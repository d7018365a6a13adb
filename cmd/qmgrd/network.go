package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/web"
)

// runmqchl, runmqlsr and endmqlsr. Channels and listeners run inside the queue manager; these programs ask it and wait.

var (
	runmqchlFlags = []mqFlag{{name: "-m="}, {name: "-c="}}
	runmqlsrFlags = []mqFlag{{name: "-m="}, {name: "-t="}, {name: "-p="}, {name: "-i="}, {name: "-b="}, {name: "-r", inert: true}}
	endmqlsrFlags = []mqFlag{{name: "-m="}, {name: "-w"}}
)

const channelPollInterval = 200 * time.Millisecond

// withManager parses a command line and calls run with the queue manager of -m. SIGINT and SIGTERM end the context.
func (e *env) withManager(name string, flags []mqFlag, args []string, run func(context.Context, *parsed, *client) error) error {
	p, err := e.parseMQ(name, flags, args)
	if err != nil {
		return usageError(err)
	}
	if len(p.args) > 0 {
		return usageError(fmt.Errorf("unexpected argument %q; name the queue manager with -m", p.args[0]))
	}
	ctx, stop := signal.NotifyContext(e.ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	var cl *client
	dir, qm, err := mqmName(&parsed{args: p.all["-m"]})
	if err == nil {
		cl, err = connect(dir, qm)
	}
	if err == nil {
		err = run(ctx, p, cl)
	}
	if errors.As(err, new(*exitError)) {
		return err
	}
	return coded(err, csvCodes)
}

// doJSON sends a request and decodes the response.
func (c *client) doJSON(ctx context.Context, method, path string, query url.Values, response any) error {
	resp, err := c.do(ctx, method, path, query, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return json.NewDecoder(resp.Body).Decode(response)
}

func (e *env) runmqchl(args []string) error {
	return e.withManager("runmqchl", runmqchlFlags, args, func(ctx context.Context, p *parsed, cl *client) error {
		name := p.flags["-c"]
		if paths.ValidName(name) != nil {
			return usageError(errors.New("name a channel with -c"))
		}
		before, err := cl.channelSummary(ctx, name)
		if err != nil {
			return err
		}
		started, err := cl.mqsc(ctx, "START CHANNEL('"+name+"')")
		if err != nil {
			return err
		}
		if started.CC != 0 {
			return withCode(exitNothing, errors.New(strings.TrimSpace(started.text())))
		}
		fmt.Fprintf(e.stdout, "AMQ9002I: Channel '%s' is starting.\n", name)
		if err = cl.followChannel(ctx, name, before.Failures); ctx.Err() != nil {
			_, err = cl.mqsc(e.ctx, "STOP CHANNEL('"+name+"') STATUS(INACTIVE) IGNSTATE(YES)")
		}
		if err == nil {
			fmt.Fprintf(e.stdout, "AMQ9001I: Channel '%s' ended normally.\n", name)
		}
		return err
	})
}

func (c *client) channelSummary(ctx context.Context, name string) (web.TopChannel, error) {
	var list []web.TopChannel
	err := c.doJSON(ctx, http.MethodGet, "/qmgrd/channels", nil, &list)
	if i := slices.IndexFunc(list, func(ch web.TopChannel) bool { return ch.Name == name }); i >= 0 {
		return list[i], err
	}
	return web.TopChannel{Status: "INACTIVE"}, err
}

// followChannel waits until a channel ends, or its count of failures rises.
func (c *client) followChannel(ctx context.Context, name string, failures uint64) error {
	for ; ; time.Sleep(channelPollInterval) {
		switch ch, err := c.channelSummary(ctx, name); {
		case err != nil:
			return err
		case ch.Failures > failures:
			return withCode(exitNothing, fmt.Errorf("AMQ9999E: channel %s ended abnormally; the error log of %s says why", name, c.qm))
		case ch.Status == "INACTIVE" || ch.Status == "STOPPED":
			return nil
		}
	}
}

func (e *env) runmqlsr(args []string) error {
	return e.withManager("runmqlsr", runmqlsrFlags, args, func(ctx context.Context, p *parsed, cl *client) error {
		port := cmp.Or(p.flags["-p"], "1414")
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return usageError(fmt.Errorf("-p %s: give a port from 1 to 65535", port))
		}
		if !strings.EqualFold(p.flags["-t"], "tcp") {
			return usageError(errors.New("-t tcp is required; there is no other transport"))
		}
		addr := net.JoinHostPort(p.flags["-i"], port)
		resp, err := cl.do(ctx, http.MethodPost, "/qmgrd/listeners", url.Values{"address": {addr}, "backlog": {p.flags["-b"]}}, nil)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		fmt.Fprintf(e.stdout, "queue manager %s is listening on %s\n", cl.qm, addr)
		_, _ = io.Copy(io.Discard, resp.Body) // however the response ends, the listener has ended
		return nil
	})
}

func (e *env) endmqlsr(args []string) error {
	return e.withManager("endmqlsr", endmqlsrFlags, args, func(ctx context.Context, _ *parsed, cl *client) error {
		var result struct{ Ended int }
		if err := cl.doJSON(ctx, http.MethodDelete, "/qmgrd/listeners", nil, &result); err != nil {
			return err
		}
		_, err := fmt.Fprintf(e.stdout, "listeners of queue manager %s ended: %d\n", cl.qm, result.Ended)
		return err
	})
}
