package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/admin/manual"
	"github.com/qmgrd/qmgrd/internal/base/textfile"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

// How many sections follow the help of a command or the meaning of a code, and how many a search lists.
const (
	relatedHits = 5
	searchHits  = 15
)

// helpCommand returns qmgrd help.
func helpCommand(e *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "help [WORD...]", Short: "explain a command or a code, print a page of the manual, or search it",
		Long: "help prints the help of a command, a page or section of the manual, or the sections that have all the words.\n" +
			"It explains reason codes and message identifiers. If a word is also a command, that comes first.\n" +
			"A file that a message names, such as docs/http.md, is a page too. At a terminal, a long text goes to $PAGER or less.",
		Example: cli.Examples("qmgrd help index", "qmgrd help getting-started", "qmgrd help channels#troubleshooting",
			"qmgrd help poison messages", "qmgrd help 2035", "qmgrd help DiskNearlyFull"),
		ValidArgsFunction: func(c *cobra.Command, args []string, prefix string) (words []string, _ cobra.ShellCompDirective) {
			if parent, rest, err := c.Root().Find(args); err == nil && len(rest) == 0 {
				for _, sub := range parent.Commands() {
					words = append(words, sub.Name())
				}
			}
			if len(args) == 0 {
				words = append(words, cli.Manual().Names()...)
			}
			return withPrefix(words, prefix), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(c *cobra.Command, words []string) error {
			if len(words) == 0 {
				return c.Root().Help()
			}
			if len(strings.Join(words, " ")) > manual.MaxQuery {
				return fmt.Errorf("search for at most %d bytes", manual.MaxQuery)
			}
			text := helpText(e, c.Root(), words)
			if text == "" {
				fmt.Fprintf(e.Stderr, "Unknown help topic '%s'.\nNo command, page or section matches. qmgrd help index lists the pages.\n",
					textfile.Escape(strings.Join(words, " ")))
			}
			return e.Page(text)
		}}
}

// helpText returns the help of the command that the words name, and then their page, or the sections that have them.
func helpText(e *cli.Env, root *cobra.Command, words []string) string {
	var parts []string
	if text := commandHelp(e, root, words); text != "" {
		parts = append(parts, text)
	}
	name := strings.Join(words, "-")
	if section, isAlert := diagnosis.SectionOfAlert(name); isAlert {
		name = section
	}
	if page, found := cli.Manual().Page(name); found {
		parts = append(parts, page.Text(e.Columns()))
	} else if results := cli.Manual().Search(strings.Join(words, " ")); parts != nil && results.Total > 0 {
		parts = append(parts, "In the manual:\n", results.Text(e.Columns(), relatedHits))
	} else if results.Code != nil {
		parts = append(parts, results.Text(e.Columns(), relatedHits))
	} else if results.Total > 0 {
		parts = append(parts, results.Text(e.Columns(), searchHits))
	}
	if parent, _, err := root.Find(words); parts == nil && err == nil && parent != root {
		return usageOf(e, parent)
	}
	return strings.Join(parts, "\n")
}

// usageOf returns what --help prints, fitted to the terminal.
func usageOf(e *cli.Env, c *cobra.Command) string {
	var text strings.Builder
	defer c.SetOut(c.OutOrStdout())
	c.SetOut(&text)
	c.InitDefaultHelpFlag()
	c.LocalFlags().VisitAll(hideOptionalValue)
	c.InheritedFlags().VisitAll(hideOptionalValue)
	new(cobra.Command).HelpFunc()(c, nil) // the default
	return textwrap.Help(text.String(), e.Columns())
}

// hideOptionalValue keeps pflag from showing a switch as --json[=true|false]. It does that for a value with the method IsBoolFlag.
func hideOptionalValue(flag *pflag.Flag) {
	if flag.Value.Type() == "bool" {
		flag.Value = struct{ pflag.Value }{flag.Value}
	}
}

// commandHelp returns the help of a command or an MQ program, or "".
func commandHelp(e *cli.Env, root *cobra.Command, words []string) string {
	if c, rest, err := root.Find(words); err == nil && c != root && (len(rest) == 0 || !c.HasSubCommands()) {
		return usageOf(e, c)
	}
	for _, program := range e.Programs {
		if program.Name == words[0] {
			return textwrap.Help(program.HelpText(), e.Columns())
		}
	}
	return ""
}
