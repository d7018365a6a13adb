package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/qmgrd/qmgrd/internal/base/paths"
	"github.com/qmgrd/qmgrd/internal/daemon/qmdir"
)

// guesses are the words that a new user may try in place of each command.
var guesses = map[string][]string{
	"put":    {"send"},
	"get":    {"receive", "recv"},
	"status": {"list", "ls"},
	"top":    {"queues"},
}

// suggestForGuesses makes the error for an unknown command name the one that was probably meant.
func suggestForGuesses(root *cobra.Command) {
	for _, c := range root.Commands() {
		c.SuggestFor = append(c.SuggestFor, guesses[c.Name()]...)
	}
}

// withAdvice adds to the error of a command what a new user needs to correct it.
func withAdvice(c *cobra.Command, err error) error {
	missing, isMissing := errors.AsType[*qmdir.NoSuchError](err)
	switch path := c.CommandPath(); {
	case isMissing && strings.HasPrefix(c.Use, c.Name()+" QM ") && missing.Name == c.Flags().Arg(0): // QM may have been left out
		return fmt.Errorf("%w; usage: %s %s%s", err, c.Parent().CommandPath(), c.Use, existingNames(missing.Dir))
	case errors.Is(err, qmdir.ErrRunning) && (path == "qmgrd delete" || path == "qmgrd check"):
		return fmt.Errorf("%w; stop it first: qmgrd stop %s -w", err, c.Flags().Arg(0))
	}
	return err
}

// existingNames returns a clause that lists the queue managers of a data directory, or "" if it has none.
func existingNames(dir string) string {
	const maxListed = 10
	names, _ := paths.List(dir) // they are only a hint
	if len(names) == 0 {
		return ""
	}
	if len(names) > maxListed {
		names = append(names[:maxListed], fmt.Sprintf("and %d more", len(names)-maxListed))
	}
	return "; existing queue managers: " + strings.Join(names, ", ")
}
