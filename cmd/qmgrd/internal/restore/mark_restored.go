package restore

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// MarkRestoredCommand returns qmgrd mark-restored.
func MarkRestoredCommand(e *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "mark-restored QM", Args: cobra.ExactArgs(1),
		Short:   "tell a queue manager or replicated instance that its disk was restored",
		Example: cli.Examples("qmgrd mark-restored QM1"),
		Long: "mark-restored is for a stopped queue manager or instance whose disk, file system or virtual machine was restored\n" +
			"from a snapshot, which it cannot always detect. A queue manager then asks its neighbors for their subscriptions.\n\n" +
			"A replicated instance catches up instead. It then votes only after it has heard both other instances, so that it\n" +
			"cannot help to elect one that lacks commits. If all three were restored, run the command with --hold on each.\n\n" +
			holdHelp + "\n--hold is the default, except for a replicated instance.",
		RunE: func(c *cobra.Command, args []string) error {
			qm, hold := args[0], holdFlag(c)
			dir, err := cli.DataDir(c)
			if err != nil {
				return err
			}
			if err := e.ActAsOwner(dir, qm); err != nil {
				return err
			}
			replicated, err := qmdir.MarkRestored(dir, qm, hold)
			if err != nil {
				return err
			}
			if replicated {
				fmt.Fprintf(e.Stdout, "this instance of %s is marked as restored; its next start needs both other instances\n", qm)
			} else {
				fmt.Fprintf(e.Stdout, "queue manager %s is marked as restored\n", qm)
			}
			const since = "the copy was made"
			switch {
			case hold != nil:
				printHoldNote(e, qm, *hold, asRequested, since)
			case replicated:
				fmt.Fprintln(e.Stderr, "note: if all three instances were restored, run the command with --hold on each before you start one")
			default:
				printHoldNote(e, qm, true, "because the age of the copy is unknown", since)
			}
			return nil
		}}
	addHoldFlag(c)
	return c
}
