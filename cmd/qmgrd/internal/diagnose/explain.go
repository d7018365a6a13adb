package diagnose

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/explain"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/mqi/proptext"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// ExplainCommand returns qmgrd explain.
func ExplainCommand(e *cli.Env) *cobra.Command {
	var request api.ExplainRequest
	var persistent bool
	var asJSON bool
	c := &cobra.Command{Use: "explain QM [QUEUE]", Short: "show what a put or a publication would do, and why",
		Example: cli.Examples(
			"qmgrd explain QM1 ORDERS --user app --persistent",
			"qmgrd explain QM1 --topic prices/apples --property region=north"),
		Long: "Show how the name resolves, which authority records decide, which queues would get the message, and which\n" +
			"subscriptions would not. Nothing is changed. The command needs an administrator.\n" +
			"It exits with 10 if the put would fail.",
		Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			request.Queue = cmp.Or(args[1:]...)
			if (request.Queue == "") == (request.Topic == "") {
				return errors.New("name either a queue or a topic string with --topic")
			}
			if _, err := proptext.ParseAssignments(request.Properties); err != nil {
				return err
			}
			cl, err := cli.ClientOf(c, args[0])
			if err != nil {
				return err
			}
			if c.Flags().Changed("persistent") {
				request.Persistent = &persistent
			}
			result, err := cl.Explain(e.Ctx, request)
			if err != nil {
				return err
			}
			return printExplanation(e, result, asJSON)
		}}
	c.Flags().StringVar(&request.Topic, "topic", "", "explain a publication on this topic `string`")
	c.Flags().StringVar(&request.QMgr, "qmgr", "", "the `name` of the queue manager that has the queue, as in ReplyToQMgr")
	c.Flags().StringVar(&request.User, "user", "", "check the authority of this `user` instead of yours")
	c.Flags().BoolVar(&persistent, "persistent", false, "a persistent message; --persistent=false for a nonpersistent one (default: as DEFPSIST says)")
	c.Flags().UintVar(&request.Size, "size", 0, "the length of the body in `bytes`")
	c.Flags().StringArrayVar(&request.Properties, "property", nil, "a property of the message, as `NAME[:TYPE]=VALUE`; may be repeated")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

func printExplanation(e *cli.Env, result *explain.Result, asJSON bool) (err error) {
	if asJSON {
		err = e.PrintJSON(result, "  ")
	}
	for i := 0; i < len(result.Steps) && !asJSON && err == nil; i++ {
		_, err = fmt.Fprintf(e.Stdout, "%-10s %s\n", result.Steps[i].Stage, textfile.Escape(result.Steps[i].Text))
	}
	if err == nil && result.Reason != 0 {
		return &cli.ExitError{Code: cli.ExitRefused}
	}
	return err
}
