package diagnose

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/explain"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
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
			"qmgrd explain QM1 ORDERS --route --size 100000",
			"qmgrd explain QM1 --topic prices/apples --property region=north"),
		Long: "Show how the name resolves, which authority records decide, which queues would get the message, and which\n" +
			"subscriptions would not. Nothing but a cluster's choice of instance, by --route, is changed.\n" +
			"The command needs an administrator.\n" +
			"All of that is about QM alone. --route also follows the message through other queue managers, as dspmqrte does,\n" +
			"and ends with the queues on the way that are not NPMCLASS(HIGH). In a cluster, its trace uses one turn.\n" +
			"It exits with 10 if the put would fail. It also exits with 10 if --route cannot follow the whole route.",
		Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			request.Queue = cmp.Or(args[1:]...)
			if (request.Queue == "") == (request.Topic == "") {
				return errors.New("name either a queue or a topic string with --topic")
			}
			if c.Flags().Changed("wait") && (!request.Route || request.Wait == 0) {
				return errors.New("--wait needs --route, and at least 1 second")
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
	c.Flags().BoolVar(&request.Route, "route", false, "follow the message to its last queue, with a trace message that is not delivered")
	cli.DurationVar(c.Flags(), &request.Wait, "wait", time.Second,
		"the `time` that --route waits for other queue managers: seconds, or with a unit (default 10)")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

func printExplanation(e *cli.Env, result *explain.Result, asJSON bool) (err error) {
	if asJSON {
		err = e.PrintJSON(result, "  ")
	}
	for i := 0; i < len(result.Steps) && !asJSON && err == nil; i++ {
		_, err = fmt.Fprint(e.Stdout, textwrap.Step(result.Steps[i].Stage, textfile.Escape(result.Steps[i].Text), e.Columns()))
	}
	if err == nil && (result.Reason != 0 || result.Route != nil && !result.Route.Complete) {
		return &cli.ExitError{Code: cli.ExitRefused}
	}
	return err
}
