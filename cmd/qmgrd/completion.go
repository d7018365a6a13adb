package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// completionTimeout keeps a busy queue manager from blocking the shell.
const completionTimeout = 2 * time.Second

// addCompletion lets a command and all below it complete the arguments that their usage lines call QM and QUEUE.
func addCompletion(c *cobra.Command) {
	for _, sub := range c.Commands() {
		addCompletion(sub)
	}
	words := strings.Fields(strings.NewReplacer("[", "", "]", "").Replace(c.Use))[1:]
	if !slices.Contains(words, "QM") || c.DisableFlagParsing {
		return
	}
	queues := func(c *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if at := slices.Index(words, "QM"); at < len(args) {
			return queueNames(c, args[at], prefix), cobra.ShellCompDirectiveNoFileComp
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	c.ValidArgsFunction = func(c *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		word := ""
		if last := len(words) - 1; len(args) <= last || strings.HasSuffix(words[last], "...") {
			word = strings.TrimSuffix(words[min(len(args), last)], "...")
		}
		switch word {
		case "QM":
			return managerNames(c, prefix), cobra.ShellCompDirectiveNoFileComp
		case "QUEUE":
			return queues(c, args, prefix)
		case "FILE", "DIR", "ARCHIVE":
			return nil, cobra.ShellCompDirectiveDefault
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	for _, flag := range []string{"queue", "reply-to", "to"} {
		_ = c.RegisterFlagCompletionFunc(flag, queues) // most commands have none
	}
}

// localDataDir is false if the command goes to a queue manager elsewhere, whose names are not known here.
func localDataDir(c *cobra.Command) (dir string, local bool) {
	dir, err := cli.DataDir(c)
	return dir, err == nil && !c.Flags().Changed("connect")
}

func managerNames(c *cobra.Command, prefix string) []string {
	dir, local := localDataDir(c)
	if !local {
		return nil
	}
	names, _ := paths.List(dir) // completion has no way to report an error
	if contexts.Selects(prefix) {
		names, _ = contexts.Names()
		for i, name := range names {
			names[i] = "@" + name
		}
	}
	return withPrefix(names, prefix)
}

func withPrefix(words []string, prefix string) []string {
	return slices.DeleteFunc(words, func(word string) bool { return !strings.HasPrefix(word, prefix) })
}

// queueNames offers SYSTEM queues only after the first letter.
func queueNames(c *cobra.Command, qm, prefix string) (names []string) {
	dir, local := localDataDir(c)
	if !local {
		return nil
	}
	if contexts.Selects(qm) {
		if selected, err := contexts.Load(qm); err != nil || selected.Prompts() {
			return nil
		}
	}
	cl, err := cli.Reach(dir, qm)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.Context(), completionTimeout)
	defer cancel()
	queues, err := api.Display[struct{ Queue, Type string }](ctx, cl, mqsc.JSONCommand{Qualifier: "queue", Name: prefix + "*"})
	if err != nil {
		return nil
	}
	for _, q := range queues {
		if q.Type != "QMODEL" && (prefix != "" || !strings.HasPrefix(q.Queue, "SYSTEM.")) {
			names = append(names, q.Queue)
		}
	}
	return names
}
