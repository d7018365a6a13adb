package configure

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/many"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/apply"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

type applyFlags struct {
	dryRun, prune, json bool
	restart             cli.RestartFlags
	files               templates
	dataFlag            string // for the command that undoes the apply
}

// ApplyCommand returns qmgrd apply.
func ApplyCommand(e *cli.Env) *cobra.Command {
	var f applyFlags
	c := &cobra.Command{Use: "apply QM FILE...", Short: "make a queue manager match its MQSC scripts",
		Example: cli.Examples("qmgrd apply QM1 qm1.mqsc --dry-run", "qmgrd apply '@store*' store.mqsc --prune"),
		Long: "Compare a running queue manager with its scripts, check the commands that make it match them, and run these.\n" +
			"It discards no message. A FILE may be a folder of *.mqsc files, or - for standard input.\n" +
			"It restarts what runs with other values than the files define, if that interrupts no application, and lists the rest.\n" +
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
	f.restart.AddTo(c)
	c.Flags().BoolVar(&f.json, "json", false, "print the report as JSON")
	cli.VariableFlags(c, &f.files.vars)
	return c
}

func (f *applyFlags) run(e *cli.Env, dir, qm string) error {
	if contexts.SelectsSeveral(qm) && !f.dryRun {
		return f.runOnSeveral(e, dir, qm)
	}
	return e.Each(qm, many.Output{JSON: f.json}, func(e *cli.Env, qm string) error {
		target, err := f.reach(e, dir, qm)
		if err != nil {
			return err
		}
		return f.finish(e, target)
	})
}

// applyTarget is a queue manager with its request.
type applyTarget struct {
	client  *api.Client
	request apply.Request
	undo    string // the command
}

func (f *applyFlags) reach(e *cli.Env, dir, qm string) (*applyTarget, error) {
	scripts, err := f.files.scriptsFor(e, qm)
	if err != nil {
		return nil, err
	}
	cl, err := cli.Reach(dir, qm)
	restart, restartFlag := f.restart.Value()
	request := apply.Request{Scripts: scripts, Prune: f.prune, Restart: restart, ID: apply.NewID()}
	return &applyTarget{cl, request, fmt.Sprintf("qmgrd changes %s --undo --apply %s --run%s", qm+f.dataFlag, request.ID, restartFlag)}, err
}

func (t *applyTarget) send(e *cli.Env, mode apply.Mode) (*apply.Report, error) {
	t.request.Mode = mode
	report, err := t.client.Apply(e.Ctx, t.request)
	switch {
	case mode == apply.Run && cli.Interrupted(err):
		err = fmt.Errorf("%w; a part of the plan may have run; apply again to finish it, or undo it with: %s", err, t.undo)
	case err == nil && report.Done() > 0:
		report.Undo = t.undo
	}
	return report, cli.WithCode(cli.ExitNothing, err)
}

// finish makes the dry run or the run, and prints its report.
func (f *applyFlags) finish(e *cli.Env, t *applyTarget) error {
	mode := apply.Run
	if f.dryRun {
		mode = apply.DryRun
	}
	report, err := t.send(e, mode)
	if err != nil {
		return err
	}
	return f.print(e, report)
}

func (f *applyFlags) print(e *cli.Env, report *apply.Report) (err error) {
	report.Instance = ""
	switch {
	case f.json:
		err = e.PrintJSON(report, "")
	case f.dryRun:
		err = e.PrintScript(strings.NewReader(report.Script()))
	default:
		_, err = io.WriteString(e.Stdout, report.Text())
	}
	return cmp.Or(err, cli.Exit(report.ExitCode()))
}
