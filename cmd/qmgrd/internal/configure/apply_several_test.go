package configure

import (
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/qmgrd/qmgrd/cmd/internal/many"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/admin/apply"
)

// Each letter of an estate is a queue manager: c needs a change, n needs none, g is a member of a group, and f fails.
func TestNoStageBeginsAfterAFailure(t *testing.T) {
	for _, c := range []struct {
		estate, summary string
		begun           int32
	}{
		{"cccccccc", "", 8},
		{"fcc", "Failed on 0\nNot applied to 1,2\n", 1},
		{"cfc", "Applied to 0\nFailed on 1\nNot applied to 2\n", 2},
		{"nnnfc", "Applied to 0,1,2\nFailed on 3\nNot applied to 4\n", 4},
		{"ccfcfccc", "Applied to 0,1,3,5\nFailed on 2,4\nNot applied to 6,7\n", 6},
		{"ccfggc", "Applied to 0,1,3\nFailed on 2\nNot applied to 4,5\n", 4},
	} {
		var names []string
		var checked []*apply.Report
		for i, letter := range c.estate {
			report := &apply.Report{Plan: make([]apply.Step, 1)}
			switch letter {
			case 'n':
				report.Plan = nil
			case 'g':
				report.Group = "QSG"
			}
			names, checked = append(names, fmt.Sprint(i)), append(checked, report)
		}
		var summary strings.Builder
		var begun atomic.Int32
		e := &cli.Env{Ctx: t.Context(), Stdout: io.Discard, Stderr: &summary}
		err := changeInStages(e, names, checked, many.Output{}, func(_ *cli.Env, i int) error {
			if begun.Add(1); c.estate[i] == 'f' {
				return cli.Exit(cli.ExitRefused)
			}
			return nil
		})
		if summary.String() != c.summary || begun.Load() != c.begun || (err != nil) != (c.summary != "") {
			t.Errorf("%s: %d have begun: %v\n%s", c.estate, begun.Load(), err, &summary)
		}
	}
}
