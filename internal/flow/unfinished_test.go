package flow_test

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/store"
)

func TestRestartStartsNoHalfDefinedFlow(t *testing.T) {
	t.Parallel()
	commands := slices.Collect(strings.Lines(flowScript("FI", fanIn(0))))
	whole := len(commands) - 1 // all but START FLOW
	for _, asScript := range []bool{false, true} {
		scenario(t, fmt.Sprint("as a script: ", asScript), func(r *rig) {
			r.halfOpen()
			r.mqsc("STOP FLOW(FI) IGNSTATE(YES)")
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
		r.conn.Break()
		r.check(r.qm.Stop(r.Context(), store.Preempt))
		r.open()
		r.contains(r.deploy("ALTER FLOW(SINK) ADDINST(1)", false), "Deployed")
		r.restart()
		r.equal("failed", r.engine.FailedFlows(), "[SINK]")
		r.mqsc("DEFINE FNODE(T) FLOW(SINK) NTYPE(TRACE); DEFINE FWIRE(SINK) FROM(IN) TO(T); START FLOW(SINK)")
		r.restart()
		r.mqsc("DISPLAY FLSTATUS(SINK)", "RUNNING")
	})
}

func TestRestartStartsAFlowOfSingleCommands(t *testing.T) {
	t.Parallel()
	const sink = "IN MQINPUT QNAME(F.IN)"
	const copies = sink + "; OUT MQOUTPUT QNAME(O.OUT); IN > OUT"
	define := func(r *rig, items string) { r.mqsc(strings.TrimSuffix(flowScript("F", items), "START FLOW(F)\n")) }
	for name, edit := range map[string]func(*rig){
		"without output":             func(r *rig) { r.useDisk(); define(r, sink+"; T TRACE; IN > T") },
		"with a spare node":          func(r *rig) { define(r, copies+"; SPARE PASSTHRU") },
		"with fewer wires":           func(r *rig) { r.flow("F", copies, "P PASSTHRU; OUT > P"); define(r, copies) },
		"a fan-in with a spare node": func(r *rig) { r.flow("F", fanIn(0)); define(r, fanIn(0)+"; SPARE PASSTHRU") },
		"a fan-in with fewer wires":  func(r *rig) { r.flow("F", fanIn(0), "P PASSTHRU; OUTQ > P"); define(r, fanIn(0)) },
		"that has run": func(r *rig) {
			r.flow("F", fanIn(0))
			define(r, fanIn(0))
			r.restart()
			r.contains(r.deploy("STOP FLOW(F)", false), "Deployed")
			r.mqsc("DELETE FNODE(UNKQ) FLOW(F)")
		},
	} {
		scenario(t, name, func(r *rig) {
			edit(r)
			r.restart()
			r.mqsc("DISPLAY FLSTATUS(F)", "RUNNING")
		})
	}
}

func TestRestartStartsNoFanInThatStillLacksItsTimeoutWire(t *testing.T) {
	t.Parallel()
	scenario(t, "single commands", func(r *rig) {
		const results = "IN MQINPUT QNAME(F.REPLY); AGG AGGREPLY AGGRNAME(T); OUT MQOUTPUT QNAME(O.OUT); IN > AGG > OUT"
		r.flow("F", results, "AGG.TIMEOUT > OUT")
		r.mqsc(strings.TrimSuffix(flowScript("F", results), "START FLOW(F)\n"))
		r.restart()
		r.mqsc("DISPLAY FLSTATUS(F)", "was interrupted")
	})
}

func TestCrashHoldsBackOnlyIncompleteFlows(t *testing.T) {
	t.Parallel()
	const nodes = "IN MQINPUT QNAME(F.IN); OUT MQOUTPUT QNAME(O.OUT); "
	for name, c := range map[string]struct{ old, items, want string }{
		"a spare node":      {"", nodes + "SPARE PASSTHRU; IN > OUT", "RUNNING"},
		"a flow for traces": {"", "IN MQINPUT QNAME(F.IN); T TRACE; IN > T", "RUNNING"},
		"half a path":       {"", nodes + "T TRACE; IN > T", "was interrupted"},
		"an unwired input":  {"", nodes + "IN2 MQINPUT QNAME(F.CTL); IN > OUT", "was interrupted"},
		"a bare fan-in":     {"", "AGG AGGREPLY AGGRNAME(T)", "was interrupted"},
		"a lost wire":       {nodes + "IN > OUT; IN.CATCH > OUT", nodes + "IN > OUT", "was interrupted"},
	} {
		scenario(t, name, func(r *rig) {
			if c.old != "" {
				r.flow("F", c.old)
			}
			r.mqsc(strings.TrimSuffix(flowScript("F", c.items), "START FLOW(F)\n"))
			r.conn.Break()
			r.check(r.qm.Stop(r.Context(), store.Preempt))
			r.open()
			r.mqsc("DISPLAY FLSTATUS(F)", c.want)
		})
	}
}
