package flow_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// wantDead drains a dead-letter queue, which must hold exactly these bodies from one queue.
func (r *rig) wantDead(queue, origin string, bodies ...string) {
	r.Helper()
	var got []string
	for _, m := range r.drain(queue) {
		r.contains(m.body[:mqi.MQDLH_CURRENT_LENGTH], origin+" ")
		got = append(got, m.body[mqi.MQDLH_CURRENT_LENGTH:])
	}
	r.equal("dead letters", got, bodies)
}

func TestStartRefusesAnInputThatSendsNothing(t *testing.T) {
	t.Parallel()
	const in, out = "IN MQINPUT QNAME(F.IN); ", "OUT MQOUTPUT QNAME(O.OUT); "
	for name, items := range map[string]string{
		"no other node":           in,
		"no wire":                 in + out,
		"half a path":             in + out + "P PASSTHRU; IN > P",
		"a trace before the gap":  in + out + "T TRACE; IN > T",
		"only an error path":      in + out + "IN.CATCH > OUT",
		"beside a working input":  in + out + "IN2 MQINPUT QNAME(HELD); IN2 > OUT",
		"beside a browsing input": in + "IN2 MQINPUT QNAME(HELD) BROWSE(YES)",
	} {
		scenario(t, name, func(r *rig) {
			r.put("F.IN", "kept")
			r.rejects(flowScript("F", items), "node IN: messages from F.IN would reach no node that sends them")
			r.restart()
			r.equal("failed", r.engine.FailedFlows(), "[F]")
			r.want("F.IN", "kept")
		})
	}
	for name, items := range map[string]string{
		"a sink":                      in + "T TRACE TRDEST(NONE); IN > T",
		"a sink and a spare node":     in + "T TRACE; SPARE PASSTHRU; IN > T",
		"a browsing input":            "IN MQINPUT QNAME(F.IN) BROWSE(YES)",
		"a timer":                     "T TIMER",
		"a web input":                 "IN HTTPINPUT URLPATH('/a')",
		"an input that fills a cache": in + out + "C COMPUTE MODULE(Copy); IN > C; IN2 MQINPUT QNAME(HELD); IN2 > OUT",
	} {
		scenario(t, name+" starts", func(r *rig) { r.flow("F", items) })
	}
}

func TestEveryExampleFlowStarts(t *testing.T) {
	t.Parallel()
	scenario(t, "aggregation", func(r *rig) {
		const folder = "../../examples/aggregation/"
		scripts, err := filepath.Glob(folder + "*.mqsc") // the others need booking.mqsc, which comes first
		r.check(err)
		for _, name := range scripts {
			text, err := os.ReadFile(name)
			r.check(err)
			out := r.mqsc(strings.NewReplacer("SRCFILE('", "SRCFILE('"+folder, "+ADDRESS+", "localhost").Replace(string(text)))
			r.equal("a missing wire in "+name, strings.Contains(out, "no wire leads"), false)
		}
		r.equal("running flows", strings.Count(r.mqsc("DISPLAY FLSTATUS(*)"), "STATUS(RUNNING)"), 8)
	})
}

// errorsOnly lets a flow start whose ordinary path sends nothing.
const errorsOnly = "IN MQINPUT QNAME(F.IN); ERR MQOUTPUT QNAME(O.CATCH.IN); TRY TRYCATCH; IN > TRY; TRY.CATCH > ERR"

func pathModules(r *rig) {
	r.module("FILTER", "YES", "")
	r.module("COMPUTE", "TWICE", "PROPAGATE TO TERMINAL 'out1';")
	cache := moduleScript("COMPUTE", "CACHE", "SET seen = 1;")
	r.mqsc(strings.Replace(cache, "CREATE FUNCTION", "DECLARE seen SHARED INTEGER; CREATE FUNCTION", 1))
	r.module("COMPUTE", "DROP", "RETURN FALSE;")
	r.module("COMPUTE", "ROUTE", "PROPAGATE TO TERMINAL 'out1'; RETURN FALSE;")
}

