package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/daemon"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
	"github.com/qmgrd/qmgrd/internal/group"
	"github.com/qmgrd/qmgrd/internal/group/sharing"
	"github.com/qmgrd/qmgrd/internal/group/sharing/node"
	"github.com/qmgrd/qmgrd/internal/store"
)

// inDataDir adapts a command whose first argument is a queue manager.
func (e *env) inDataDir(do func(dir, qm string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		dir, err := dataDir(c)
		if err != nil {
			return err
		}
		if err := e.actAsOwner(dir, args[0]); err != nil {
			return err
		}
		return do(dir, args[0])
	}
}

// onStoppedMember adapts a command that needs its member stopped.
func (e *env) onStoppedMember(do func(node.Config) error) func(*cobra.Command, []string) error {
	return e.inDataDir(func(dir, qm string) error {
		c, err := loadMember(dir, qm)
		if err != nil {
			return err
		}
		return qmdir.WhileStopped(dir, qm, func() error { return withCode(exitRefused, do(c)) })
	})
}

func (e *env) groupJoinCmd() *cobra.Command {
	var flags groupFlags
	c := &cobra.Command{Use: "join QM --qsg GROUP", Short: "add a stopped queue manager to a group", Args: cobra.ExactArgs(1),
		Long: "join makes an existing queue manager a member, with the flags of create.\n" +
			"If the group has an inactive member of that name, such as after qmgrd restore, the queue manager takes its place.",
		RunE: e.inDataDir(func(dir, qm string) error {
			return qmdir.WhileStopped(dir, qm, func() error { return e.joinGroup(dir, qm, flags) })
		})}
	flags.register(c)
	return c
}

func (e *env) joinGroup(dataDir, qm string, g groupFlags) error {
	if g.config.Group == "" {
		return errors.New("name the group with --qsg GROUP")
	}
	if err := g.complete(qm); err != nil {
		return err
	}
	g.config.Dir = groupDir(dataDir, qm)
	ctx, cancel := context.WithTimeout(e.ctx, evictLimit)
	defer cancel()
	returned, err := node.Join(ctx, &g.config, g.key, groupMembers(dataDir))
	if err != nil {
		return withCode(exitRefused, err)
	}
	if e.announceMember(dataDir, g.config); returned {
		fmt.Fprintf(e.stdout, "it takes the place of the inactive member %s\n", qm)
	} else if !g.config.External() && g.config.Join == "" {
		fmt.Fprintf(e.stderr, "warning: this is a new, empty group. If %s exists elsewhere, do not start %s: "+
			"delete %s, and join with --group-join and --group-key\n", g.config.Group, qm, g.config.Dir)
	}
	return nil
}

const recoveryRisks = `Work that the group committed after this member last heard from it is lost: such puts are gone, and such gets are delivered again.
Start this member first. The others then set their copies aside and rejoin; do not start them where they cannot reach it.
Remove those that will not return with qmgrd group evict.`

func (e *env) groupRecoverCmd() *cobra.Command {
	return &cobra.Command{Use: "recover QM", Short: "restart a group that has lost most of its voters", Args: cobra.ExactArgs(1),
		Long: "recover makes the copy of a stopped member the group's store. Choose the member that ran last.\n" + recoveryRisks,
		RunE: e.onStoppedMember(func(c node.Config) error {
			err := node.Recover(e.ctx, c, func(note string) { fmt.Fprintln(e.stdout, note) })
			if err == nil {
				fmt.Fprintf(e.stdout, "Queue-sharing group %s was recovered from %s, which is now its only voter.\n%s\n", c.Group, c.Member, recoveryRisks)
			}
			return err
		})}
}

func (e *env) groupRekeyCmd() *cobra.Command {
	var from string
	c := &cobra.Command{Use: "rekey QM", Short: "replace the group key of a stopped member", Args: cobra.ExactArgs(1),
		Long: "rekey generates a new key on one member, and installs it with --group-key on each of the others.\n" +
			"Members with different keys cannot reach each other.",
		RunE: e.onStoppedMember(func(c node.Config) error {
			err := node.ReplaceKey(c, from)
			if err == nil {
				fmt.Fprintf(e.stdout, "%s has a new key; other members get it with qmgrd group rekey QM --group-key %s\n", c.Member, c.Path(node.KeyFile))
			}
			return err
		})}
	c.Flags().StringVar(&from, "group-key", "", "`file` with the new key (default: generate one)")
	return c
}

func (e *env) groupBackupCmd() *cobra.Command {
	var output string
	var acceptLoss bool
	c := &cobra.Command{Use: "backup QM -o FILE", Short: "copy the shared messages and definitions of a running group", Args: cobra.ExactArgs(1),
		RunE: e.inDataDir(func(dir, qm string) error {
			if output == "" || output == "-" {
				return errors.New("name the backup with -o FILE")
			}
			c, err := loadMember(dir, qm)
			if err != nil {
				return err
			}
			return withCode(exitRefused, e.backupGroup(c, output, acceptLoss))
		})}
	c.Flags().StringVarP(&output, "output", "o", "", "write to `file`")
	c.Flags().BoolVar(&acceptLoss, "accept-loss", false, "leave out damaged messages and definitions, and list them")
	return c
}

func (e *env) backupGroup(c node.Config, output string, acceptLoss bool) error {
	var skipped func(error)
	if acceptLoss {
		skipped = func(err error) { fmt.Fprintln(e.stderr, "warning: left out", err) }
	}
	ctx, stop := signal.NotifyContext(e.ctx, os.Interrupt, syscall.SIGTERM)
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
		fmt.Fprintf(e.stdout, "%d messages and %d definitions of group %s backed up to %s\n", n.Messages, n.Definitions, c.Group, output)
	}
	return err
}

func (e *env) groupRestoreCmd() *cobra.Command {
	c := &cobra.Command{Use: "restore QM FILE", Short: "add a backup to a group, through a stopped member", Args: cobra.ExactArgs(2),
		Long: "restore adds the definitions and messages of qmgrd group backup that the group does not have.\n" +
			"Messages that were got after the backup are delivered again."}
	c.RunE = e.onStoppedMember(func(member node.Config) error { return e.restoreGroup(member, c.Flags().Arg(1)) })
	return c
}

func (e *env) restoreGroup(c node.Config, name string) error {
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
	n, err := group.Restore(e.ctx, c, f)
	if err != nil {
		return fmt.Errorf("stopped after %d messages; repeat the command to continue: %w", n.Messages, err)
	}
	fmt.Fprintf(e.stdout, "%d messages and %d definitions restored to group %s\n", n.Messages, n.Definitions, c.Group)
	return nil
}

// checkGroup verifies the group directory of a stopped queue manager, if it has one.
func (e *env) checkGroup(dataDir, qm string) (problems []store.Problem) {
	if _, err := os.Stat(groupDir(dataDir, qm)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	err := qmdir.WhileStopped(dataDir, qm, func() error {
		c, err := node.Load(groupDir(dataDir, qm))
		if err != nil {
			return err
		}
		for _, text := range group.Check(e.ctx, c) {
			problems = append(problems, store.Problem{File: daemon.GroupDir, Where: "store", What: text})
		}
		return nil
	})
	if err != nil {
		problems = append(problems, store.Problem{File: daemon.GroupDir, Where: "directory", What: err.Error()})
	}
	return problems
}
