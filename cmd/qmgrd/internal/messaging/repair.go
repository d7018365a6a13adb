package messaging

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// MessagesCommand returns qmgrd messages.
func MessagesCommand(e *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "messages", Short: "count, move, retry or delete the messages of a queue",
		Long: "Count, move, retry or delete the messages that match all of the given filters. They do not leave the queue manager.\n" +
			"qmgrd browse takes the same filters, and shows the messages. See qmgrd help docs/repairing-messages.md.",
		Example: cli.Examples("qmgrd messages count QM1 DLQ", "qmgrd messages retry QM1 DLQ --reason MQRC_Q_FULL")}
	c.AddCommand(countCommand(e),
		repairCommand(e, "move", "moved", "move messages to another queue, in order and with their identifiers and context",
			"qmgrd messages move QM1 ORDERS.BACKOUT --to ORDERS --all"),
		repairCommand(e, "retry", "retried", "put dead letters on the queues that they were meant for, or on another",
			"qmgrd messages retry QM1 DLQ --reason MQRC_Q_FULL --destination ORDERS"),
		repairCommand(e, "delete", "deleted", "delete messages, and record that in the change log",
			"qmgrd messages delete QM1 ORDERS --older-than 7d --dry-run"))
	return c
}

// repairReport is the output of --json.
type repairReport struct {
	Queue       string                `json:"queue"`
	Total       int                   `json:"total"`
	Selected    int                   `json:"selected"`
	DeadLetters []api.DeadLetterCount `json:"deadLetters,omitempty"`
	WouldFail   int                   `json:"wouldFail,omitempty"`
	*repairResult
	Causes []api.Cause `json:"causes,omitempty"`
}

// repairResult accounts for each selected message.
type repairResult struct {
	Done    int `json:"done"`
	Failed  int `json:"failed"`
	Held    int `json:"held"`
	Gone    int `json:"gone"`
	Untried int `json:"untried"`
}

// repair is one run of a subcommand.
type repair struct {
	e      *cli.Env
	client *api.Client
	api.Repair
	report repairReport
	asJSON bool
}

func (r *repair) command(use, short, example string, run func(c *cobra.Command, f api.Filter, qm string) error) *cobra.Command {
	c := &cobra.Command{Use: use + " QM QUEUE", Short: short, Example: cli.Examples(example), Args: cli.ArgsOf(use + " QM QUEUE"),
		RunE: func(c *cobra.Command, args []string) error {
			f, err := filterOf(c)
			if err != nil {
				return err
			}
			r.Queue = args[1]
			return run(c, f, args[0])
		}}
	addFilterFlags(c)
	c.Flags().BoolVar(&r.asJSON, "json", false, "print the numbers as JSON")
	return c
}

func countCommand(e *cli.Env) *cobra.Command {
	r := &repair{e: e}
	return r.command("count", "count messages, and group dead letters by reason and destination",
		"qmgrd messages count QM1 SYSTEM.DEAD.LETTER.QUEUE", func(c *cobra.Command, f api.Filter, qm string) error {
			if err := r.count(c, f, qm); err != nil {
				return err
			}
			if f != (api.Filter{}) {
				total := cli.Counted(r.report.Total, "message")
				return r.print(fmt.Sprintf("The filter matches %d of %s on %s.", r.report.Selected, total, r.Queue))
			}
			return r.print(fmt.Sprintf("%s on %s.", cli.Counted(r.report.Selected, "message"), r.Queue))
		})
}

func repairCommand(e *cli.Env, action, participle, short, example string) *cobra.Command {
	r := &repair{e: e, Repair: api.Repair{Action: action}}
	var all bool
	c := r.command(action, short, example, func(c *cobra.Command, f api.Filter, qm string) error {
		switch filtered := f != (api.Filter{}); {
		case (action == "move" || c.Flags().Changed("to")) && strings.TrimSpace(r.To) == "":
			return errors.New("name the destination with --to QUEUE")
		case all && filtered:
			return errors.New("--all cannot be combined with a filter")
		case !all && !filtered:
			return fmt.Errorf("give a filter, or --all to %s every message (flags: %s --help)", action, c.CommandPath())
		}
		if err := r.count(c, f, qm); err != nil {
			return err
		}
		r.Refused = action == "retry" && f.SelectsRefused()
		return r.run(participle)
	})
	c.Flags().BoolVar(&all, "all", false, "select every message that is on the queue now")
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "count the messages and open the queue and each destination, but change nothing")
	switch action {
	case "move":
		c.Flags().StringVar(&r.To, "to", "", "the `queue` that receives the messages")
	case "retry":
		c.Flags().StringVar(&r.To, "to", "", "the `queue` that receives the messages, in place of the one in each dead-letter header")
	}
	return c
}