func TestUnwiredTerminalLosesNoMessage(t *testing.T) {
	t.Parallel()
	for name, items := range map[string]string{
		"TRY":                     "",
		"OUT of COMPUTE":          "N COMPUTE MODULE(Copy); TRY.TRY > N",
		"PROPAGATE":               "N COMPUTE MODULE(ROUTE); TRY.TRY > N",
		"NOMSG":                   "N MQGET QNAME(HELD) WAITINT(0) BYCORID(YES); TRY.TRY > N; N > ERR",
		"after a FILTER":          "N FILTER MODULE(YES); P PASSTHRU; TRY.TRY > N; N.TRUE > P",
		"beside a TRACE":          "T TRACE; P PASSTHRU; TRY.TRY > T; TRY.TRY > P",
		"an error path":           "BOOM THROW; N TRYCATCH; P PASSTHRU; TRY.TRY > N; N.TRY > BOOM; N.CATCH > P",
		"a lookup into the input": "N MQGET QNAME(HELD) WAITINT(0) GENMODE(LOCENV) OUTLOC('OutputLocalEnvironment.a'); TRY.TRY > N",
	} {
		scenario(t, name, func(r *rig) {
			pathModules(r)
			r.mqsc(noDeadq)
			r.flow("F", errorsOnly, items)
			r.put("F.IN", "persistent")
			r.put("F.IN", "nonpersistent", nonpersistent)
			r.wantDead(lastResort, "F.IN", "persistent", "nonpersistent")
			r.logged("terminal is not wired")
			r.equal("left", r.depth("F.IN")+r.depth("O.*"), 0)
		})
	}
	scenario(t, "BOQNAME comes first", func(r *rig) {
		r.flow("F", errorsOnly)
		r.want("BO", r.start().body)
	})
	scenario(t, "without room only a nonpersistent message is discarded", func(r *rig) {
		r.mqsc(noDeadq + "; ALTER QLOCAL(" + lastResort + ") MAXDEPTH(0)")
		r.flow("F", errorsOnly)
		r.put("F.IN", "nonpersistent", nonpersistent)
		r.put("F.IN", "persistent")
		r.pass(5)
		r.discarded(discard.FlowUnwired, 1)
		r.mqsc("STOP FLOW(F)")
		r.want("F.IN", "persistent")
	})
	scenario(t, "a flow that reads the last resort does not loop", func(r *rig) {
		r.mqsc(noDeadq)
		r.flow("F", strings.Replace(errorsOnly, "F.IN", lastResort, 1))
		r.put(lastResort, "dead")
		r.pass(5)
		r.mqsc("STOP FLOW(F)")
		r.want(lastResort, "dead")
	})
}

func TestDeliberateEndsStillDiscard(t *testing.T) {
	t.Parallel()
	for name, items := range map[string]string{
		"FILTER":                      "N FILTER MODULE(YES); TRY.TRY > N",
		"RETURN FALSE":                "N COMPUTE MODULE(DROP); TRY.TRY > N",
		"TRACE":                       "N TRACE TRDEST(NONE); TRY.TRY > N",
		"FILTER after a side effect":  "O FLOWORD; C COMPUTE MODULE(Copy); N FILTER MODULE(YES); TRY.TRY > O; O.FIRST > C; O.SECOND > N",
		"an idle loop":                "N MQGET QNAME(GATE) WAITINT(0) BYCORID(YES); TRY.TRY > N > ERR > N",
		"an idle poll":                "N MQGET QNAME(GATE) WAITINT(0); TRY.TRY > N > ERR",
		"a loop that empties a queue": "N MQGET QNAME(HELD) WAITINT(0); TRY.TRY > N > N",
		"TRACE after a side effect":   "O FLOWORD; C COMPUTE MODULE(Copy); N TRACE; TRY.TRY > O; O.FIRST > C; O.SECOND > N",
		"PROPAGATE and RETURN TRUE":   "N COMPUTE MODULE(TWICE); T TRACE; TRY.TRY > N; N.OUT1 > T",
		"a cache":                     "N COMPUTE MODULE(CACHE); TRY.TRY > N",
		"a loop that traces a queue":  "N MQGET QNAME(HELD) WAITINT(0); T TRACE; TRY.TRY > N > T > N",
	} {
		scenario(t, name, func(r *rig) {
			pathModules(r)
			r.put("HELD", "for the loop")
			r.flow("F", errorsOnly, items)
			r.start()
			r.discarded(discard.FlowNoOutput, 1)
			r.equal("kept", r.depth("F.IN")+r.depth("BO")+r.depth("DLQ"), 0)
		})
	}
}

