package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/channel/route"
	"github.com/qmgrd/qmgrd/internal/obs/discard"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/web/api"
)

var dspmqrteFlags = []mqFlag{{name: "-m="}, {name: "-qm="}, {name: "-q="}, {name: "-ts="}, {name: "-w="}, {name: "-v=", inert: true},
	{name: "-d=", refused: "the trace message is never delivered"}, {name: "-c", refused: noClient}}

func (e *env) dspmqrte(args []string) error {
	return e.withManager("dspmqrte", dspmqrteFlags, args, func(ctx context.Context, p *parsed, cl *api.Client) error {
		queue, topic := p.flags["-q"], p.flags["-ts"]
		if (queue == "") == (topic == "") || topic != "" && p.flags["-qm"] != "" {
			return usageError(errors.New("name the target queue with -q and -qm, or a topic string with -ts"))
		}
		trace, err := cl.Route(ctx, route.Target{Queue: queue, QMgr: p.flags["-qm"], Topic: topic}, p.flags["-w"])
		if err != nil {
			return err
		}
		if err := e.printRoute(trace.Hops, "", cl.QM); err != nil {
			return withCode(exitRefused, err)
		}
		_, err = fmt.Fprintln(e.stdout, "AMQ8652I: DSPMQRTE command has finished.")
		return err
	})
}

// printRoute prints a route and those of its copies. The error says where they are incomplete.
func (e *env) printRoute(hops []route.Hop, indent, origin string) (err error) {
	if len(hops) == 0 {
		return errors.New("a queue manager has reported an empty route")
	}
	for _, hop := range hops {
		e.printHop(hop, indent)
	}
	last := hops[len(hops)-1]
	for _, c := range last.Copies {
		if c.Subscription != "" {
			fmt.Fprintf(e.stdout, "%s   copy for subscription '%s':\n", indent, escaped(c.Subscription))
		} else {
			fmt.Fprintf(e.stdout, "%s   copy:\n", indent)
		}
		err = errors.Join(err, e.printRoute(c.Hops, indent+"      ", origin))
	}
	switch {
	case last.Error != "":
		return errors.Join(err, fmt.Errorf("the route ends on %s: %s", escaped(last.QMgr), escaped(last.Error)))
	case last.Forwarded:
		return fmt.Errorf("no report from beyond %s: check the channel or intra-group agent that serves its queue %s, and the route back to %s",
			escaped(last.QMgr), escaped(last.Queue), origin)
	case indent != "" && last.Queue == qmgr.PublicationQueue && last.Topic == "":
		return fmt.Errorf("the route is not known beyond %s: it, or a queue manager before it, is too old to follow a publication", escaped(last.QMgr))
	}
	return err
}

func (e *env) printHop(hop route.Hop, indent string) {
	if hop.Channel != "" {
		fmt.Fprintf(e.stdout, "%s   over channel '%s'\n", indent, escaped(hop.Channel))
	}
	if hop.Queue != "" {
		fmt.Fprintf(e.stdout, "%sAMQ8666I: Queue '%s' on queue manager '%s'.\n", indent, escaped(hop.Queue), escaped(hop.QMgr))
	}
	if hop.Class != "" {
		fmt.Fprintf(e.stdout, "%s   NPMCLASS(%s)\n", indent, escaped(hop.Class))
	}
	if hop.Topic != "" {
		fmt.Fprintf(e.stdout, "%sTopic string '%s' on queue manager '%s'.\n", indent, escaped(hop.Topic), escaped(hop.QMgr))
	}
	for _, note := range hop.Notes {
		fmt.Fprintf(e.stdout, "%s   %s\n", indent, escaped(note))
	}
	if hop.Topic != "" && hop.Error == "" && len(hop.Copies) == 0 {
		fmt.Fprintf(e.stdout, "%s   %s\n", indent, discard.NoSubscriber.Text())
	}
}

// escaped keeps text from other queue managers from controlling the terminal.
func escaped(s string) string {
	quoted := strconv.Quote(s)
	return quoted[1 : len(quoted)-1]
}
