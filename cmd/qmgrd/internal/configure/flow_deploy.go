package configure

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
	"github.com/qmgrd/qmgrd/internal/flow/deploy"
	"github.com/qmgrd/qmgrd/internal/flowdef/flowimport"
)

func flowDeployCommand(e *cli.Env) *cobra.Command {
	var force bool
	var files templates
	c := &cobra.Command{
		Use:     "deploy QM FILE...",
		Short:   "replace flows and their ESQL in one step",
		Example: cli.Examples("qmgrd flow deploy QM1 booking.mqsc", "qmgrd flow deploy QM1 Booking.bar"),
		Long: "Checks and compiles the flows, lets the current messages finish, and switches. After an error the old flows run on.\n" +
			"A FILE is an MQSC script, - for standard input, or anything that qmgrd flow import reads.\n" +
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
	variableFlags(c, &files.vars)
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

// readDeployment returns the scripts for a queue manager or a context, with their sources. It converts each toolkit project to a script.
func (t *templates) readDeployment(e *cli.Env, qm string, names []string) ([]diff.Script, error) {
	for _, name := range names {
		if strings.EqualFold(filepath.Ext(name), ".esql") {
			return nil, fmt.Errorf("%s: name the script that has this file in DEFINE ESQL, or its project folder", name)
		}
	}
	t.projects = map[string]*flowimport.Result{}
	for _, name := range names {
		if _, held := t.held[name]; held || !flowimport.IsProject(name) {
			continue
		}
		result, err := readProject(e, name)
		if err != nil {
			return nil, err
		}
		t.projects[name] = result
	}
	if err := t.read(e, names); err != nil {
		return nil, err
	}
	return t.scriptsFor(e, qm)
}

func readProject(e *cli.Env, name string) (*flowimport.Result, error) {
	result, err := flowimport.Import(name)
	if err != nil {
		return nil, err
	}
	if err := reportProblems(e.Stderr, result.Problems); err != nil {
		fmt.Fprintln(e.Stdout, "Nothing was changed.")
		return nil, err
	}
	return result, nil
}
