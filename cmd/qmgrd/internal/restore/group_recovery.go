package restore

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/control"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/network/group"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing/node"
)

// onStoppedMember adapts a command that needs its member stopped.
func onStoppedMember(e *cli.Env, do func(node.Config) error) func(*cobra.Command, []string) error {
	return e.InDataDir(func(dir, qm string) error {
		c, err := control.LoadMember(dir, qm)
		if err != nil {
			return err
		}
		return qmdir.WhileStopped(dir, qm, func() error { return cli.WithCode(cli.ExitRefused, do(c)) })
	})
}

const recoveryRisks = `Work that the group committed after this member last heard from it is lost: such puts are gone, and such gets are delivered again.
Start this member first. The others then set their copies aside and rejoin; do not start them where they cannot reach it.
Remove those that will not return with qmgrd group evict.`

func groupRecoverCommand(e *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "recover QM", Short: "restart a group that has lost most of its voters", Args: cobra.ExactArgs(1),
		Example: cli.Examples("qmgrd group recover QM1"),
		Long:    "recover makes the copy of a stopped member the group's store. Choose the member that ran last.\n" + recoveryRisks,
		RunE: onStoppedMember(e, func(c node.Config) error {
			err := node.Recover(e.Ctx, c, func(note string) { fmt.Fprintln(e.Stdout, note) })
			if err == nil {
				fmt.Fprintf(e.Stdout, "Queue-sharing group %s was recovered from %s, which is now its only voter.\n%s\n", c.Group, c.Member, recoveryRisks)
			}
			return err
		})}
}

func groupRekeyCommand(e *cli.Env) *cobra.Command {
	var from string
	c := &cobra.Command{Use: "rekey QM", Short: "replace the group key of a stopped member", Args: cobra.ExactArgs(1),
		Example: cli.Examples("qmgrd group rekey QM1", "qmgrd group rekey QM2 --group-key group.key"),
		Long: "rekey generates a new key on one member, and installs it with --group-key on each of the others.\n" +
			"Members with different keys cannot reach each other.",
		RunE: onStoppedMember(e, func(c node.Config) error {
			err := node.ReplaceKey(c, from)
			if err == nil {
				fmt.Fprintf(e.Stdout, "%s has a new key; other members get it with qmgrd group rekey QM --group-key %s\n", c.Member, c.Path(node.KeyFile))
			}
			return err
		})}
	c.Flags().StringVar(&from, "group-key", "", "`file` with the new key (default: generate one)")
	return c
}

func groupBackupCommand(e *cli.Env) *cobra.Command {
	var output string
	var acceptLoss bool
	c := &cobra.Command{Use: "backup QM -o FILE", Short: "copy the shared messages and definitions of a running group", Args: cobra.ExactArgs(1),
		Example: cli.Examples("qmgrd group backup QM1 -o shop.bak"),
		RunE: e.InDataDir(func(dir, qm string) error {
			if output == "" || output == "-" {
				return errors.New("name the backup with -o FILE")
			}
			c, err := control.LoadMember(dir, qm)
			if err != nil {
				return err
			}
			return cli.WithCode(cli.ExitRefused, backupGroup(e, c, output, acceptLoss))
		})}
	c.Flags().StringVarP(&output, "output", "o", "", "write to `file`")
	c.Flags().BoolVar(&acceptLoss, "accept-loss", false, "leave out damaged messages and definitions, and list them")
	return c
}

func backupGroup(e *cli.Env, c node.Config, output string, acceptLoss bool) error {
	var skipped func(error)
	if acceptLoss {
		skipped = func(err error) { fmt.Fprintln(e.Stderr, "warning: left out", err) }
	}
	ctx, stop := interrupt.NotifyContext(e.Ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	client, err := c.Connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	var n sharing.Counts
	err = replaceFile(output, func(w io.Writer) (err error) {
		n, err = sharing.Backup(ctx, client, c.Group, w, skipped)
		return err
	})
	if err == nil {
		fmt.Fprintf(e.Stdout, "%d messages and %d definitions of group %s backed up to %s\n", n.Messages, n.Definitions, c.Group, output)
	}
	return err
}

func groupRestoreCommand(e *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "restore QM FILE", Short: "add a backup to a group, through a stopped member", Args: cobra.ExactArgs(2),
		Example: cli.Examples("qmgrd group restore QM1 shop.bak"),
		Long: "restore adds the definitions and messages of qmgrd group backup that the group does not have.\n" +
			"Messages that were got after the backup are delivered again."}
	c.RunE = onStoppedMember(e, func(member node.Config) error { return restoreGroup(e, member, c.Flags().Arg(1)) })
	return c
}

func restoreGroup(e *cli.Env, c node.Config, name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := sharing.VerifyArchive(f, c.Group); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	n, err := group.Restore(e.Ctx, c, f)
	if err != nil {
		return fmt.Errorf("stopped after %d messages; repeat the command to continue: %w", n.Messages, err)
	}
	fmt.Fprintf(e.Stdout, "%d messages and %d definitions restored to group %s\n", n.Messages, n.Definitions, c.Group)
	return nil
}
