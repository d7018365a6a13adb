package configure

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

type applyFlags struct {
	dryRun, prune, json bool
	files               templates
	dataFlag            string // for the command that undoes the apply
}

// ApplyCommand returns qmgrd apply.
func ApplyCommand(e *cli.Env) *cobra.Command {
	var f applyFlags
	c := &cobra.Command{Use: "apply QM FILE...", Short: "make a queue manager match its MQSC scripts",
		Example: cli.Examples("qmgrd apply QM1 qm1.mqsc --dry-run", "qmgrd apply QM1 qm1.mqsc --prune"),
		Long: "Compare a running queue manager with its scripts, check the commands that make it match them, and run these.\n" +
			"It discards no message. A FILE of - is standard input.\n" +
			"Exit codes: 0 applied or nothing to change, 2 --dry-run has found changes, 10 a command fails, 20 it could not run.",
		Args: cobra.MinimumNArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			if err := f.files.read(e, args[1:]); err != nil {
				return err
			}
			if c.Flags().Changed("data") {
				f.dataFlag = " --data " + cli.ShellQuote(dir)
			}
			return f.run(e, dir, args[0])
		}}
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "print the plan as MQSC, and change nothing")
	c.Flags().BoolVar(&f.prune, "prune", false, "also delete or reset what the files do not mention")
	c.Flags().BoolVar(&f.json, "json", false, "print the report as JSON")
	variableFlags(c, &f.files.vars)
	return c
}

func (f *applyFlags) run(e *cli.Env, dir, qm string) error {
	scripts, err := f.files.scriptsFor(e, qm)
	if err != nil {
		return err
	}
	cl, err := cli.Reach(dir, qm)
	if err != nil {
		return err
	}
	request := apply.Request{Scripts: scripts, Mode: apply.Run, Prune: f.prune, ID: rand.Text()[:applyIDLength]}
	if f.dryRun {
		request.Mode = apply.DryRun
	}
	return f.send(e, cl, qm, request)
}

const applyIDLength = 10

// send makes one request, and prints its report.
func (f *applyFlags) send(e *cli.Env, cl *api.Client, qm string, request apply.Request) error {
	report, err := cl.Apply(e.Ctx, request)
	if err != nil {
		if request.Mode == apply.Run && cli.Interrupted(err) {
			err = fmt.Errorf("%w; a part of the plan may have run, as qmgrd changes shows; apply again to finish it", err)
		}
		return cli.WithCode(cli.ExitNothing, err)
	}
	if report.Done() > 0 {
		report.Undo = fmt.Sprintf("qmgrd changes %s --undo --apply %s | runmqsc %[1]s", qm+f.dataFlag, request.ID)
	}
	switch {
	case f.json:
		err = e.PrintJSON(report, "")
	case request.Mode == apply.DryRun:
		err = e.PrintScript(strings.NewReader(report.Script()))
	default:
		_, err = io.WriteString(e.Stdout, report.Text())
	}
	return cmp.Or(err, cli.Exit(report.ExitCode()))
}
