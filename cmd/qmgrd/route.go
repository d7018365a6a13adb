package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/channel/route"
)

var dspmqrteFlags = []mqFlag{{name: "-m="}, {name: "-qm="}, {name: "-q="}, {name: "-w="}, {name: "-v=", inert: true},
	{name: "-d=", refused: "the trace message is never delivered"}, {name: "-c", refused: noClient}}

func (e *env) dspmqrte(args []string) error {
	return e.withManager("dspmqrte", dspmqrteFlags, args, func(ctx context.Context, p *parsed, cl *client) error {
		if p.flags["-q"] == "" {
			return usageError(errors.New("name the target queue with -q"))
		}
		var trace route.Trace
		query := url.Values{"queue": {p.flags["-q"]}, "qmgr": {p.flags["-qm"]}, "wait": {p.flags["-w"]}}
		if err := cl.doJSON(ctx, http.MethodPost, "/qmgrd/route", query, &trace); err != nil {
			return err
		}
		for _, hop := range trace.Hops {
			e.printHop(hop)
		}
		switch last := trace.Last(); {
		case last.Error != "":
			return withCode(exitRefused, fmt.Errorf("the route ends on %s: %s", escaped(last.QMgr), escaped(last.Error)))
		case last.Forwarded:
			return withCode(exitRefused, fmt.Errorf("no report from beyond %s: check the channel or intra-group agent that serves its queue %s, and the route back to %s",
				escaped(last.QMgr), escaped(last.Queue), cl.qm))
		}
		_, err := fmt.Fprintln(e.stdout, "AMQ8652I: DSPMQRTE command has finished.")
		return err
	})
}

func (e *env) printHop(hop route.Hop) {
	if hop.Channel != "" {
		fmt.Fprintf(e.stdout, "   over channel '%s'\n", escaped(hop.Channel))
	}
	fmt.Fprintf(e.stdout, "AMQ8666I: Queue '%s' on queue manager '%s'.\n", escaped(hop.Queue), escaped(hop.QMgr))
	for _, note := range hop.Notes {
		fmt.Fprintf(e.stdout, "   %s\n", escaped(note))
	}
}

// escaped keeps text from other queue managers from controlling the terminal.
func escaped(s string) string {
	quoted := strconv.Quote(s)
	return quoted[1 : len(quoted)-1]
}
