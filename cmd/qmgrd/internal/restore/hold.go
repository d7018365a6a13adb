package restore

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/store/backup"
)

// The --hold flag of restore and mark-restored.

const (
	holdHelp = "With --hold, a member of a publish/subscribe hierarchy or cluster pauses persistent publications for up to five\n" +
		"minutes, until every neighbor and partner has answered. One that has joined or moved since the backup then misses none."
	asRequested = "as requested"
)

func addHoldFlag(c *cobra.Command) {
	c.Flags().Bool("hold", false, "pause publications until every partner answers; use --hold=false if none has joined or moved")
}

// holdFlag returns nil if the flag was not given.
func holdFlag(c *cobra.Command) *bool {
	if !c.Flags().Changed("hold") {
		return nil
	}
	hold, _ := c.Flags().GetBool("hold") // addHoldFlag has defined it
	return &hold
}

// chooseMode returns the mode of a restore, and the reason for printHoldNote.
func chooseMode(m backup.Manifest, hold *bool, now time.Time) (mode backup.Mode, why string) {
	switch {
	case hold != nil && *hold:
		return backup.Hold, asRequested
	case hold != nil:
		return backup.NoHold, asRequested
	case m.DefaultMode(now) == backup.Move:
		return backup.Move, "because the backup was taken from the stopped queue manager within the last hour"
	case m.Stopped:
		return backup.Hold, "because the backup is not from the last hour"
	}
	return backup.Hold, "because the queue manager may have run on after the backup"
}

// printHoldNote says which mode applies, what it costs, and how to choose the other.
func printHoldNote(e *cli.Env, qm string, hold bool, why, since string) {
	format := "note: publications will pause only until one neighbor answers, %[2]s.\n" +
		"  A queue manager that has joined or moved in the hierarchy or cluster of %[1]s since %[3]s can miss publications.\n" +
		"  If there is one, run this before the start: qmgrd mark-restored %[1]s --hold\n"
	if hold {
		format = "note: publications will pause until every partner answers, %[2]s.\n" +
			"  If %[1]s is in a hierarchy or shares clustered topics, a partner that does not answer delays publications by five minutes.\n" +
			"  Define the transmission queue and channels of any newer child before other channels start, or it misses publications.\n" +
			"  If no queue manager has joined or moved since %[3]s, and %[1]s had by then resynchronized after any earlier restore,\n" +
			"  run this before the start: qmgrd mark-restored %[1]s --hold=false\n"
	}
	fmt.Fprintf(e.Stderr, format, qm, why, since)
}