// count marks the messages, so that an action leaves later ones alone.
func (r *repair) count(c *cobra.Command, f api.Filter, qm string) (err error) {
	if r.client, err = cli.ClientOf(c, qm); err != nil {
		return err
	}
	counted, err := r.client.CountMessages(r.e.Ctx, r.Queue, f)
	r.Mark = counted.Mark
	r.report = repairReport{Queue: r.Queue, Total: counted.Examined, Selected: counted.Done, DeadLetters: counted.DeadLetters}
	return withGrantAdvice(withOtherCase(r.e, r.client, r.Queue, err))
}

func (r *repair) run(participle string) error {
	t, err := r.client.Repair(r.e.Ctx, r.Repair)
	route := "from " + r.Queue
	if r.To != "" {
		route += " to " + r.To
	}
	selected := cli.Counted(r.report.Selected, "message")
	switch {
	case r.DryRun && err == nil:
		return r.predict(t, selected+" "+route)
	case r.DryRun, err != nil && t == nil:
		return err
	case interrupted(err):
		return fmt.Errorf("%w; at least %d of %s were %s; repeat the command for those that are still on %s",
			err, t.Done, selected, participle, r.Queue)
	}
	r.report.DeadLetters, r.report.repairResult = nil, &repairResult{t.Done, t.Failed, t.Held, t.Gone, t.Untried}
	r.report.Causes = t.Causes
	if t.Done < r.report.Selected {
		selected = fmt.Sprintf("%d of %s", t.Done, selected)
	}
	summary := fmt.Sprintf("%s%s %s %s%s.", strings.ToUpper(participle[:1]), participle[1:], selected, route, r.report.remainder())
	printErr := r.print(summary)
	switch {
	case err != nil:
		return err
	case t.Failed > 0:
		return r.failures(t, "stayed")
	case t.Held > 0:
		return cli.WithCode(cli.ExitRefused, fmt.Errorf("an application holds %s of %s", cli.Counted(t.Held, "message"), r.Queue))
	}
	return printErr
}

// predict prints the result of a dry run.
func (r *repair) predict(t *api.Totals, selection string) error {
	if t.Failed == 0 {
		return r.print(fmt.Sprintf("Would %s %s.", r.Action, selection))
	}
	r.report.WouldFail, r.report.Causes = t.Failed, t.Causes
	printErr := r.print(fmt.Sprintf("Would %s %d of %s: %d would fail.", r.Action, r.report.Selected-t.Failed, selection, t.Failed))
	return cmp.Or(printErr, r.failures(t, "would stay"))
}

// failures returns an error with a line for each cause.
func (r *repair) failures(t *api.Totals, stayed string) error {
	text, others := fmt.Sprintf("%s %s on %s:", cli.Counted(t.Failed, "message"), stayed, r.Queue), t.Failed
	for _, cause := range t.Causes {
		text += fmt.Sprintf("\n  %s: %s", cli.Counted(cause.Count, "message"), textfile.Escape(cause.Problem))
		others -= cause.Count
	}
	if others > 0 {
		text += fmt.Sprintf("\n  %s: other causes", cli.Counted(others, "message"))
	}
	return cli.WithCode(cli.ExitRefused, errors.New(text))
}

// remainder says what became of the messages that are not done.
func (r *repairResult) remainder() string {
	var parts []string
	add := func(n int, what string) {
		if n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", what))
		}
	}
	add(r.Failed, "failed")
	add(r.Held, "held by an application")
	add(r.Gone, "already gone")
	add(r.Untried, "not tried")
	if parts == nil {
		return ""
	}
	return ": " + strings.Join(parts, ", ")
}

func (r *repair) print(summary string) error {
	if r.asJSON {
		return r.e.PrintJSON(r.report, "")
	}
	out := tabwriter.NewWriter(r.e.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(out, textfile.Escape(summary))
	if len(r.report.DeadLetters) > 0 {
		fmt.Fprintln(out, "COUNT\tREASON\tDESTINATION")
	}
	for _, group := range r.report.DeadLetters {
		reason := strings.TrimSpace(fmt.Sprint(group.Reason, " ", strings.Join(mqi.ReasonNames(group.Reason), "/")))
		fmt.Fprintf(out, "%d\t%s\t%s\n", group.Count, reason, textfile.Escape(strings.TrimSuffix(group.Queue+"@"+group.QMgr, "@")))
	}
	return out.Flush()
}
