package cli

import (
	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/variables"
)

// VariableFlags adds --var and --var-file to a command.
func VariableFlags(c *cobra.Command, f *variables.Flags) {
	c.Flags().StringArrayVar(&f.Assignments, "var", nil, "replace +NAME+ in the scripts: `NAME=VALUE`; may be repeated")
	c.Flags().StringArrayVar(&f.Files, "var-file", nil, "`file` with a NAME=VALUE on each line; may be repeated")
}
