package configure

import (
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/internal/contexts"
	"github.com/qmgrd/qmgrd/cmd/internal/many"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/apply"
)

// runOnSeveral checks all contexts at the same time. It then changes one after another, up to the first that fails.
func (f *applyFlags) runOnSeveral(e *cli.Env, dir, list string) error {
	names, err := contexts.Expand(list)
	if err != nil {
		return err
	}
	output := many.Output{JSON: f.json}
	targets, checked := make([]*applyTarget, len(names)), make([]*apply.Report, len(names))
	err = e.Labelled(names, output, func(e *cli.Env, qm string) (err error) {
		i := slices.Index(names, qm)
		if targets[i], err = f.reach(e, dir, qm); err != nil {
			return err
		}
		if checked[i], err = targets[i].send(e, apply.Check); err != nil || !checked[i].Failed() {
			return err
		}
		return f.print(e, checked[i])
	})
	if err != nil {
		fmt.Fprintln(e.Stderr, "No queue manager was changed.")
		return err
	}
	for i := range names {
		err := e.Labelled(names[i:i+1], output, func(e *cli.Env, _ string) error {
			if len(checked[i].Plan) == 0 {
				return f.print(e, checked[i])
			}
			return f.finish(e, targets[i])
		})
		if rest := names[i+1:]; err != nil && len(rest) > 0 {
			fmt.Fprintln(e.Stderr, "Not applied to", strings.Join(rest, ","))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
