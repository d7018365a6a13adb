package flow_test

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/export"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs"
)

func TestDefinitions(t *testing.T) {
	scenario(t, "are checked", func(r *rig) {
		r.pair(0, 0)
		r.mqsc("STOP FLOW(FO); DELETE ESQL(FILTER)")
		for command, reason := range map[string]string{
			"DEFINE FWIRE(FO) FROM(CTL) FTERM(CONTROL) TO(AGG)": "from CTL to AGG: node AGG is not in flow FO",
			"DEFINE FWIRE(FO) FROM(IN) TO(PRE)":                 "AMQ8150E",
			"DEFINE FNODE(X) FLOW(NONE) NTYPE(THROW)":           "AMQ8147E",
			"DEFINE FNODE(X) FLOW(FO) NTYPE(THROW) QNAME(Q)":    "QNAME is not an attribute of NTYPE(THROW)",
			"ALTER FNODE(CTL) FLOW(FO) TMOLOC('a[1]')":          "not a plain path",
			"ALTER FNODE(AGG) FLOW(FI) UNKTMO(1)":               "flow FI is running",
			"DELETE ESQL(FIXTURE)":                              "running flow FI needs",
			"DELETE FLOW(FI)":                                   "flow FI is running",
			`DEFINE ESQL(BAD) SOURCE('\n  CREATE NONSENSE')`:    "BAD:2:",
		} {
			r.rejects(command, reason)
		}
		r.mqsc("DELETE FNODE(C) FLOW(FO); DELETE FWIRE(FO) FROM(CTL) TO(B); ALTER FNODE(AR) FLOW(FO) FOLDER(Z)")
		r.rejects("START FLOW(FO)", "the wire from CTL to AGG was rejected")
		r.rejects("START FLOW(FO)", "no wire leads from an input to B, BQ, CQ")
		r.mqsc("DELETE FNODE(BQ) FLOW(FO); DELETE FNODE(CQ) FLOW(FO); START FLOW(FO)")
		r.start()
		r.reply("A")
		r.want("O.OUT", "Z=a")
	})
	scenario(t, "START lists every error", func(r *rig) {
		r.rejects(flowScript("F", simple+"; IN MQINPUT QNAME(MISSING); OUT MQOUTPUT; OUT > N; N.TRUE > OUT; T TRACE TRTEXT('${1+}')"),
			"queue MISSING", "node OUT: QNAME is required", "cycle", "no output terminal TRUE", "module", "node T: TRTEXT")
		r.mqsc("DISPLAY FLSTATUS(F)", "STATUS(STOPPED)", "LASTERR(node")
	})
	scenario(t, "one fan-in runs for each name", func(r *rig) {
		r.pair(0, 0)
		r.rejects("DEFINE FLOW(COPY) LIKE(FI); START FLOW(COPY)", "flow FI already runs")
		r.mqsc("STOP FLOW(FI); START FLOW(COPY)")
		r.completes()
	})
	scenario(t, "survive an export", func(r *rig) {
		exported := func(o export.Options) string {
			var script strings.Builder
			r.check(export.Write(t.Context(), r.qm, &script, o))
			return script.String()
		}
		r.mqsc("DEFINE AGGRPOL(T) TMOTHRDS(2)")
		r.pair(30, 5, "OUTQ MQOUTPUT QNAME(O.OUT) TRANMODE(YES)")
		first := exported(export.Options{})
		r.mqsc("STOP FLOW(FI); STOP FLOW(FO); DELETE FLOW(FI); DELETE FLOW(FO); DELETE ESQL(FIXTURE); DELETE AGGRPOL(T)")
		r.rejects("DISPLAY FNODE(*)")
		r.mqsc(first)
		r.equal("second export", exported(export.Options{}), first)
		r.mqsc("START FLOW(FI); START FLOW(FO); DISPLAY FNODE(OUTQ) FLOW(FI)", "TRANMODE(YES)")
		r.completes()
		r.equal("flows in an MQ-only export", strings.Contains(exported(export.Options{MQOnly: true}), "FLOW("), false)
	})
	scenario(t, "need an administrator", func(r *rig) {
		r.pair(0, 0)
		r.mqsc("SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('operator') AUTHADD(CONNECT,DSP,SYSTEM)")
		r.user = auth.Identity{User: "operator"}
		r.mqsc("DISPLAY FLSTATUS(FI)")
		for _, command := range []string{"DEFINE FLOW(X)", "STOP FLOW(FI)", "DELETE ESQL(FILTER)", "RESOLVE AGGR(*) AGGRNAME(T) ACTION(DISCARD)"} {
			r.rejects(command, "only an administrator")
		}
		r.user = auth.Identity{User: "stranger"}
		r.rejects("DISPLAY ESQL(*) SOURCE", "AMQ8135E")
	})
}

func TestStatus(t *testing.T) {
	scenario(t, "agrees with the work done", func(r *rig) {
		r.pair(30, 60)
		r.completes()
		r.start()
		r.reply("A")
		r.stray()
		r.pass(7)
		for command, wanted := range map[string]string{
			"FLOW(FO)":            "ADDINST(0) AUTOSTART(YES)",
			"FNODE(AQ) FLOW(FO)":  "FNODE(AQ) NTYPE(MQOUTPUT) TRANMODE(AUTO) QNAME(R.A)",
			"FWIRE(FI) TO(TMAP)":  "FROM(AGG) FTERM(TIMEOUT) TTERM(IN) SEQ(0)",
			"ESQL(FILTER) SOURCE": "Root.XMLNSC.ComIbmAggregateControlNode",
			"FLSTATUS(FO)": "STATUS(RUNNING) INPUTS(1) MSGSIN(2) MSGSOUT(6) BACKOUTS(0) EXCEPTIONS(0) THREADS(1) THREADMAX(1) " +
				"WAITTHRD(0) WARN( LASTERR( LASTMSGD( LASTMSGT(",
			"FLSTATUS(FI) TYPE(NODE)":                    "MSGS(5) EXCS(0) AVGUSEC(0) INFLIGHT(0) POOLUSE(0)",
			"FLSTATUS(FI) TYPE(THREAD)":                  "ROLE(BASE) ROLE(TIMEOUT) STATE(IDLE)",
			"AGGRSTATUS(T)":                              "FLOW(FI) OPEN(1) COMPLETED(1) TIMEDOUT(0) UNKSTORED(1) UNKPROP(0) POISON(0) STALLED(0) OLDEST(7) TMOQDEPTH(2)",
			"AGGRSTATUS(T) TYPE(OPEN) WHERE(RECVD GT 0)": "AGGRID( EXPECT(3) RECVD(1) CREATED(2000-01-01T00:00:00Z) DEADLINE(2000-01-01T00:00:30Z)",
			"AGGRSTATUS(*) TYPE(OPEN)":                   "EXPECT(3) RECVD(1) DEADLINE(",
			"QLOCAL(SYSTEM.BROKER.AGGR.CONTROL)":         "CURDEPTH(1)",
		} {
			r.mqsc("DISPLAY "+command, strings.Fields(wanted)...)
		}
		metrics := map[string]float64{}
		r.engine.Samples(func(s obs.Sample) { metrics[s.Name] += s.Value })
		r.equal("metrics", []float64{metrics["qmgrd_aggregation_open"], metrics["qmgrd_flow_input_messages_total"]}, "[1 7]")
	})
}
