package diagnose

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
)

// NetworkCommand returns qmgrd network.
func NetworkCommand(e *cli.Env) *cobra.Command {
	var request netview.Request
	var asJSON bool
	c := &cobra.Command{Use: "network QM", Short: "draw the queue managers around one, with their channels and problems",
		Example: cli.Examples("qmgrd network QM1", "qmgrd network QM1 --json --wait 20"),
		Long: "Ask every queue manager that channels, a hierarchy, clusters or a group connect with QM, over the existing channels.\n" +
			"Each checks your authority. One that does not answer is shown as unknown, with the reason.\n" +
			"The command exits with 10 if a queue manager has a problem or is unknown.",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := request.Check(args[0]); err != nil {
				return err
			}
			cl, err := cli.ClientOf(c, args[0])
			if err != nil {
				return err
			}
			view, err := cl.Network(e.Ctx, request.Wait)
			if err != nil {
				return err
			}
			return printNetwork(e, view, asJSON)
		}}
	request.Wait = netview.DefaultWait
	cli.DurationVar(c.Flags(), &request.Wait, "wait", time.Second, "the `time` that each queue manager has to answer: seconds, or with a unit")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

func printNetwork(e *cli.Env, view *netview.View, asJSON bool) (err error) {
	if asJSON {
		err = e.PrintJSON(view, "  ")
	} else {
		_, err = fmt.Fprint(e.Stdout, view.Text(e.Columns()))
	}
	if err == nil && (view.Count(netview.Problem) > 0 || view.Count(netview.Unknown) > 0 || view.Truncated) {
		return &cli.ExitError{Code: cli.ExitRefused}
	}
	return err
}
