package diagnose

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/control"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/network/group"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/store"
)

// CheckCommand returns qmgrd check.
func CheckCommand(e *cli.Env) *cobra.Command {
	return withSecurityCheck(e, &cobra.Command{Use: "check QM", Short: "verify a stopped queue manager's data",
		Example: cli.Examples("qmgrd check QM1", "qmgrd check QM1 --security"),
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			if err := e.ActAsOwner(dir, args[0]); err != nil {
				return err
			}
			problems, err := qmdir.Check(dir, args[0])
			if err != nil {
				return err
			}
			problems = append(problems, checkGroup(e, dir, args[0])...)
			for _, p := range problems {
				fmt.Fprintln(e.Stdout, p)
			}
			if n := len(problems); n > 0 {
				return cli.WithCode(cli.ExitRefused, fmt.Errorf("%d errors in %s", n, args[0]))
			}
			warnings, err := qmdir.SelectorWarnings(dir, args[0])
			if err != nil {
				warnings = append(warnings, "the selectors of subscriptions were not checked: "+err.Error())
			}
			warnings = append(warnings, daemon.IssuerWarnings(dir, args[0])...)
			warnings = append(warnings, daemon.TextWarnings(dir, args[0])...)
			if qmdir.NeverJoined(dir, args[0]) {
				warnings = append(warnings, "this instance is empty, because it has not received the group's data yet")
			} else if qmdir.AwaitsUpgrade(paths.Dir(dir, args[0])) {
				warnings = append(warnings, "a release before 0.10.0 last ran this queue manager; "+
					"run qmgrd check of 0.10.0 first, and read the upgrade notes of that release")
			}
			for _, w := range warnings {
				fmt.Fprintln(e.Stdout, "warning:", w)
			}
			fmt.Fprintf(e.Stdout, "%s: clean\n", args[0])
			return nil
		}})
}

// checkGroup verifies the group directory of a stopped queue manager, if it has one.
func checkGroup(e *cli.Env, dataDir, qm string) (problems []store.Problem) {
	if _, err := os.Stat(control.GroupDir(dataDir, qm)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	err := qmdir.WhileStopped(dataDir, qm, func() error {
		c, err := node.Load(control.GroupDir(dataDir, qm))
		if err != nil {
			return err
		}
		for _, text := range group.Check(e.Ctx, c) {
			problems = append(problems, store.Problem{File: daemon.GroupDir, Where: "store", What: text})
		}
		return nil
	})
	if err != nil {
		problems = append(problems, store.Problem{File: daemon.GroupDir, Where: "directory", What: err.Error()})
	}
	return problems
}
