package flow_test

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// The fixture is a fan-out FO with legs A, B and C, and a fan-in FI. A later definition of a node replaces an earlier one.

const (
	stateQueues = "SYSTEM.BROKER.AGGR.*"

	// A GATE node holds its thread until a message arrives on queue GATE.
	gate = "MQGET QNAME(GATE) WAITINT(-1) TRANMODE(NO) GENMODE(NONE)"

	controlToQueue   = "ADDMD COMPUTE MODULE(AggregationOut_AddMqmd); CTLQ MQOUTPUT QNAME(F.CTL); CTL.CONTROL > ADDMD > CTLQ"
	controlHeld      = controlToQueue + "; CTLQ MQOUTPUT QNAME(HELD)"
	controlWithReply = controlToQueue + "; CTLQ MQOUTPUT QNAME(F.REPLY)"
	controlInput     = "CIN MQINPUT QNAME(F.CTL) DOMAIN(XMLNSC); CSTEP PASSTHRU; CIN > CSTEP > AGG.CONTROL"

	throwAfterOutput = "BOOM THROW; OUTQ > BOOM; TMOQ > BOOM; UNKQ > BOOM"
	catchInput       = "C1 COMPUTE MODULE(Caught); C1Q MQOUTPUT QNAME(O.CATCH.IN); RIN.CATCH > C1 > C1Q"
	catchAggregate   = "C2 COMPUTE MODULE(Caught); C2Q MQOUTPUT QNAME(O.CATCH.AGG); AGG.CATCH > C2 > C2Q"

	// backEnds answers every request with its own body.
	backEnds = `ADDINST(5); A MQINPUT QNAME(R.A); B MQINPUT QNAME(R.B); C MQINPUT QNAME(R.C); R MQREPLY; A > R; B > R; C > R`
)

func fixtureObjects() string {
	script := `DEFINE ESQL(FIXTURE) SRCFILE('testdata/fixture.esql')
DEFINE ESQL(ADDMQMD) SRCFILE('../../testdata/esql/corpus/AggregationOut_AddMqmd.esql')
DEFINE ESQL(FILTER) SRCFILE('../../testdata/esql/corpus/FanIn_Filter.esql')
ALTER QMGR DEADQ(DLQ)
`
	for queue := range strings.FieldsSeq("F.IN F.REPLY F.CTL R.A R.B R.C O.OUT O.UNK O.TMO O.CATCH.IN O.CATCH.AGG BO DLQ HELD GATE") {
		script += "DEFINE QLOCAL(" + queue + ") BOTHRESH(3) BOQNAME(BO) MAXDEPTH(999999999) REPLACE\n"
	}
	return script
}

func fanOut(timeout int) string {
	items := fmt.Sprintf("IN MQINPUT QNAME(F.IN) DOMAIN(XMLNSC); PRE PASSTHRU; CTL AGGRCTL AGGRNAME(T) TIMEOUT(%d); IN > PRE > CTL", timeout)
	for _, leg := range "ABC" {
		items += strings.ReplaceAll(`; # COMPUTE MODULE(Copy); #Q MQOUTPUT QNAME(R.#) REQUEST(YES) REPLYQ(F.REPLY)
			#SENT PASSTHRU; #R AGGRREQ FOLDER(#); CTL > # > #Q > #SENT > #R`, "#", string(leg))
	}
	return items
}

func fanIn(unknownTimeout int) string {
	return fmt.Sprintf(`RIN MQINPUT QNAME(F.REPLY) DOMAIN(XMLNSC); STEP PASSTHRU; AGG AGGREPLY AGGRNAME(T) UNKTMO(%d); RIN > STEP > AGG
		MAP COMPUTE MODULE(Summary); OUTQ MQOUTPUT QNAME(O.OUT); AGG > MAP > OUTQ
		TMAP COMPUTE MODULE(Summary); TMOQ MQOUTPUT QNAME(O.TMO); AGG.TIMEOUT > TMAP > TMOQ
		UNKQ MQOUTPUT QNAME(O.UNK); AGG.UNKNOWN > UNKQ`, unknownTimeout)
}

// filteredFanIn reads replies and control messages from one queue.
func filteredFanIn() string {
	return strings.Replace(fanIn(0), "STEP > AGG", "STEP > F; F FILTER MODULE(FanIn_Filter); F.TRUE > AGG; F.FALSE > AGG.CONTROL", 1)
}

// pair starts both flows, with extra items for the fan-in.
func (r *rig) pair(timeout, unknownTimeout int, extra ...string) {
	r.Helper()
	r.flow("FI", fanIn(unknownTimeout), strings.Join(extra, ";"))
	r.flow("FO", fanOut(timeout))
}

// heldPair sends control messages through a queue, where they wait for releaseControl.
func (r *rig) heldPair(timeout, unknownTimeout int, extra ...string) {
	r.Helper()
	r.compat(true)
	r.flow("FI", fanIn(unknownTimeout), controlInput, strings.Join(extra, ";"))
	r.flow("FO", fanOut(timeout), controlHeld)
}

func (r *rig) releaseControl() msg {
	m := r.drain("HELD")[0]
	r.put("F.CTL", m.body)
	return m
}

func (r *rig) start(edits ...func(*mqi.MD)) msg { return r.put("F.IN", "<Go/>", edits...) }

// startMany starts aggregations that can be told apart by CorrelId.
func (r *rig) startMany(n int) {
	for i := range n {
		r.send("F.IN", "<Reply>x</Reply>", correlated(mqi.ID{1, byte(i), byte(i >> 8), byte(i >> 16)}))
	}
	r.pass(0)
}

// endedOnce checks that each of n aggregations is on O.OUT or O.TMO once. It returns the number of replies in them.
func (r *rig) endedOnce(n int) (replies int) {
	r.Helper()
	results, distinct := append(r.drain("O.OUT"), r.drain("O.TMO")...), map[mqi.ID]bool{}
	for _, m := range results {
		distinct[m.CorrelID] = true
		replies += strings.Count(m.body, "=")
	}
	r.equal("results and distinct results", []int{len(results), len(distinct)}, []int{n, n})
	return replies
}

func replyBody(leg string) string { return "<Reply>" + strings.ToLower(leg) + "</Reply>" }

// reply answers the outstanding requests of each leg in turn.
func (r *rig) reply(legs string, edits ...func(*mqi.MD)) {
	r.Helper()
	for leg := range strings.SplitSeq(legs, "") {
		requests := r.drain("R." + leg)
		if len(requests) == 0 {
			r.Fatalf("there is no request on R.%s", leg)
		}
		for _, request := range requests {
			r.send(request.ReplyToQ, replyBody(leg), append(edits, correlated(request.MsgID))...)
		}
		r.pass(0)
	}
}

func (r *rig) stray() msg { return r.put("F.REPLY", replyBody("x"), correlated(mqi.ID{0xAB, 0xCD})) }

// finished checks that no state and no unexpected output is left.
func (r *rig) finished() {
	r.Helper()
	for _, queues := range []string{stateQueues, "O.*", "F.*", "BO", "DLQ"} {
		r.equal("depth of "+queues, r.depth(queues), 0)
	}
	r.mqsc("DISPLAY AGGRSTATUS(T)", "OPEN(0)", "UNKSTORED(0)", "TMOQDEPTH(0)")
}

// completes runs one aggregation to its end.
func (r *rig) completes() {
	r.Helper()
	r.start()
	r.reply("BAC")
	r.want("O.OUT", "B=b A=a C=c")
	r.finished()
}
