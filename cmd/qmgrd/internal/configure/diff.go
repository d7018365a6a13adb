package configure

import (
	"cmp"
	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/many"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diff"
)

// DiffCommand returns qmgrd diff.
func DiffCommand(e *cli.Env) *cobra.Command {
	var asJSON, drift, onNew bool
	var files templates
	indent := "  "
	show := func(e *cli.Env, report *diff.Report) error {
		if asJSON {
			return e.PrintJSON(report, indent)
		}
		return report.WriteText(e.Stdout)
	}
	c := &cobra.Command{Use: "diff QM FILE...", Short: "show what MQSC scripts would change, without running them",
		Example: cli.Examples("qmgrd diff QM1 change.mqsc", "qmgrd diff QM1 qm1.mqsc --drift", "qmgrd diff --new qm1.mqsc"),
		Long: "Show the objects and records that MQSC scripts would create, change or delete, and the commands that would fail.\n" +
			"The queue manager must be running, and is not changed. A FILE may be a folder of *.mqsc files, or - for standard input.\n" +
			"Exit codes: 0 no differences, 2 differences, 10 a command would fail, 20 the comparison could not run.",
		RunE: func(c *cobra.Command, args []string) error {
			if onNew {
				return checkOnNew(e, &files, args, show)
			}
			if err := cli.ArgsOf(c.Use)(c, args); err != nil {
				return err
			}
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			if err := files.read(e, args[1:]); err != nil {
				return err
			}
			if contexts.SelectsSeveral(args[0]) {
				indent = ""
			}
			return e.Each(args[0], many.Output{JSON: asJSON}, func(e *cli.Env, qm string) error {
				report, err := predict(e, dir, qm, drift, &files)
				if err != nil {
					return cli.WithCode(cli.ExitNothing, err)
				}
				return cmp.Or(show(e, report), cli.Exit(report.ExitCode()))
			})
		}}
	c.Flags().BoolVar(&asJSON, "json", false, "print the report as JSON")
	c.Flags().BoolVar(&drift, "drift", false, "compare with a new queue manager that has run the files; this also finds what they do not mention")
	c.Flags().BoolVar(&onNew, "new", false, "check the files against a new queue manager, without QM; exit with 0 unless a command would fail")
	c.MarkFlagsMutuallyExclusive("new", "drift")
	cli.VariableFlags(c, &files.vars)
	return c
}

func predict(e *cli.Env, dir, qm string, drift bool, files *templates) (*diff.Report, error) {
	scripts, err := files.scriptsFor(e, qm)
	if err != nil {
		return nil, err
	}
	cl, err := cli.Reach(dir, qm)
	if err != nil {
		return nil, err
	}
	if drift {
		return cl.Drift(e.Ctx, scripts)
	}
	return cl.Diff(e.Ctx, scripts)
}
