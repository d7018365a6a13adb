package cli

import (
	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/admin/apply"
)

// RestartFlags are --restart and --no-restart, of an apply or an undo.
type RestartFlags struct{ all, none bool }

// AddTo adds the flags to a command.
func (f *RestartFlags) AddTo(c *cobra.Command) {
	c.Flags().BoolVar(&f.all, "restart", false, "also make the restarts that can interrupt applications")
	c.Flags().BoolVar(&f.none, "no-restart", false, "restart nothing; only list what is not in effect")
	c.MarkFlagsMutuallyExclusive("restart", "no-restart")
}

// Value returns what the flags ask for, and the flag itself after a blank.
func (f *RestartFlags) Value() (_ apply.Restart, flag string) {
	switch {
	case f.all:
		return apply.RestartAll, " --restart"
	case f.none:
		return apply.RestartNone, " --no-restart"
	}
	return apply.RestartUnnoticed, ""
}
