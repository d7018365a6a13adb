package flow_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
)

func TestTheAwaitedBackEndIsNamed(t *testing.T) {
	scenario(t, "before and after the timeout", func(r *rig) {
		r.pair(60, 0)
		r.start()
		r.reply("AC")
		r.restart()
		r.pass(10)
		r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN)", "AWAITED(B)")
		r.contains(r.findings(), "aggregation T Awaiting replies", "by folder: B:1}")
		r.pass(51)
		r.mqsc("DISPLAY AGGRSTATUS(T) ALL", "TMOFOLDER(B:1)")
		r.contains(r.findings(), "aggregation T Timed out", "by folder: B:1}")
		r.logged("timed out; missing replies")
	})
}

func (r *rig) examine() []diagnosis.Finding {
	examiner := diagnosis.Examiner{Manager: r.qm, Flows: r.engine}
	return diagnosis.Nested(diagnosis.Abridge(examiner.Examine(context.Background(), nil, true)))
}

func (r *rig) findings() string { return findingsText(r.examine()) }

// findingsText has each finding in braces, with its effects in brackets.
func findingsText(list []diagnosis.Finding) (text string) {
	for _, f := range list {
		if f.Effects != nil {
			f.Cause += " [" + findingsText(f.Effects) + "]"
		}
		text += fmt.Sprintf("{%s %s %s %s}", f.Kind, f.Name, f.Problem, f.Cause)
	}
	return text
}

func TestStoredRecordsAreNoPoisonMessages(t *testing.T) {
	scenario(t, "when a result fails", func(r *rig) {
		r.mqsc("ALTER QLOCAL(F.REPLY) BOTHRESH(20)")
		r.pair(600, 0, "OUTQ MQOUTPUT QNAME(DOEN)")
		r.start()
		r.reply("ABC")
		r.contains(r.findings(), "DOEN")
		r.equal("storage queues are blamed", strings.Contains(r.findings(), "SYSTEM.BROKER"), false)
	})
}

func TestAStoppedFlowIsTheCauseOfItsTimeouts(t *testing.T) {
	answering := func(queue string) string { return "IN MQINPUT QNAME(" + queue + "); R MQREPLY; IN > R" }
	scenario(t, "that reads the requests", func(r *rig) {
		r.pair(60, 0)
		r.flow("TAXI", answering("R.B"))
		r.mqsc("STOP FLOW(TAXI)\nALTER FLOW(TAXI) AUTOSTART(NO)")
		r.start()
		r.reply("A")
		r.pass(11)
		r.mqsc("DISPLAY AGGRSTATUS(*) LATEFOLDER", "LATEFOLDER(B:1,C:1)")
		r.contains(r.findings(), "{flow TAXI Flow stopped use START FLOW('TAXI') [{aggregation T Missing replies it lacks folder B from queue R.B "+
			"(0 timed out, 1 late)}{queue R.B No consumer depth 1 of 999999999}]}",
			"by folder: B:1,C:1}", "queue R.C No consumer")
		r.reply("C")
		r.pass(50)
		r.contains(r.findings(), "(1 timed out, 0 late)}{aggregation T Timed out")
		for _, symptom := range []string{"Awaiting", "queue R.B No consumer depth 1 of 999999999;"} {
			r.equal(symptom, strings.Contains(r.findings(), symptom), false)
		}
		r.mqsc("START FLOW(TAXI)")
		r.equal("a running flow is blamed", strings.Contains(r.findings(), "TAXI"), false)
	})
	scenario(t, "behind a running one", func(r *rig) {
		r.pair(60, 0)
		r.flow("ROUTER", "IN MQINPUT QNAME(R.B); OUT MQOUTPUT QNAME(HELD); ERR MQOUTPUT QNAME(GATE); IN > OUT; IN.CATCH > ERR")
		r.flow("TAXI", answering("HELD"))
		r.flow("ERRORS", answering("GATE"))
		r.mqsc("STOP FLOW(TAXI)\nSTOP FLOW(ERRORS)")
		r.start()
		r.pass(11)
		r.contains(r.findings(), "flow TAXI Flow stopped use START FLOW('TAXI') [{aggregation T Missing replies it lacks folder B, "+
			"whose requests may be among the messages on queue HELD")
		r.equal("an idle flow is blamed", strings.Contains(r.findings(), "ERRORS"), false)
	})
	scenario(t, "that is the fan-in", func(r *rig) {
		r.pair(60, 0)
		r.mqsc("STOP FLOW(FI)")
		r.start()
		r.reply("A")
		r.pass(11)
		r.contains(r.findings(), "{flow FI Flow stopped use START FLOW('FI') [{aggregation T No fan-in",
			"{queue F.REPLY No consumer depth 1 of 999999999}]}")
	})
}
