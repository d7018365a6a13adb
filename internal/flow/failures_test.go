package flow_test

import (
	"context"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/base/obs"
)

const (
	// castBody fails at line 2 unless the body has a number.
	castBody    = "SET OutputRoot.XMLNSC.n = CAST(InputRoot.XMLNSC.n AS INTEGER);"
	castingFlow = "IN MQINPUT QNAME(F.IN) DOMAIN(XMLNSC); MAP COMPUTE MODULE(Number); OUT MQOUTPUT QNAME(O.OUT); IN > MAP > OUT"
)

func (r *rig) lacks(text string, unwanted ...string) {
	r.Helper()
	for _, u := range unwanted {
		if strings.Contains(text, u) {
			r.Fatalf("%q in:\n%.1500s", u, text)
		}
	}
}

func TestAFailingFlowIsNamed(t *testing.T) {
	scenario(t, "as the cause of its backout queue", func(r *rig) {
		r.module("COMPUTE", "Number", castBody)
		r.flow("F", castingFlow)
		r.put("F.IN", "<n>1</n>")
		r.lacks(r.findings(), "Flow errors")
		r.put("F.IN", "<n>secret</n>")
		r.contains(r.findings(), "{flow F Flow errors count 3, last 0s ago; node MAP: NUMBER:2:1: BIP2521", "secret",
			"[{queue BO No consumer")
		r.equal("severe", r.examine()[0].Severe, true)

		examiner := diagnosis.Examiner{Manager: r.qm, Flows: r.engine}
		forOthers := findingsText(examiner.Examine(context.Background(), nil, false))
		r.contains(forOthers, "node MAP failed at NUMBER:2:1 with BIP2521")
		r.lacks(forOthers, "secret")
		var metric []any
		r.engine.Samples(func(s obs.Sample) {
			if s.Name == "qmgrd_flow_recent_failures" {
				metric = append(metric, s.Values, s.Value)
			}
		})
		r.equal("metric", metric, "[[QM1 F node MAP failed at NUMBER:2:1 with BIP2521] 3]")

		r.put("F.IN", "<n>2</n>")
		r.equal("severe after a success", r.examine()[0].Severe, false)
		r.pass(601)
		r.lacks(r.findings(), "Flow errors")
	})
	for name, wires := range map[string]string{"CATCH": "IN.CATCH > T", "FAILURE of the node": "MAP.FAILURE > T"} {
		scenario(t, "by its first error if "+name+" throws", func(r *rig) {
			r.module("COMPUTE", "Number", castBody)
			r.flow("F", castingFlow, "T THROW; E MQOUTPUT QNAME(HELD); IN.FAILURE > E", wires)
			r.put("F.IN", "<n>x</n>")
			r.contains(r.findings(), "Flow errors count 3, last 0s ago; node MAP")
		})
	}
	scenario(t, "while every message goes to CATCH", func(r *rig) {
		r.module("COMPUTE", "Number", castBody)
		r.flow("F", castingFlow, "E MQOUTPUT QNAME(HELD); IN.CATCH > E")
		for range 3 {
			r.lacks(r.findings(), "Flow errors")
			r.put("F.IN", "<n>x</n>")
		}
		r.contains(r.findings(), "Flow errors count 3")
		r.put("F.IN", "<n>1</n>")
		r.lacks(r.findings(), "Flow errors")
	})
	scenario(t, "without a unit of work", func(r *rig) {
		r.flow("F", "IN MQINPUT QNAME(F.IN) TRANMODE(NO); T THROW EXCTEXT('bad date'); IN > T")
		r.put("F.IN", "x")
		r.contains(r.findings(), "Flow errors count 1", "bad date")
	})
	scenario(t, "while a poison message blocks it", func(r *rig) {
		r.mqsc("ALTER QMGR DEADQ(' ')\nALTER QLOCAL(F.IN) BOQNAME(' ')")
		r.flow("F", "IN MQINPUT QNAME(F.IN); T THROW EXCTEXT('bad date'); IN > T")
		r.put("F.IN", "x")
		r.pass(1000.5)
		r.contains(r.findings(), "3 of them: node T", "bad date", "a poison message blocks queue F.IN")
	})
	scenario(t, "while a poison message blocks it after a restart", func(r *rig) {
		r.mqsc("ALTER QMGR DEADQ(' ')\nALTER QLOCAL(F.IN) BOQNAME(' ')")
		r.flow("F", "IN MQINPUT QNAME(F.IN); T THROW; IN > T")
		r.mqsc("STOP FLOW(F)\nALTER FLOW(F) AUTOSTART(YES)\nSTART FLOW(F)")
		r.put("F.IN", "x")
		r.pass(100)
		r.restart()
		r.pass(20)
		r.contains(r.findings(), "{flow F Flow errors count 5", "node IN: a poison message blocks queue F.IN")
		var count float64
		r.engine.Samples(func(s obs.Sample) {
			if s.Name == "qmgrd_flow_recent_failures" {
				count = s.Value
			}
		})
		r.equal("metric", count, 5)
	})
	scenario(t, "with the share of each place", func(r *rig) {
		r.module("COMPUTE", "Number", castBody+"\nSET OutputRoot.XMLNSC.n = 1 / OutputRoot.XMLNSC.n;")
		r.flow("F", castingFlow)
		for _, body := range []string{"<n>x</n>", "<n>y</n>", "<n>0</n>"} {
			r.put("F.IN", body)
		}
		r.pass(10)
		r.contains(r.findings(), "count 9", "; 3 of them: node MAP: NUMBER:3:1", "; 6 of them: node MAP failed at NUMBER:2:1")
	})
	scenario(t, "with the aggregations that it cannot end", func(r *rig) {
		r.mqsc("ALTER QMGR DEADQ(' ')")
		r.pair(30, 0, "BOOM THROW; OUTQ > BOOM; TMOQ > BOOM")
		r.start()
		r.reply("ABC")
		r.pass(20)
		r.lacks(r.findings(), "past their timeout")
		r.pass(200)
		r.contains(r.findings(), "{flow FI Flow errors", "{aggregation T Timed out 1 past their timeout are still open")
	})
	scenario(t, "while it cannot read its queue", func(r *rig) {
		r.flow("F", "IN MQINPUT QNAME(F.IN); OUT MQOUTPUT QNAME(O.OUT); IN > OUT")
		r.mqsc("ALTER QLOCAL(F.IN) GET(DISABLED)")
		r.contains(r.findings(), "Flow errors it cannot read queue F.IN")
		r.mqsc("ALTER QLOCAL(F.IN) GET(ENABLED)")
		r.pass(2)
		r.lacks(r.findings(), "Flow errors")
	})
	scenario(t, "if its timeout fails", func(r *rig) {
		r.pair(3, 0, "BOOM THROW; TMOQ > BOOM")
		r.start()
		r.pass(11)
		r.contains(r.findings(), "{flow FI Flow errors count 4, last 1s ago; node BOOM", "[{aggregation T Awaiting replies")
	})
}

