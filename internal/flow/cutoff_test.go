package flow_test

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/store"
)

const audited = "IN MQINPUT QNAME(F.IN); AUDIT MQOUTPUT QNAME(O.UNK); IN > AUDIT; "

func TestMissingWireKeepsAFlowFromStarting(t *testing.T) {
	t.Parallel()
	const out, refusal = "OUT MQOUTPUT QNAME(O.OUT); ", "no wire leads from an input to "
	for name, items := range map[string]string{
		"an output":        audited + out,
		"after MQGET":      audited + out + "N MQGET QNAME(HELD); AUDIT > N",
		"a loop":           audited + out + "N MQGET QNAME(HELD); N > OUT > N",
		"a FILTER's match": audited + out + "N FILTER MODULE(FanIn_Filter); IN > N",
	} {
		script := flowScript("F", items)
		withoutStart := strings.TrimSuffix(script, "START FLOW(F)\n")
		for route, define := range map[string]func(*rig){
			"START FLOW":           func(r *rig) { r.rejects(script, refusal) },
			"only defined":         func(r *rig) { r.mqsc(withoutStart) },
			"deployed":             func(r *rig) { r.contains(r.deploy(script, true), refusal, "Nothing was changed") },
			"deployed, to restart": func(r *rig) { r.contains(r.deploy(withoutStart, true), "Deployed") },
		} {
			scenario(t, name+", "+route, func(r *rig) {
				r.put("F.IN", "kept")
				define(r)
				r.restart()
				r.restart()
				r.want("F.IN", "kept")
			})
		}
	}
	scenario(t, "an earlier release has accepted the flow", func(r *rig) {
		pathModules(r)
		script := flowScript("F", out+"IN MQINPUT QNAME(F.IN); N FILTER MODULE(YES); ERR MQOUTPUT QNAME(HELD); IN > N; N.FALSE > ERR")
		r.rejects(script, refusal)
		r.restart()
		r.check(r.qm.SubmitState(qmgr.StateEntry{Table: store.TableFlows, Key: []byte("unfinished/F\x00")}).Wait(r.Context()))
		r.restart()
		r.startup = script
		r.restart()
		r.startup = ""
		r.restart()
		r.mqsc("DISPLAY FLSTATUS(F) ALL", "STATUS(RUNNING)", "UNWIRED")
		r.start()
		r.equal("kept", r.depth("F.IN")+r.depth("BO"), 0)
		r.rejects("STOP FLOW(F)\nSTART FLOW(F)", refusal+"OUT")
	})
}

func TestMessageOfAnMQGETNodeIsNotStranded(t *testing.T) {
	t.Parallel()
	const get = "N MQGET QNAME(HELD) WAITINT(0); "
	for name, c := range map[string]struct {
		items string
		kept  []string
	}{
		"OUT":                {get + "AUDIT > N", []string{"a"}},
		"outside syncpoint":  {"N MQGET QNAME(HELD) TRANMODE(NO); AUDIT > N", []string{"a"}},
		"in a loop":          {get + "P PASSTHRU; AUDIT > N > P; N > N", []string{"a", "b"}},
		"a later get fails":  {get + "M MQGET QNAME(GATE) WAITINT(0); AUDIT > N > M", []string{"a"}},
		"a later path sends": {get + "O FLOWORD; OUT MQOUTPUT QNAME(O.OUT); AUDIT > O; O.FIRST > N; O.SECOND > OUT", nil},
		"FILTER":             {get + "M FILTER MODULE(YES); AUDIT > N > M", nil},
		"RETURN FALSE":       {get + "M COMPUTE MODULE(DROP); AUDIT > N > M", nil},
		"TRACE":              {get + "M TRACE; AUDIT > N > M", nil},
		"GENMODE(NONE)":      {"N MQGET QNAME(HELD) GENMODE(NONE); AUDIT > N", nil},
	} {
		scenario(t, name, func(r *rig) {
			pathModules(r)
			r.put("HELD", "a")
			r.put("HELD", "b")
			r.flow("F", audited, c.items)
			r.want("O.UNK", r.start().body)
			r.want("BO", c.kept...)
		})
	}
	scenario(t, "a browsed message is removed after it was sent", func(r *rig) {
		r.flow("F", audited, "IN MQINPUT QNAME(F.IN) BROWSE(YES); N MQGET QNAME(F.IN) BYMSGID(YES); AUDIT > N")
		r.want("O.UNK", r.start().body)
		r.equal("kept", r.depth("F.IN")+r.depth("BO"), 0)
	})
	scenario(t, "without room it stays on its queue", func(r *rig) {
		r.mqsc(noDeadq + "; ALTER QLOCAL(HELD) BOQNAME(' '); ALTER QLOCAL(" + lastResort + ") MAXDEPTH(0)")
		r.put("HELD", "a")
		r.flow("F", audited, get+"AUDIT > N")
		r.start()
		r.pass(30)
		r.mqsc("STOP FLOW(F)")
		r.equal("backouts", r.want("HELD", "a")[0].BackoutCount, 0)
	})
}

func TestStrandedMessageWaitsWithoutBecomingPoison(t *testing.T) {
	t.Parallel()
	for _, refusal := range []string{"MAXDEPTH(0)", "PUT(DISABLED)"} {
		wait := func(r *rig) {
			r.mqsc(noDeadq + "; ALTER QLOCAL(" + lastResort + ") " + refusal)
			r.flow("F", errorsOnly)
			r.put("F.IN", "waits")
			r.pass(300)
		}
		scenario(t, refusal+", then room", func(r *rig) {
			wait(r)
			r.mqsc("ALTER QLOCAL(" + lastResort + ") MAXDEPTH(1) PUT(ENABLED)")
			r.pass(61)
			r.wantDead(lastResort, "F.IN", "waits")
		})
		scenario(t, refusal+", then the wire", func(r *rig) {
			wait(r)
			r.flow("F", errorsOnly, "OUT MQOUTPUT QNAME(O.OUT); TRY.TRY > OUT")
			r.want("O.OUT", "waits")
		})
	}
}

func TestMistypedWireAfterAFilterFailsTheNextStart(t *testing.T) {
	t.Parallel()
	script := flowScript("F", "IN MQINPUT QNAME(F.IN); N FILTER MODULE(YES); OUT MQOUTPUT QNAME(O.OUT); IN > N; N.FALSE > OUT")
	const start, mistyped = "START FLOW(F)\n", "DEFINE FWIRE(F) FROM(N) FTERM(TRUE) TO(OTU)\n"
	define := func(r *rig) {
		pathModules(r)
		r.put("F.IN", "kept")
		r.mqsc(strings.TrimSuffix(script, start))
		r.rejects(mistyped, "OTU is not in flow F")
	}
	scenario(t, "left as it is", func(r *rig) {
		define(r)
		r.rejects(start, "the wire from N to OTU was rejected")
		r.restart()
		r.want("F.IN", "kept")
	})
	scenario(t, "corrected", func(r *rig) {
		define(r)
		r.mqsc(strings.Replace(mistyped, "OTU", "OUT", 1) + start)
		r.want("O.OUT", "kept")
	})
	scenario(t, "not wanted", func(r *rig) {
		define(r)
		r.rejects(start, "repeat START FLOW")
		r.mqsc(start+"DISPLAY FLSTATUS(F)", "STATUS(RUNNING)")
	})
}
