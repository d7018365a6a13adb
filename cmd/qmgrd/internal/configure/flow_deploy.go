package configure

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/flow/deploy"
)

func flowDeployCommand(e *cli.Env) *cobra.Command {
	var force bool
	var files templates
	c := &cobra.Command{
		Use:     "deploy QM FILE...",
		Short:   "replace flows and their ESQL in one step",
		Example: cli.Examples("qmgrd flow deploy QM1 booking.mqsc", "qmgrd flow deploy QM1 Booking.bar"),
		Long: "Checks and compiles the flows, lets the current messages finish, and switches. After an error the old flows run on.\n" +
			"A FILE is an MQSC script, a folder of them, - for standard input, or anything that qmgrd flow import reads.\n" +
			"Exit codes: 0 deployed, 10 refused, 20 the input could not be read or the request failed.",
		Args: cobra.MinimumNArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			scripts, err := files.readDeployment(e, args[0], args[1:])
			if err != nil {
				return err
			}
			return deployFlows(e, dir, args[0], deploy.Request{Scripts: scripts, Force: force})
		},
	}
	c.Flags().BoolVar(&force, "force", false, "deploy even if aggregations are left without a fan-in or an input loses its output")
	cli.VariableFlags(c, &files.vars)
	return c
}

func deployFlows(e *cli.Env, dir, qm string, request deploy.Request) error {
	cl, err := cli.Reach(dir, qm)
	if err != nil {
		return cli.WithCode(cli.ExitNothing, err)
	}
	report, err := cl.Deploy(e.Ctx, request)
	if cli.Interrupted(err) {
		err = fmt.Errorf("%w; either the old flows are defined or the new ones, so deploy again when the queue manager runs", err)
	}
	if err != nil {
		return cli.WithCode(cli.ExitNothing, err)
	}
	fmt.Fprintln(e.Stdout, strings.Join(report.Lines(), "\n"))
	if report.Failed() {
		return &cli.ExitError{Code: cli.ExitRefused}
	}
	return nil
}
