package flow_test

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/store"
)

func TestStopOutlastsARestart(t *testing.T) {
	t.Parallel()
	const relay = "IN MQINPUT QNAME(F.IN); OUT MQOUTPUT QNAME(O.OUT); IN > OUT"
	redefine := strings.TrimSuffix(flowScript("F", relay), "START FLOW(F)\n")
	create := strings.TrimPrefix(redefine, "STOP FLOW(F) IGNSTATE(YES)\n")
	for name, c := range map[string]struct {
		script, deployment string
		runs               bool
	}{
		"STOP FLOW":                         {script: "STOP FLOW(F)"},
		"with FORCE":                        {script: "STOP FLOW(F) MODE(FORCE)"},
		"with IGNSTATE":                     {script: "STOP FLOW(F) IGNSTATE(YES)"},
		"then ALTER":                        {script: "STOP FLOW(F); ALTER FLOW(F) ADDINST(1)"},
		"then a script without START FLOW":  {script: "STOP FLOW(F)\n" + redefine},
		"then a deployment without it":      {script: "STOP FLOW(F)", deployment: create},
		"then START FLOW":                   {script: "STOP FLOW(F); START FLOW(F)", runs: true},
		"then DELETE and DEFINE":            {script: "STOP FLOW(F); DELETE FLOW(F)\n" + create, runs: true},
		"then a deployment with START FLOW": {script: "STOP FLOW(F)", deployment: "START FLOW(F)", runs: true},
		"only to redefine it":               {script: redefine, runs: true},
		"by a deployment":                   {deployment: "STOP FLOW(F)", runs: true},
		"by the shutdown":                   {runs: true},
	} {
		scenario(t, name, func(r *rig) {
			r.flow("F", relay)
			r.mqsc(c.script)
			if c.deployment != "" {
				r.contains(r.deploy(c.deployment, false), "Deployed")
			}
			r.restart()
			r.restart()
			r.start()
			r.equal("the flow has run", r.depth("O.OUT") == 1, c.runs)
			r.equal("failed", r.engine.FailedFlows(), "[]")
		})
	}
	scenario(t, "on disk, after a preemptive stop", func(r *rig) {
		r.useDisk()
		r.flow("F", relay)
		r.mqsc("STOP FLOW(F)")
		r.conn.Break()
		r.check(r.qm.Stop(r.Context(), store.Preempt))
		r.store = nil
		r.open()
		r.want("F.IN", r.start().body)
	})
}
