package diagnose

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// traceFilters are the flags of trace that are also parameters of its request.
var traceFilters = map[string]string{
	"queue":       "only this queue, alias or destination; the `name` may end in *",
	"topic":       "only publications on this topic `string`, which may have the wildcards + and #",
	"application": "only this application (APPLTAG); the `name` may end in *",
	"msgid":       "only messages with this MsgId, `hex`",
	"correlid":    "only messages with this CorrelId, `hex`",
}

// TraceCommand returns qmgrd trace.
func TraceCommand(e *cli.Env) *cobra.Command {
	var asJSON bool
	var count uint
	c := &cobra.Command{Use: "trace QM", Short: "show what happens to messages, as it happens",
		Example: cli.Examples("qmgrd trace QM1 --queue ORDERS", "qmgrd trace QM1 --topic 'prices/#' --json"),
		Long: "Print each put, get, browse, commit, backout, publication, expiry, dead-lettering and refusal until Ctrl-C.\n" +
			"An event must match all filters. No bodies are shown. The command needs an administrator.",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			query := url.Values{}
			for name := range traceFilters {
				if c.Flags().Changed(name) {
					query[name], _ = c.Flags().GetStringArray(name)
				}
			}
			if _, err := trace.ParseFilter(query); err != nil {
				return err
			}
			cl, err := cli.ClientOf(c, args[0])
			if err != nil {
				return err
			}
			return printTrace(e, cl, query, count, asJSON)
		}}
	for name, usage := range traceFilters {
		c.Flags().StringArray(name, nil, usage) // an array, so that a repeated flag is refused
	}
	c.Flags().UintVar(&count, "count", 0, "stop after `N` events")
	c.Flags().BoolVar(&asJSON, "json", false, "print one line of JSON for each event")
	return c
}

func printTrace(e *cli.Env, cl *api.Client, query url.Values, count uint, asJSON bool) error {
	events, err := cl.Trace(e.Ctx, query)
	if err != nil {
		return err
	}
	fmt.Fprintf(e.Stderr, "Tracing %s; press Ctrl-C to stop.\n", cl.QM)
	out, enough, printed := bufio.NewWriter(e.Stdout), errors.New("enough events"), uint(0)
	events.Idle = out.Flush
	err = events.Each(func(line []byte) error {
		text, err := traceLine(line, asJSON)
		if err == nil {
			_, err = fmt.Fprintln(out, text)
		}
		printed++
		if err == nil && printed == count {
			return enough
		}
		return err
	})
	switch {
	case errors.Is(err, enough), e.Ctx.Err() != nil:
		err = nil
	case err == nil:
		err = cli.WithCode(cli.ExitRefused, fmt.Errorf("queue manager %s is stopping", cl.QM))
	}
	return cmp.Or(err, out.Flush())
}

func traceLine(line []byte, asJSON bool) (string, error) {
	if asJSON {
		return textfile.EscapeJSON(string(line)), nil
	}
	var event trace.Event
	err := json.Unmarshal(line, &event)
	return event.Text(), err
}
