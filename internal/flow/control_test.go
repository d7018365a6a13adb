package flow_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// wirings are the ways to connect the CONTROL terminal, cheapest first.
var wirings = []struct {
	name, flow  string
	moduleCalls int
}{
	{"unwired", fanOut(30) + ";" + fanIn(0), 4},
	{"direct", fanOut(30) + ";" + fanIn(0) + "; CTL.CONTROL > AGG.CONTROL", 4},
	{"own queue", fanOut(30) + ";" + fanIn(0) + ";" + controlToQueue + ";" + controlInput, 5},
	{"reply queue", fanOut(30) + ";" + filteredFanIn() + ";" + controlWithReply, 9},
}

func TestEveryControlWiringCompletesAndTimesOut(t *testing.T) {
	for _, w := range wirings {
		for compat, controlMessages := range map[bool]int{false: 0, true: 3} {
			scenario(t, fmt.Sprint(w.name, " compat ", compat), func(r *rig) {
				r.compat(compat)
				r.flow("F", w.flow)
				r.completes()
				r.start()
				r.pass(29)
				r.reply("ABC")
				r.want("O.OUT", "A=a B=b C=c")
				r.start()
				r.reply("AB")
				r.pass(30)
				r.want("O.TMO", "A=a B=b")
				r.reply("C")
				r.want("O.UNK", replyBody("C"))
				r.finished()
				if w.name != "unwired" {
					r.equal("wire ignored", strings.Contains(r.log.String(), "CONTROL wire is ignored"), !compat)
					r.equal("sent", r.sum("DISPLAY FLSTATUS(F) TYPE(WIRE) WHERE(FTERM EQ CONTROL)", "MSGS"), controlMessages)
					r.equal("received", r.sum("DISPLAY FLSTATUS(F) TYPE(WIRE) WHERE(TTERM EQ CONTROL)", "MSGS"), controlMessages)
				}
			})
		}
	}
}

func TestCostOfControlWirings(t *testing.T) {
	for i, w := range wirings {
		scenario(t, w.name, func(r *rig) {
			r.compat(true)
			r.flow("F", w.flow)
			r.completes()
			calls := r.sum("DISPLAY FLSTATUS(F) TYPE(NODE) WHERE(NTYPE EQ COMPUTE)", "MSGS")
			if w.name == "reply queue" {
				calls += r.node("F", "F", "MSGS")
			}
			r.equal("module calls", calls, w.moduleCalls)
			r.equal("puts and gets", r.sum("DISPLAY FLSTATUS(F)", "MSGSIN")+r.sum("DISPLAY FLSTATUS(F)", "MSGSOUT"), []int{8, 8, 10, 10}[i])
		})
	}
}

func TestCompatibilityMode(t *testing.T) {
	scenario(t, "any value turns it on at start", func(r *rig) {
		r.pair(0, 0)
		r.env["MQSI_AGGR_COMPAT_MODE"] = "ON"
		r.mqsc("DISPLAY FLSTATUS(FO)", "COMPAT(OFF)")
		for _, value := range []string{"ON", "true", "", "OFF"} {
			r.env["MQSI_AGGR_COMPAT_MODE"] = value
			r.restart()
			r.mqsc("DISPLAY FLSTATUS(FO)", "COMPAT(ON)")
			r.equal("warning for "+value, strings.Contains(r.log.String(), "unset the variable"), value == "OFF")
		}
	})
	scenario(t, "two flows run unchanged in both modes", func(r *rig) {
		r.flow("FI", fanIn(0), controlInput)
		r.flow("FO", fanOut(0), controlToQueue)
		for used, compat := range []bool{false, true} {
			r.compat(compat)
			r.completes()
			r.equal("control messages", r.node("FI", "CIN", "MSGS"), used)
		}
	})
}

