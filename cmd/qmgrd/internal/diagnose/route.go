package diagnose

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/network/channel/routeview"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// Dspmqrte is the MQ program dspmqrte.
var Dspmqrte = &cli.Program{
	Name:  "dspmqrte",
	Usage: "dspmqrte [-m QM] {-q QUEUE [-qm TARGET] | -ts STRING} [-w SECONDS]",
	Flags: []cli.Flag{
		{Name: "-m", HasValue: true}, {Name: "-qm", HasValue: true}, {Name: "-q", HasValue: true}, {Name: "-ts", HasValue: true},
		{Name: "-w", HasValue: true}, {Name: "-v", HasValue: true, Ignored: true},
		{Name: "-d", HasValue: true, Refused: "the trace message is never delivered"}, {Name: "-c", Refused: cli.NoClient},
	},
	Run: dspmqrte,
	Help: `Show the route of a message to a queue, or of a publication.

It lists each queue manager, channel and queue with its NPMCLASS, and delivers no
message. Reports return the way that the trace came.

Options:
  -m QM       the queue manager at which the route begins
  -q QUEUE    the target queue
  -qm TARGET  the target queue manager
  -ts STRING  follow a publication on this topic string to each subscriber's queue
  -w SECONDS  how long to wait for the reports

Exit codes:
  10  the route is incomplete
  20  the queue manager does not exist or is not running
  36  the arguments are invalid

Examples:
  dspmqrte -m QM1 -q ORDERS
  dspmqrte -m QM1 -ts prices/apples`,
}

func dspmqrte(e *cli.Env, p *cli.Parsed) error {
	return e.WithManager(p, func(ctx context.Context, cl *api.Client) error {
		queue, topic := p.Flags["-q"], p.Flags["-ts"]
		if (queue == "") == (topic == "") || topic != "" && p.Flags["-qm"] != "" {
			return cli.UsageError(errors.New("name the target queue with -q and -qm, or a topic string with -ts"))
		}
		trace, err := cl.Route(ctx, route.Target{Queue: queue, QMgr: p.Flags["-qm"], Topic: topic}, p.Flags["-w"])
		if err != nil {
			return err
		}
		if err := printRoute(e, trace.Hops, "", cl.QM); err != nil {
			return cli.WithCode(cli.ExitRefused, err)
		}
		_, err = fmt.Fprintln(e.Stdout, "AMQ8652I: DSPMQRTE command has finished.")
		return err
	})
}

// printRoute prints a route and those of its copies. The error says where they are incomplete.
func printRoute(e *cli.Env, hops []route.Hop, indent, origin string) (err error) {
	if len(hops) == 0 {
		return errors.New("a queue manager has reported an empty route")
	}
	for _, hop := range hops {
		printHop(e, hop, indent)
	}
	last := hops[len(hops)-1]
	for _, c := range last.Copies {
		if c.Subscription != "" {
			fmt.Fprintf(e.Stdout, "%s   copy for subscription '%s':\n", indent, escaped(c.Subscription))
		} else {
			fmt.Fprintf(e.Stdout, "%s   copy:\n", indent)
		}
		err = errors.Join(err, printRoute(e, c.Hops, indent+"      ", origin))
	}
	if gap := routeview.Gap(last, origin, indent != ""); gap != "" {
		err = errors.Join(err, errors.New(escaped(gap)))
	}
	return err
}

func printHop(e *cli.Env, hop route.Hop, indent string) {
	if hop.Channel != "" {
		fmt.Fprintf(e.Stdout, "%s   over channel '%s'\n", indent, escaped(hop.Channel))
	}
	if hop.Queue != "" {
		fmt.Fprintf(e.Stdout, "%sAMQ8666I: Queue '%s' on queue manager '%s'.\n", indent, escaped(hop.Queue), escaped(hop.QMgr))
	}
	if hop.Class != "" {
		fmt.Fprintf(e.Stdout, "%s   NPMCLASS(%s)\n", indent, escaped(hop.Class))
	}
	if hop.Topic != "" {
		fmt.Fprintf(e.Stdout, "%sTopic string '%s' on queue manager '%s'.\n", indent, escaped(hop.Topic), escaped(hop.QMgr))
	}
	for _, note := range hop.Notes {
		fmt.Fprintf(e.Stdout, "%s   %s\n", indent, escaped(note))
	}
	if hop.Topic != "" && hop.Error == "" && len(hop.Copies) == 0 {
		fmt.Fprintf(e.Stdout, "%s   %s\n", indent, discard.NoSubscriber.Text())
	}
}

// escaped keeps text from other queue managers from controlling the terminal.
func escaped(s string) string {
	quoted := strconv.Quote(s)
	return quoted[1 : len(quoted)-1]
}
