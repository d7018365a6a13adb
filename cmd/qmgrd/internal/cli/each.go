package cli

import (
	"io"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/many"
)

// Each calls do for a queue manager, or at the same time for each context of a list or pattern. Of o, it uses only the options.
func (e *Env) Each(qm string, o many.Output, do func(e *Env, qm string) error) error {
	if !contexts.SelectsSeveral(qm) {
		return do(e, qm)
	}
	names, err := contexts.Expand(qm)
	if err != nil {
		return err
	}
	return e.Labelled(names, o, do)
}

// Labelled is Each for contexts that are known. It reports the errors, and returns the worst exit code.
func (e *Env) Labelled(names []string, o many.Output, do func(e *Env, qm string) error) error {
	o.Stdout, o.Stderr = e.MessageOutput(o.JSON), e.Stderr
	return Exit(o.Run(names, func(name string, stdout, stderr io.Writer) int {
		one := &Env{Ctx: e.Ctx, Stdin: e.Stdin, Stdout: stdout, Stderr: stderr, Programs: e.Programs}
		return one.Report("qmgrd", do(one, name))
	}))
}
