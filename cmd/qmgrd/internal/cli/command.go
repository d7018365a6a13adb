package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// Examples formats command lines for the help and the man page of a command.
func Examples(lines ...string) string { return "  " + strings.Join(lines, "\n  ") }

// DataDir resolves --data.
func DataDir(c *cobra.Command) (string, error) {
	flag, err := c.Flags().GetString("data")
	if err != nil {
		return "", err
	}
	if qm := c.Flags().Arg(0); flag != "" && contexts.Selects(qm) {
		return "", fmt.Errorf("--data cannot be combined with the context %s, which has no data directory", qm)
	}
	return paths.DataDir(flag)
}

// ClientOf is Reach for a queue manager in the directory of --data.
func ClientOf(c *cobra.Command, qm string) (*api.Client, error) {
	dir, err := DataDir(c)
	if err != nil {
		return nil, err
	}
	return Reach(dir, qm)
}

// InDataDir adapts a command whose first argument is a queue manager.
func (e *Env) InDataDir(do func(dir, qm string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		dir, err := DataDir(c)
		if err != nil {
			return err
		}
		if err := e.ActAsOwner(dir, args[0]); err != nil {
			return err
		}
		return do(dir, args[0])
	}
}

// ArgsOf checks arguments against a usage such as "put QM QUEUE", "status [QM]" or "diff QM FILE...".
func ArgsOf(use string) cobra.PositionalArgs {
	var need []string
	most := 0
	for _, w := range strings.Fields(use)[1:] {
		most++
		if !strings.HasPrefix(w, "[") {
			need = append(need, w)
		}
	}
	return func(c *cobra.Command, args []string) error {
		usage := "usage: " + c.Parent().CommandPath() + " " + use + " (flags: " + c.CommandPath() + " --help)"
		switch {
		case len(args) < len(need):
			return fmt.Errorf("%s is missing; %s", strings.Join(need[len(args):], " and "), usage)
		case len(args) > most && !strings.Contains(use, "..."):
			return fmt.Errorf("unexpected argument %q; %s", args[most], usage)
		}
		return nil
	}
}

// ShellQuote makes one word of a text for a shell script.
func ShellQuote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
