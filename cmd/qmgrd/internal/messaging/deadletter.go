package messaging

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/dlq"
	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// DlqhandlerCommand returns qmgrd dlqhandler.
func DlqhandlerCommand(e *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "dlqhandler QM [QUEUE]", Short: "process a dead-letter queue with the rules on standard input (runmqdlq)",
		Example: cli.Examples(`printf 'WAIT(NO)\nREASON(MQRC_Q_FULL) ACTION(RETRY)\n' | qmgrd dlqhandler QM1 DLQ`),
		Long: "dlqhandler reads a rules table from standard input and applies it to the messages on a dead-letter queue:\n" +
			"ACTION(RETRY), ACTION(FWD), ACTION(DISCARD) or ACTION(IGNORE) for messages that match the patterns of a rule.\n" +
			"QUEUE defaults to INPUTQ in the rules table, then to the queue manager's DEADQ, then to SYSTEM.DEAD.LETTER.QUEUE.\n" +
			"With WAIT(NO) it exits when no messages are left to process; with WAIT(YES), the default, it waits for more.",
		Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			cl, err := cli.ClientOf(c, args[0])
			if err != nil {
				return err
			}
			queue := ""
			if len(args) > 1 {
				queue = args[1]
			}
			return dlqhandler(e, cl, queue)
		}}
}

// Runmqdlq is the MQ program runmqdlq.
var Runmqdlq = &cli.Program{
	Name:  "runmqdlq",
	Usage: "runmqdlq [QUEUE [QM]] < RULES",
	Flags: []cli.Flag{{Name: "-u", HasValue: true, Ignored: true}},
	Run:   runmqdlq,
	Help: `Process a dead-letter queue by the rules on standard input.

QUEUE defaults to INPUTQ of the rules, then to DEADQ of the queue manager, and then to
SYSTEM.DEAD.LETTER.QUEUE. It waits for further messages unless the rules begin with WAIT(NO).
qmgrd help reference/dead-letters describes the rules.

Examples:
  printf 'WAIT(NO)\nREASON(MQRC_Q_FULL) ACTION(RETRY)\n' | runmqdlq DLQ QM1`,
}

// runmqdlq takes [QUEUE [QM]].
func runmqdlq(e *cli.Env, p *cli.Parsed) error {
	queue := ""
	if len(p.Args) > 0 {
		queue, p.Args = p.Args[0], p.Args[1:]
	}
	dir, err := paths.DataDir("")
	if err != nil {
		return cli.WithCode(cli.ExitNothing, err)
	}
	if len(p.Args) > 1 {
		return cli.UsageError(fmt.Errorf("unexpected argument %q", p.Args[1]))
	}
	rules, err := readRules(e.Stdin, p.Has("-u"))
	if err != nil {
		return cli.WithCode(cli.ExitRefused, err)
	}
	qm := strings.TrimSpace(strings.Join(p.Args, ""))
	if qm == "" {
		table, err := dlq.ParseTable(strings.NewReader(rules))
		if err != nil {
			return cli.WithCode(cli.ExitRefused, err)
		}
		qm = table.InputQM
	}
	if qm == "" {
		if qm, err = cli.DefaultQM(dir); err != nil {
			return cli.WithCode(cli.ExitNothing, err)
		}
	}
	// The command line overrides INPUTQM, which the queue manager would compare with its own name.
	e.Stdin = strings.NewReader(inputQM().ReplaceAllString(rules, "INPUTQM(' ')"))
	cl, err := cli.Connect(dir, qm)
	if err != nil {
		return err
	}
	return dlqhandler(e, cl, queue)
}

var inputQM = lazy.Regexp(`(?i)\bINPUTQM *\([^)\n]*\)`)

// readRules reads a rule table. With -u, IBM's runmqdlq takes a password from the first line; it is skipped.
func readRules(in io.Reader, password bool) (string, error) {
	const limit = 1 << 20
	data, err := io.ReadAll(io.LimitReader(textfile.NewReader(in), limit+1))
	if err != nil {
		return "", err
	}
	if len(data) > limit {
		return "", fmt.Errorf("the rule table is larger than %d bytes", limit)
	}
	rules := string(data)
	if first, rest, _ := strings.Cut(rules, "\n"); password && !strings.Contains(first, "(") {
		rules = "\n" + rest
	}
	return rules, nil
}

// dlqhandler sends the rule table and prints what is done with each message. A terminal also gets the totals.
func dlqhandler(e *cli.Env, cl *api.Client, queue string) error {
	counts, out := map[dlq.Outcome]int{}, bufio.NewWriterSize(e.Stdout, 32<<10)
	err := cl.HandleDeadLetters(e.Ctx, queue, e.Stdin, func(action api.DeadLetterAction) error {
		counts[dlq.Outcome(action.Outcome)]++
		_, err := fmt.Fprintln(out, action.Text)
		return err
	}, out.Flush)
	err = cmp.Or(err, out.Flush())
	decided := counts[dlq.Retried] + counts[dlq.Forwarded] + counts[dlq.Discarded] + counts[dlq.Left]
	if decided > 0 || err == nil {
		e.Hint("%s: %d retried, %d forwarded, %d discarded, %d left on the queue.", cli.Counted(decided, "message"),
			counts[dlq.Retried], counts[dlq.Forwarded], counts[dlq.Discarded], counts[dlq.Left])
	}
	return err
}
