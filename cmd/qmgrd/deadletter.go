package main

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/dlq"
	"github.com/qmgrd/qmgrd/internal/paths"
	"github.com/qmgrd/qmgrd/internal/textfile"
)

func (e *env) dlqhandlerCmd() *cobra.Command {
	return &cobra.Command{Use: "dlqhandler QM [QUEUE]", Short: "process a dead-letter queue with the rules on standard input (runmqdlq)",
		Long: "dlqhandler reads a rules table from standard input and applies it to the messages on a dead-letter queue:\n" +
			"ACTION(RETRY), ACTION(FWD), ACTION(DISCARD) or ACTION(IGNORE) for messages that match the patterns of a rule.\n" +
			"QUEUE defaults to INPUTQ in the rules table, then to the queue manager's DEADQ. With WAIT(NO) it exits when\n" +
			"no messages are left to process; with WAIT(YES), the default, it waits for more.",
		Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := dataDir(c)
			if err != nil {
				return err
			}
			queue := ""
			if len(args) > 1 {
				queue = args[1]
			}
			return e.dlqhandler(dir, args[0], queue)
		}}
}

// runmqdlq takes [QUEUE [QM]].
func (e *env) runmqdlq(args []string) error {
	p, err := e.parseMQ("runmqdlq", []mqFlag{{name: "-u=", inert: true}}, args)
	if err != nil {
		return usageError(err)
	}
	queue := ""
	if len(p.args) > 0 {
		queue, p.args = p.args[0], p.args[1:]
	}
	dir, err := paths.DataDir("")
	if err != nil {
		return withCode(exitNothing, err)
	}
	if len(p.args) > 1 {
		return usageError(fmt.Errorf("unexpected argument %q", p.args[1]))
	}
	rules, err := readRules(e.stdin, p.has("-u"))
	if err != nil {
		return withCode(exitRefused, err)
	}
	qm := strings.TrimSpace(strings.Join(p.args, ""))
	if qm == "" {
		table, err := dlq.ParseTable(strings.NewReader(rules))
		if err != nil {
			return withCode(exitRefused, err)
		}
		qm = table.InputQM
	}
	if qm == "" {
		if qm, err = defaultQM(dir); err != nil {
			return withCode(exitNothing, err)
		}
	}
	// The command line overrides INPUTQM, which the queue manager would compare with its own name.
	e.stdin = strings.NewReader(inputQM.ReplaceAllString(rules, "INPUTQM(' ')"))
	return e.dlqhandler(dir, qm, queue)
}

var inputQM = regexp.MustCompile(`(?i)\bINPUTQM *\([^)\n]*\)`)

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

// dlqhandler sends the rule table and prints what is done with each message.
func (e *env) dlqhandler(dir, qm, queue string) error {
	cl, err := connect(dir, qm)
	if err != nil {
		return err
	}
	return cl.HandleDeadLetters(e.ctx, queue, e.stdin, func(text string) error {
		_, err := fmt.Fprintln(e.stdout, text)
		return err
	})
}
