package diagnose

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/chzyer/readline"
	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/top"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// qmgrd top: what a queue manager does, on a screen that is drawn every second, or as text and JSON for scripts.

// topFlags are the options of top.
type topFlags struct {
	once, json   bool
	interval     time.Duration
	sort, filter string
}

// TopCommand returns qmgrd top.
func TopCommand(e *cli.Env) *cobra.Command {
	var f topFlags
	c := &cobra.Command{Use: "top QM", Short: "watch the busiest queues, topics and connections",
		Example: cli.Examples("qmgrd top QM1", "qmgrd top QM1 --once --sort depth"),
		Long: "top shows connections, commits and disk syncs per second, the number of topics and its growth rate,\n" +
			"what needs attention and why, and the busiest queues and topics. It refreshes every second.\n" +
			"Empty, idle SYSTEM queues appear only with a filter or --json. For earlier problems, read the error log with qmgrd log.\n\n" +
			top.Keys + "\n\nWith --once it prints one snapshot and exits; with --json it prints one line of JSON per interval.",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return runTop(e, c, args[0], f)
		}}
	c.Flags().BoolVar(&f.once, "once", false, "print one snapshot after one interval, then exit")
	c.Flags().BoolVar(&f.json, "json", false, "print JSON instead of the interactive display")
	c.Flags().DurationVar(&f.interval, "interval", time.Second, "refresh interval")
	c.Flags().StringVar(&f.sort, "sort", top.SortWords[0], "sort queues by busy, depth, full or name")
	c.Flags().StringVar(&f.filter, "filter", "", "show only queues and topics whose name contains `text`")
	return c
}

const (
	minTopInterval = 100 * time.Millisecond
	onceWidth      = 80
)

func runTop(e *cli.Env, c *cobra.Command, qm string, f topFlags) error {
	v := top.NewView(f.filter)
	if err := v.SetSort(f.sort); err != nil {
		return err
	}
	if f.interval < minTopInterval {
		return fmt.Errorf("--interval %v: the minimum is %v", f.interval, minTopInterval)
	}
	cl, err := cli.ClientOf(c, qm)
	if err != nil {
		return err
	}
	var last atomic.Pointer[api.Top]
	last.Store(&api.Top{})
	fetch := func(ctx context.Context) (*api.Top, error) {
		t, err := cl.Top(ctx, last.Load())
		if err == nil {
			last.Store(t)
		}
		return t, err
	}
	if f.once || f.json {
		return topPlain(e, v, f, withTimeout(fetch, maxTopTimeout))
	}
	in, inOK := e.Stdin.(*os.File)
	out, outOK := e.Stdout.(*os.File)
	if !inOK || !outOK || !readline.IsTerminal(int(in.Fd())) || !readline.IsTerminal(int(out.Fd())) {
		return errors.New("top requires a terminal: use --once or --json")
	}
	return top.Terminal(e.Ctx, v, f.interval, in, out, withTimeout(fetch, screenTimeout))
}

// The screen soon shows that a queue manager is not answering. A busy one with 100,000 queues can need longer for each reply.
const (
	screenTimeout = 5 * time.Second
	maxTopTimeout = 30 * time.Second
)

// withTimeout limits each call of fetch. A call may take least, or twice as long as the one before, up to maxTopTimeout.
func withTimeout(fetch func(context.Context) (*api.Top, error), least time.Duration) func(context.Context) (*api.Top, error) {
	var next atomic.Int64
	return func(ctx context.Context) (*api.Top, error) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(ctx, max(least, time.Duration(next.Load())))
		defer cancel()
		t, err := fetch(ctx)
		next.Store(int64(min(2*time.Since(began), maxTopTimeout)))
		return t, err
	}
}

// topPlain prints pictures one after the other; the first needs two answers, since rates are differences.
func topPlain(e *cli.Env, v *top.View, f topFlags, fetch func(context.Context) (*api.Top, error)) error {
	enc := json.NewEncoder(e.MessageOutput(true))
	for first := true; ; first = false {
		t, err := fetch(e.Ctx)
		if errors.As(err, new(*adminsock.LinkError)) && !first && !f.once {
			t, err = reconnect(e, err, f.interval, fetch)
		}
		if err != nil {
			return err
		}
		v.Feed(t)
		switch {
		case first:
		case f.json:
			err = enc.Encode(v.Report())
		default:
			for _, l := range v.Text(onceWidth) {
				if _, err = fmt.Fprintln(e.Stdout, l); err != nil {
					break
				}
			}
		}
		if err != nil || f.once && !first {
			return err
		}
		select {
		case <-time.After(f.interval):
		case <-e.Ctx.Done():
			return nil
		}
	}
}

// sourcePort is the part of a network error that differs in each attempt.
var sourcePort = lazy.Regexp(`:\d+->`)

// reconnect tries until a context's server replies again. It reports each new cause, such as a changed certificate.
func reconnect(e *cli.Env, err error, interval time.Duration, fetch func(context.Context) (*api.Top, error)) (t *api.Top, _ error) {
	for reported := ""; errors.As(err, new(*adminsock.LinkError)); {
		if cause := sourcePort().ReplaceAllString(err.Error(), ""); cause != reported {
			reported = cause
			fmt.Fprintf(e.Stderr, "warning: %s; reconnecting\n", textfile.Escape(err.Error()))
		}
		select {
		case <-time.After(interval):
		case <-e.Ctx.Done():
			return nil, err
		}
		t, err = fetch(e.Ctx)
	}
	return t, err
}
