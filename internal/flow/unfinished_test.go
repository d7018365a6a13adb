package flow_test

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

func TestRestartStartsNoHalfDefinedFlow(t *testing.T) {
	t.Parallel()
	commands := slices.Collect(strings.Lines(flowScript("FI", fanIn(0))))
	whole := len(commands) - 1 // all but START FLOW
	for _, asScript := range []bool{false, true} {
		scenario(t, fmt.Sprint("as a script: ", asScript), func(r *rig) {
			r.halfOpen()
			r.mqsc("STOP FLOW(FI)")
			r.reply("C")
			for count := 2; count <= whole; count++ {
				ctx, finished := r.Context(), func() {}
				if asScript {
					ctx, finished = r.engine.BeginScript(ctx)
				}
				text := strings.NewReader(strings.Join(commands[:count], ""))
				_, err := mqsc.Run(ctx, text, io.Discard, executor.For(r.qm).NewScript(r.user), mqsc.RunOptions{})
				r.check(err)
				if count == whole {
					finished()
				}
				r.restart()
				r.equal("held back", strings.Contains(r.mqsc("DISPLAY FLSTATUS(FI)"), "was interrupted"), count < whole)
			}
			r.want("O.OUT", "A=a B=b C=c")
		})
	}
	scenario(t, "until START FLOW", func(r *rig) {
		r.mqsc("DEFINE FLOW(SINK); DEFINE FNODE(IN) FLOW(SINK) NTYPE(MQINPUT) QNAME(F.IN)")
		r.restart()
		r.equal("failed", r.engine.FailedFlows(), "[SINK]")
		r.mqsc("START FLOW(SINK)")
		r.restart()
		r.mqsc("DISPLAY FLSTATUS(SINK)", "RUNNING")
	})
}
