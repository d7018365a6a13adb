package control

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/base/systemd"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/network/group"
)

// DeleteCommand returns qmgrd delete.
func DeleteCommand(e *cli.Env) *cobra.Command {
	var force bool
	c := &cobra.Command{Use: "delete QM", Short: "delete a stopped queue manager and all its messages",
		Example: cli.Examples("qmgrd delete QM1"),
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			return withoutAdvice(remove(e, dir, args[0], force, false))
		}}
	c.Flags().BoolVar(&force, "force", false, "delete it even if its queue-sharing group may depend on it")
	return c
}

// remove deletes a queue manager. Unless quiet, it says how many messages it had.
func remove(e *cli.Env, dir, qm string, force, quiet bool) error {
	member, notMember := LoadMember(dir, qm)
	if notMember == nil && !force {
		if err := group.CheckDelete(member); err != nil {
			return cli.WithCode(cli.ExitRefused, err)
		}
	}
	target := paths.DataPath(dir, qm)
	var messages int
	var uncounted error
	err := removeFromList(e, dir, qm, func(dir, qm string) error {
		if !quiet && !qmdir.DeleteKeepsData(dir, qm) {
			messages, uncounted = qmdir.CountMessages(dir, qm)
		}
		return qmdir.Delete(dir, qm)
	})
	if err != nil {
		return err
	}
	if _, err := os.Stat(target); err == nil {
		fmt.Fprintf(e.Stderr, "warning: only the link to %s was deleted, because crtmqm -md did not create that directory for %s\n", target, qm)
	} else if uncounted != nil {
		fmt.Fprintf(e.Stderr, "warning: the messages deleted with %s could not be counted: %v\n", qm, uncounted)
	} else if messages > 0 {
		fmt.Fprintf(e.Stderr, "warning: queued messages deleted with %s: %d\n", qm, messages)
	}
	fmt.Fprintf(e.Stdout, "queue manager %s deleted\n", qm)
	if notMember == nil {
		fmt.Fprintf(e.Stdout, "group %s still lists it; if the group has other members, run qmgrd group evict %s\n", member.Group, qm)
	}
	return nil
}

// removeFromList deletes or forgets a queue manager, and deals with what still refers to it.
func removeFromList(e *cli.Env, dir, qm string, remove func(dir, qm string) error) error {
	unit, _ := systemd.Find(e.Ctx, dir, qm) // only for advice
	if paths.InMQMLayout(dir) {
		if err := e.ActAsOwner(dir, qm); err != nil {
			return err
		}
	}
	if err := remove(dir, qm); err != nil {
		return err
	}
	qmdir.RemoveLogDirectory(dir, qm)
	if unit != nil && unit.HasFlag("--create") {
		fmt.Fprintf(e.Stderr, "warning: the next start of its systemd unit creates %s again; run %s\n", qm, unit.Command("sudo systemctl disable --now"))
	} else if unit != nil {
		fmt.Fprintf(e.Stderr, "warning: %s still has a systemd unit; run %s\n", qm, unit.Command("sudo systemctl disable --now"))
	}
	if def, err := paths.Default(dir); err == nil && def == qm {
		return paths.SetDefault(dir, "")
	}
	return nil
}

var dltCodes = map[error]int{qmdir.ErrRunning: 5, qmdir.ErrNoSuch: 16, qmdir.ErrBadName: 72}

// Dltmqm is the MQ program dltmqm.
var Dltmqm = &cli.Program{
	Name:  "dltmqm",
	Usage: "dltmqm [-z] QM",
	Flags: []cli.Flag{{Name: "-z", Quiet: true}},
	Run:   dltmqm,
	Help: `Delete a stopped queue manager.

This removes its directory, with all messages, definitions, users and keys. It does
not ask for confirmation.

Options:
  -z  print only errors

Exit codes:
  5   the queue manager is running
  16  it does not exist
  36  the arguments are invalid
  71  any other failure
  72  the name is invalid

Examples:
  dltmqm QM1`,
}

func dltmqm(e *cli.Env, p *cli.Parsed) error {
	if len(p.Args) != 1 {
		return cli.UsageError(errors.New("specify one queue manager"))
	}
	dir, err := paths.DataDir("")
	if err != nil {
		return cli.Coded(err, nil)
	}
	if err := remove(e, dir, p.Args[0], false, p.Has("-z")); err != nil {
		return cli.Coded(withoutAdvice(err), dltCodes)
	}
	fmt.Fprintf(e.Stdout, "IBM MQ queue manager '%s' deleted.\n", p.Args[0])
	return nil
}