func TestUnwiredFanInLosesNoReply(t *testing.T) {
	t.Parallel()
	const collect = "RIN MQINPUT QNAME(F.REPLY) DOMAIN(XMLNSC); AGG AGGREPLY AGGRNAME(T); " +
		"MAP COMPUTE MODULE(Summary); OUTQ MQOUTPUT QNAME(O.OUT)"
	const onlyOut = collect + "; RIN > AGG > MAP > OUTQ"
	a, b, c := replyBody("A"), replyBody("B"), replyBody("C")
	begin := func(r *rig, items ...string) {
		r.mqsc(noDeadq)
		r.flow("FI", items...)
		r.flow("FO", fanOut(5))
		r.start()
	}
	for name, extra := range map[string]string{
		"TIMEOUT and UNKNOWN":    "",
		"half of their paths":    "P PASSTHRU; AGG.TIMEOUT > P; AGG.UNKNOWN > P",
		"a stored unknown reply": "AGG AGGREPLY AGGRNAME(T) UNKTMO(1)",
		"without a unit of work": "AGG AGGREPLY AGGRNAME(T) TRANMODE(NO); RIN MQINPUT QNAME(F.REPLY) TRANMODE(NO)",
	} {
		scenario(t, name, func(r *rig) {
			begin(r, onlyOut, extra)
			r.reply("A")
			r.reply("B", nonpersistent)
			r.pass(6)
			r.reply("C")
			r.pass(2)
			r.wantDead(lastResort, "F.REPLY", a, b, c)
			r.finished()
		})
	}
	scenario(t, "OUT, after a copy of each reply", func(r *rig) {
		begin(r, collect, "COPY MQOUTPUT QNAME(HELD); RIN > COPY > AGG; AGG.TIMEOUT > MAP > OUTQ")
		r.reply("ABC")
		r.wantDead(lastResort, "F.REPLY", a, b, c)
		r.finished()
	})
	scenario(t, "the result fails, and the error path has only the last reply", func(r *rig) {
		begin(r, onlyOut, "OUTQ THROW; CQ MQOUTPUT QNAME(HELD); RIN.CATCH > CQ")
		r.reply("ABC")
		r.want("HELD", c)
		r.wantDead(lastResort, "F.REPLY", a, b)
		r.finished()
	})
	scenario(t, "the replies wait for room", func(r *rig) {
		begin(r, onlyOut)
		r.mqsc("ALTER QLOCAL(" + lastResort + ") MAXDEPTH(1)")
		r.reply("AB")
		r.pass(200)
		r.equal("dead letters", r.depth(lastResort), 0)
		r.mqsc("ALTER QLOCAL(" + lastResort + ") MAXDEPTH(2)")
		r.pass(61)
		r.wantDead(lastResort, "F.REPLY", a, b)
		r.finished()
	})
	scenario(t, "a TRACE node discards them", func(r *rig) {
		begin(r, onlyOut, "T TRACE TRDEST(NONE); AGG.TIMEOUT > T; AGG.UNKNOWN > T")
		r.reply("AB")
		r.pass(6)
		r.reply("C")
		r.discarded(discard.FlowNoOutput, 3)
		r.want(lastResort)
	})
}

func TestFailedFlowUsesTheLastResort(t *testing.T) {
	t.Parallel()
	scenario(t, "a limit, without a unit of work", func(r *rig) {
		r.mqsc(noDeadq)
		r.limitMemory(4 << 20)
		r.module("COMPUTE", "M", "LOOP SET Environment.a = COALESCE(Environment.a, 'x') || COALESCE(Environment.a, 'x'); END LOOP;")
		r.flow("F", simple, "IN MQINPUT QNAME(F.IN) TRANMODE(NO)")
		r.wantDead(lastResort, "F.IN", r.start().body)
	})
	scenario(t, "a nonpersistent message that an MQGET node cannot pass on", func(r *rig) {
		r.mqsc(noDeadq + "; ALTER QLOCAL(HELD) BOQNAME(' ')")
		r.flow("F", simple, "N MQGET QNAME(HELD) DOMAIN(XMLNSC) RESLOC('ResultRoot.XMLNSC.a'); N.FAILURE > OUT")
		r.put("HELD", "not XML", nonpersistent)
		r.want("O.OUT", r.start().body)
		r.wantDead(lastResort, "HELD", "not XML")
	})
}