func TestAReplyThatArrivedIsNotMissing(t *testing.T) {
	for name, nodes := range map[string]string{"in the result": "BOOM THROW; OUTQ > BOOM",
		"before the AGGREPLY node": "STEP COMPUTE MODULE(NoC)"} {
		scenario(t, "if the flow fails "+name, func(r *rig) {
			r.module("COMPUTE", "NoC", "IF InputRoot.XMLNSC.Reply = 'c' THEN THROW USER EXCEPTION; END IF; SET OutputRoot = InputRoot;")
			r.pair(60, 0, nodes)
			r.start()
			r.reply("ABC")
			r.pass(10)
			r.lacks(r.findings(), "Awaiting replies")
			r.lacks(r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN)\nDISPLAY AGGRSTATUS(T) ALL", "PENDING(0)"), "AWAITED(C)", "C:1")
			r.pass(51)
			r.want("O.TMO", "A=a B=b")
			r.contains(r.findings(), "{flow FI Flow errors", "[{aggregation T Timed out count 1, last 1s ago; replies that arrived", "C:1")
			r.lacks(r.findings()+r.log.String()+r.mqsc("DISPLAY AGGRSTATUS(T) ALL"), "missing replies", "TMOFOLDER(C")
		})
	}
	scenario(t, "while it waits to be read", func(r *rig) {
		r.pair(60, 0, "STEP "+gate)
		r.start()
		r.reply("ABC")
		r.pass(10)
		r.contains(r.findings(), "messages to read, which may include the replies")
		r.lacks(r.findings(), "without a reply")
	})
}

func TestTraceShowsTypes(t *testing.T) {
	for domain, c := range map[string]struct{ body, pattern, want string }{
		"JSON": {`{"a":[1],"b":[],"c":{},"d":null}`, "${Body.Data}${Body.Data.b}",
			"Data (object)\n  a (array)\n    Item = 1\n  b (array)\n  c (object)\n  d = NULL\nb (array)\n\n"},
		"XMLNSC": {`<m a="1"><a>1</a></m>`, "${Body.m}", "m\n  a (attribute) = '1'\n  a = '1'\n\n"},
	} {
		scenario(t, domain, func(r *rig) {
			r.flow("F", "IN MQINPUT QNAME(F.IN) DOMAIN("+domain+"); T TRACE TRDEST(FILE) TRTEXT('"+c.pattern+"'); IN > T")
			r.put("F.IN", c.body)
			r.equal("trace", r.trace.String(), c.want)
		})
	}
}
