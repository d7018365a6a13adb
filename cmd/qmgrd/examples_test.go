package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
)

func TestEveryCommandHasAnExample(t *testing.T) {
	var check func(*cobra.Command)
	check = func(c *cobra.Command) {
		if !c.HasSubCommands() && !c.Hidden && !strings.Contains(c.Example, c.CommandPath()) {
			t.Errorf("%s has no example", c.CommandPath())
		}
		for _, sub := range c.Commands() {
			check(sub)
		}
	}
	check(newRoot(new(cli.Env)))
	for _, program := range programs {
		name := program.Name
		_, lines, _ := strings.Cut(program.Help, "\nExamples:\n")
		if !strings.Contains(lines, name) {
			t.Errorf("%s has no example", name)
		}
	}
}

// examplesOf returns the examples of a command and of all below it.
func examplesOf(c *cobra.Command) []string {
	all := []string{c.Example}
	for _, sub := range c.Commands() {
		all = append(all, examplesOf(sub)...)
	}
	return all
}

func TestExamplesHaveValidFlagsAndArguments(t *testing.T) {
	for _, lines := range examplesOf(newRoot(new(cli.Env))) {
		for line := range strings.Lines(lines) {
			_, args, ok := strings.Cut(line, "qmgrd ")
			if !ok {
				continue
			}
			args, _, _ = strings.Cut(args, "<")
			args, _, _ = strings.Cut(args, " | ")
			root := newRoot(new(cli.Env))
			nameArgs(root)
			root.InitDefaultHelpCmd() // as Execute does
			c, rest, err := root.Find(strings.Fields(args))
			if err == nil {
				err = c.ParseFlags(rest)
			}
			if err == nil {
				err = c.ValidateArgs(c.Flags().Args())
			}
			if err != nil {
				t.Errorf("%s: %v", line, err)
			}
		}
	}
}
