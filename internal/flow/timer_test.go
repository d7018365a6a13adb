package flow_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

const ticking = "T TIMER INTERVAL(60); N COMPUTE MODULE(M); OUT MQOUTPUT QNAME(O.OUT); T > N > OUT"

const tickBody = "SET OutputRoot.XMLNSC.t = InputLocalEnvironment.TimeoutRequest.Identifier || CAST(CARDINALITY(InputRoot.*[]) AS CHAR);"

func TestTimer(t *testing.T) {
	t.Parallel()
	scenario(t, "it fires at the start, and an interval after each run has ended", func(r *rig) {
		r.module("COMPUTE", "M", tickBody+"DECLARE slept BOOLEAN SLEEP(10000);")
		r.flow("F", ticking, "ADDINST(3)")
		r.pass(11)
		r.want("O.OUT", "<t>T1</t>")
		r.pass(68)
		r.want("O.OUT")
		r.pass(2)
		r.want("O.OUT", "<t>T1</t>")
		r.mqsc("DISPLAY FLSTATUS(F) ALL", "INPUTS(1)", "MSGSIN(2)", "MSGSOUT(2)", "THREADS(1)", "THREADMAX(1)")
		r.mqsc("STOP FLOW(F)")
		r.pass(600)
		r.want("O.OUT")
	})
	scenario(t, "it stores nothing, and its output has the queue's persistence", func(r *rig) {
		r.module("COMPUTE", "M", tickBody)
		r.mqsc("ALTER QLOCAL(O.OUT) DEFPSIST(YES)")
		r.flow("F", ticking)
		r.pass(30)
		r.equal("persistence", r.want("O.OUT", "<t>T1</t>")[0].Persistence, int32(mqi.MQPER_PERSISTENT))
		r.restart()
		r.pass(1)
		r.want("O.OUT", "<t>T1</t>")
	})
	for mode, kept := range map[string]int{"YES": 0, "NO": 2, "AUTO": 2} {
		scenario(t, "an uncaught error with TRANMODE "+mode, func(r *rig) {
			r.flow("F", "T TIMER INTERVAL(60) TRANMODE("+mode+"); OUT MQOUTPUT QNAME(O.OUT); X THROW; T > OUT > X")
			r.pass(61)
			r.equal("outputs", r.depth("O.OUT"), kept)
			r.mqsc("DISPLAY FLSTATUS(F) ALL", "BACKOUTS(2)", "LASTERR(node X", "STATUS(RUNNING)")
		})
	}
	for terminal, kept := range map[string]int{"CATCH": 1, "FAILURE": 0} {
		scenario(t, "an error goes to "+terminal, func(r *rig) {
			r.flow("F", "T TIMER INTERVAL(60); OUT MQOUTPUT QNAME(O.OUT); X THROW; E MQOUTPUT QNAME(BO); T > OUT > X; T."+terminal+" > E")
			r.pass(1)
			r.equal("outputs", r.depth("O.OUT"), kept)
			r.equal("errors", r.depth("BO"), 1)
		})
	}
	scenario(t, "a message that it has got returns after a backout, and a forced stop", func(r *rig) {
		r.module("COMPUTE", "M", "DECLARE slept BOOLEAN SLEEP(600000);")
		r.put("F.IN", "a")
		r.flow("F", "T TIMER; G MQGET QNAME(F.IN); N COMPUTE MODULE(M); OUT MQOUTPUT QNAME(O.OUT); T > G > N > OUT")
		r.pass(1)
		r.mqsc("STOP FLOW(F) MODE(FORCE)")
		r.want("F.IN", "a")
		r.want("O.OUT")
	})
	scenario(t, "a run that the storage of aggregations refuses is repeated before the interval", func(r *rig) {
		const fanOut = "T TIMER INTERVAL(86400); C AGGRCTL AGGRNAME(A); O MQOUTPUT QNAME(R.A) REQUEST(YES) REPLYQ(F.REPLY); " +
			"R AGGRREQ FOLDER(A); T > C > O > R"
		r.flow("F", fanOut)
		r.pass(1)
		r.mqsc("STOP FLOW(F)\nALTER QLOCAL(SYSTEM.BROKER.AGGR.REQUEST) PUT(DISABLED)\nSTART FLOW(F)")
		r.pass(30)
		r.equal("requests", r.depth("R.A"), 1)
		r.mqsc("ALTER QLOCAL(SYSTEM.BROKER.AGGR.REQUEST) PUT(ENABLED)")
		r.pass(600)
		r.equal("requests", r.depth("R.A"), 2)
	})
}

func TestDeploymentDoesNotCutOffATimerUnasked(t *testing.T) {
	t.Parallel()
	scenario(t, "timer", func(r *rig) {
		r.flow("F", "T TIMER INTERVAL(60); OUT MQOUTPUT QNAME(O.OUT); T > OUT")
		r.pass(1)
		r.contains(r.deploy("DEFINE FLOW(F) REPLACE\nDEFINE FNODE(T) FLOW(F) NTYPE(TIMER)", false),
			"messages from timer T would no longer reach")
		r.pass(60)
		r.want("O.OUT", "", "")
	})
}