func TestControlMessage(t *testing.T) {
	scenario(t, "content", func(r *rig) {
		r.heldPair(30, 0)
		r.start()
		m := r.releaseControl()
		r.contains(m.body, "<ComIbmAggregateControlNode>", "<AggregateName>T<", "<Timeout>30<")
		r.equal("requests, version, persistence", []int32{int32(strings.Count(m.body, "<Request>")), m.Version, m.Persistence}, "[3 2 1]")
	})
	scenario(t, "with a format", func(r *rig) {
		r.module("COMPUTE", "WithFormat", `SET OutputRoot = InputRoot; CREATE NEXTSIBLING OF OutputRoot.Properties DOMAIN 'MQMD';
			SET OutputRoot.MQMD.Version = MQMD_CURRENT_VERSION; SET OutputRoot.MQMD.Format = MQFMT_STRING;`)
		r.heldPair(0, 0)
		r.flow("FO", fanOut(0), controlHeld, "ADDMD COMPUTE MODULE(WithFormat)")
		r.start()
		r.equal("format", r.releaseControl().Format, mqi.MQFMT_STRING)
		r.reply("ABC")
		r.want("O.OUT", "A=a B=b C=c")
	})
	scenario(t, "wrong, truncated and repeated", func(r *rig) {
		r.heldPair(30, 0)
		r.start()
		body := r.releaseControl().body
		wrong := strings.Replace(body, ">T<", ">U<", 1)
		for _, text := range []string{wrong, body[:100], body} {
			r.put("F.CTL", text)
		}
		r.logged("BIP4410", "BIP4418", "control message ignored")
		r.want("BO", wrong, body[:100])
		r.reply("ABC")
		r.want("O.OUT", "A=a B=b C=c")
		r.put("F.CTL", body) // must not reopen the aggregation
		r.finished()
	})
	scenario(t, "read in the BLOB domain", func(r *rig) {
		r.compat(true)
		r.flow("F", fanOut(0), controlWithReply, filteredFanIn(), "RIN MQINPUT QNAME(F.REPLY)")
		r.start()
		r.logged("DOMAIN(XMLNSC)")
		r.equal("depth of BO", r.depth("BO"), 1)
	})
}

func TestRepliesThatOvertakeTheControlMessage(t *testing.T) {
	scenario(t, "are consolidated at their timeout", func(r *rig) {
		r.heldPair(0, 5)
		r.start()
		r.reply("ABC")
		r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN)", "STATE(CTLWAIT)")
		r.pass(3)
		r.releaseControl()
		r.pass(1.9)
		r.equal("outputs", r.depth("O.*"), 0)
		r.equal("stored", r.depth("SYSTEM.BROKER.AGGR.UNKNOWN"), 3)
		r.equal("BIP4413", strings.Count(r.log.String(), "BIP4413"), 3)
		r.logged("BIP4429")
		r.pass(0.1)
		r.want("O.OUT", "A=a B=b C=c")
		r.finished()
	})
	for _, hold := range []int{0, 5} {
		scenario(t, fmt.Sprint("are unknown after ", hold, " seconds"), func(r *rig) {
			r.heldPair(30, hold)
			r.start()
			r.reply("ABC")
			r.pass(float64(hold))
			r.want("O.UNK", replyBody("A"), replyBody("B"), replyBody("C"))
			r.pass(2)
			r.releaseControl()
			r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN)", "STATE(OPEN)", "RECVD(0)")
			r.pass(float64(28 - hold))
			r.want("O.TMO", "")
			r.finished()
		})
	}
	scenario(t, "join silently if another is missing", func(r *rig) {
		r.heldPair(0, 5)
		r.start()
		r.reply("C")
		r.releaseControl()
		r.reply("B")
		r.pass(5)
		r.equal("outputs", r.depth("O.*"), 0)
		r.reply("A")
		r.want("O.OUT", "B=b C=c A=a")
		r.finished()
	})
}

func TestSampleFilterModule(t *testing.T) {
	const filter = `IN MQINPUT QNAME(F.IN) DOMAIN(XMLNSC); F FILTER MODULE(FanIn_Filter); IN > F
		A MQOUTPUT QNAME(R.A); B MQOUTPUT QNAME(R.B); C MQOUTPUT QNAME(R.C); F.TRUE > A; F.FALSE > B; F.UNKNOWN > C`
	scenario(t, "routes by root element", func(r *rig) {
		source, err := os.ReadFile("../../testdata/esql/corpus/FanIn_Filter.esql")
		r.check(err)
		r.mqsc("DISPLAY ESQL(FILTER)", fmt.Sprintf("SHA256(%x)", sha256.Sum256(source)), "MODULES(FanIn_Filter)", "LINES(10)")
		r.flow("F", filter)
		for body, queue := range map[string]string{
			"<Reply/>": "R.A", "<a><ComIbmAggregateControlNode/></a>": "R.A", "<ComIbmAggregateControlNode/>": "R.B", "not xml": "BO",
		} {
			r.put("F.IN", body)
			r.equal(body+" on "+queue, len(r.drain(queue)), 1)
		}
		r.logged("node F: ../../testdata/esql/corpus/FanIn_Filter.esql:4:")
	})
	scenario(t, "NULL is unknown and a number is an error", func(r *rig) {
		for result, queue := range map[string]string{"NULL": "R.C", "5": "BO"} {
			r.module("FILTER", "M", "RETURN "+result+";")
			r.flow("F", filter, "F FILTER MODULE(M)")
			r.want(queue, r.start().body)
		}
		r.logged("BIP4003")
	})
}
