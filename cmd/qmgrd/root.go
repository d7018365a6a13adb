package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/bench"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/configure"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/control"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/diagnose"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/keys"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/messaging"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/restore"
	"github.com/qmgrd/qmgrd/internal/daemon"
)

// programs are the MQ programs. qmgrd links creates a link for each.
var programs = []*cli.Program{
	control.Crtmqm, control.Strmqm, control.Endmqm, control.Dspmq, control.Dltmqm, control.Dspmqver, control.Runmqserver,
	control.Amqsstop, control.Chkmqready, control.Chkmqhealthy, control.Chkmqstarted, control.Strmqcsv, control.Dspmqcsv,
	control.Endmqcsv, control.Dspmqinf, control.Addmqinf, control.Rmvmqinf, control.Dspmqinst, control.Setmqinst, control.Crtmqdir,
	control.Amqicdir, control.Setmqm, control.Runmqdevserver,
	configure.Dmpmqcfg, configure.Setmqaut, configure.Dspmqaut, configure.Runmqchl, configure.Runmqlsr, configure.Endmqlsr,
	configure.Dmpmqaut, configure.Amqoamd, keys.Runmqakm, keys.Runmqckm,
	messaging.Dmpmqmsg, messaging.Amqsput, messaging.Amqsget, messaging.Amqsbcg, messaging.Amqsputc, messaging.Amqsgetc,
	messaging.Amqsbcgc, messaging.Amqsevt, messaging.Amqsmon, messaging.Amqspub, messaging.Amqssub, messaging.Runmqtmc,
	messaging.Runmqtrm, messaging.Runmqdlq,
	diagnose.Dspmqrte, diagnose.Mqrc, diagnose.Amqmfsck, diagnose.Runmqras,
	restore.Dspmqtrn, restore.Rsvmqtrn,
}

// newRoot builds the command tree.
func newRoot(e *cli.Env) *cobra.Command {
	c := &cobra.Command{
		Use:   "qmgrd",
		Short: "a queue manager for unchanged MQ programs and MQSC scripts",
		Long: "qmgrd runs queue managers for unchanged MQ client applications and MQSC scripts.\n" +
			"The manual is built in: qmgrd help index lists its pages, and qmgrd help WORD searches it.\n" +
			"Many commands take @NAME for the queue manager, to reach another machine: see qmgrd context --help.\n" +
			"Exit codes: 0 success, 10 the queue manager rejected a request, 20 the command could not run.",
		Example: cli.Examples(
			"qmgrd start QM1 --create --detach",
			"echo 'DEFINE QLOCAL(ORDERS)' | runmqsc QM1",
			"echo hello | qmgrd put QM1 ORDERS",
			"qmgrd get QM1 ORDERS",
			"qmgrd help getting-started"),
		Version:      daemon.Version,
		SilenceUsage: true, SilenceErrors: true,
	}
	c.SetOut(e.Stdout)
	c.SetErr(e.Stderr)
	c.SetIn(e.Stdin)
	c.PersistentFlags().String("data", "", "data `directory` (default $QMGRD_DATA, else /var/lib/qmgrd or ~/.local/state/qmgrd)")
	addGroup(c, "Queue Manager",
		control.CreateCommand(e),
		control.StartCommand(e),
		control.StopCommand(e),
		control.StatusCommand(e),
		control.DeleteCommand(e),
	)
	addGroup(c, "Messaging",
		messaging.PutCommand(e),
		messaging.GetCommand(e),
		messaging.BrowseCommand(e),
		messaging.MessagesCommand(e),
		messaging.RequestCommand(e),
		messaging.PublishCommand(e),
		messaging.SubscribeCommand(e),
		messaging.TrigmonCommand(e),
		messaging.DlqhandlerCommand(e),
	)
	addGroup(c, "Configuration",
		configure.ExportCommand(e),
		configure.DiffCommand(e),
		configure.ApplyCommand(e),
		configure.FlowCommand(e),
		configure.UserCommand(e),
		configure.ContextCommand(e),
		configure.SetmqautCommand(e),
		configure.DspmqautCommand(e),
	)
	addGroup(c, "Diagnostic",
		diagnose.TopCommand(e),
		diagnose.TopicsCommand(e),
		diagnose.NetworkCommand(e),
		diagnose.ExplainCommand(e),
		bench.Command(e),
		diagnose.TraceCommand(e),
		diagnose.HistoryCommand(e),
		diagnose.LogCommand(e),
		diagnose.ChangesCommand(e),
		diagnose.CheckCommand(e),
		diagnose.SupportCommand(e),
	)
	addGroup(c, "Recovery",
		restore.BackupCommand(e),
		restore.RestoreCommand(e),
		restore.TrnCommand(e),
		restore.GroupCommand(e),
		restore.RecoveryCommand(e),
		restore.StandaloneCommand(e),
		restore.MarkRestoredCommand(e),
	)
	c.AddCommand(linksCommand(e), setupMQMCommand(e), control.VersionCommand(e))
	c.SetHelpCommand(helpCommand(e))
	c.SetHelpFunc(func(c *cobra.Command, _ []string) { _ = e.Page(usageOf(e, c)) }) // a reader may have gone
	c.SetFlagErrorFunc(pointToContexts)
	addCompletion(c)
	return c
}

var addressFlags = []string{"connect", "channel", "url"}

// pointToContexts adds a remedy if a command was given an address that it does not take.
func pointToContexts(_ *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok && slices.Contains(addressFlags, unknown.GetSpecifiedName()) {
		return fmt.Errorf("%w; to reach another machine, see qmgrd help docs/remote.md", err)
	}
	return err
}

// addGroup adds commands that the help lists under one heading. The man pages are found by the word that ends it.
func addGroup(root *cobra.Command, name string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: name, Title: name + " Commands:"})
	for _, c := range commands {
		c.GroupID = name
	}
	root.AddCommand(commands...)
}

// nameArgs makes every command of qmgrd say which argument is missing or too many, by its Use line.
func nameArgs(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		if c.HasSubCommands() {
			c.Args, c.RunE = unknownSubcommand, func(c *cobra.Command, _ []string) error { return c.Help() }
			continue
		}
		if c.Args == nil || c.DisableFlagParsing {
			continue
		}
		c.Args = cli.ArgsOf(c.Use)
	}
}

// unknownSubcommand rejects a mistyped subcommand, for which cobra would print help and report success.
func unknownSubcommand(c *cobra.Command, args []string) error {
	if len(args) == 0 || args[0] == "help" {
		return nil
	}
	var names []string
	for _, sub := range c.Commands() {
		names = append(names, sub.Name())
	}
	return fmt.Errorf("unknown command %q; %s takes one of: %s", args[0], c.CommandPath(), strings.Join(names, ", "))
}
