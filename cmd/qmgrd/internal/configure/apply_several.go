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

// runOnSeveral checks all contexts at the same time. It then changes them in stages, up to the first failure.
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
	if err == nil {
		err = checkDistinct(names, checked)
	}
	if err != nil {
		fmt.Fprintln(e.Stderr, "No queue manager was changed.")
		return err
	}
	return changeInStages(e, names, checked, output, func(e *cli.Env, i int) error {
		if len(checked[i].Plan) == 0 {
			return f.print(e, checked[i])
		}
		return f.finish(e, targets[i])
	})
}

// checkDistinct refuses two contexts that reach one queue manager, because each plan was checked without the other.
func checkDistinct(names []string, checked []*apply.Report) error {
	first := map[string]string{}
	for i, report := range checked {
		if other, seen := first[report.Instance]; seen {
			return cli.WithCode(cli.ExitNothing, fmt.Errorf("%s and %s reach the same queue manager; name only one", other, names[i]))
		}
		first[report.Instance] = names[i]
	}
	return nil
}

// stageSizes limits the queue managers that change together. A fault that the check cannot find is likely to show on the first ones.
// The last size repeats.
var stageSizes = []int{1, 1, 4, many.MaxAtOnce}

// changeInStages calls change with the index of each context, and begins no stage after a failure.
func changeInStages(e *cli.Env, names []string, checked []*apply.Report, output many.Output, change func(*cli.Env, int) error) (err error) {
	results, begun := make([]error, len(names)), 0
	for stage := 0; begun < len(names) && err == nil; stage++ {
		end := begun + stageLength(checked[begun:], stageSizes[min(stage, len(stageSizes)-1)])
		err = e.Labelled(names[begun:end], output, func(e *cli.Env, qm string) error {
			i := slices.Index(names, qm)
			results[i] = change(e, i)
			return results[i]
		})
		begun = end
	}
	if err == nil {
		return nil
	}
	var applied, failed []string
	for i, name := range names[:begun] {
		if results[i] == nil {
			applied = append(applied, name)
		} else {
			failed = append(failed, name)
		}
	}
	list := func(title string, names []string) {
		if len(names) > 0 {
			fmt.Fprintln(e.Stderr, title, strings.Join(names, ","))
		}
	}
	list("Applied to", applied)
	list("Failed on", failed)
	list("Not applied to", names[begun:])
	return err
}

// stageLength returns how many of the first queue managers make a stage in which at most size of them change. It has only one member
// of a queue-sharing group, because two would both try to change the group's definitions.
func stageLength(checked []*apply.Report, size int) int {
	var groups []string
	for i, report := range checked {
		if len(report.Plan) == 0 {
			continue
		}
		if len(groups) == size || report.Group != "" && slices.Contains(groups, report.Group) {
			return i
		}
		groups = append(groups, report.Group)
	}
	return len(checked)
}
