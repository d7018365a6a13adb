package cli

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// RepeatedFlag is the error for two values of a flag that takes one. It shows neither, because they may be passwords.
func RepeatedFlag(name string) error {
	return fmt.Errorf("flag %s is repeated with a different value; give it once", name)
}

// RefuseRepeats checks the command line of c for a flag whose earlier value cobra has replaced with a later one.
func RefuseRepeats(c *cobra.Command, args []string) error {
	if c.DisableFlagParsing {
		return nil
	}
	flags, values := pflag.NewFlagSet(c.Name(), pflag.ContinueOnError), map[string]string{}
	flags.AddFlagSet(c.Flags())
	return flags.ParseAll(args, func(flag *pflag.Flag, value string) error {
		_, isList := flag.Value.(pflag.SliceValue)
		if old, given := values[flag.Name]; given && old != value && !isList {
			return RepeatedFlag("--" + flag.Name)
		}
		values[flag.Name] = value
		return nil
	})
}
