package flow_test

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func TestNontransactionalFanOut(t *testing.T) {
	earlyReply := func(r *rig, hold int) {
		r.flow("FI", fanIn(hold))
		r.flow("FO", fanOut(0), "IN MQINPUT QNAME(F.IN) TRANMODE(NO); ASENT "+gate)
		r.start()
		r.reply("A")
		r.put("GATE", "")
		r.reply("BC")
		r.want("O.OUT")
	}
	scenario(t, "an early reply is consolidated", func(r *rig) {
		earlyReply(r, 5)
		r.pass(5)
		r.want("O.OUT", "B=b C=c A=a")
		r.finished()
	})
	scenario(t, "an early reply is unknown without UNKTMO", func(r *rig) {
		earlyReply(r, 0)
		r.want("O.UNK", replyBody("A"))
		r.pass(100)
		r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN)", "RECVD(2)")
	})
}

func TestTransactionalFanOut(t *testing.T) {
	t.Parallel()
	n := testnet.Rounds(t, 300, 20_000)
	scenario(t, "is never overtaken by a reply", func(r *rig) {
		r.flow("FI", fanIn(0), "ADDINST(8)")
		r.flow("FO", fanOut(0), "ADDINST(8)")
		r.flow("BACK", backEnds)
		r.startMany(n)
		r.equal("replies", r.endedOnce(n), 3*n)
		r.finished()
	})
	scenario(t, "stores nothing when a caught leg fails", func(r *rig) {
		r.flow("FO", fanOut(30), "BOOM THROW; BR > BOOM; END PASSTHRU; IN.CATCH > END")
		r.start()
		r.equal("requests", r.depth("R.*"), 2)
		r.finished()
	})
	scenario(t, "only warns without requests", func(r *rig) {
		r.flow("FO", "IN MQINPUT QNAME(F.IN); CTL AGGRCTL AGGRNAME(T) TIMEOUT(1); T TRACE; IN > CTL > T")
		r.start()
		r.logged("sent no requests")
		r.finished()
	})
	scenario(t, "accepts legs that share a MsgId", func(r *rig) {
		r.flow("F", strings.ReplaceAll(fanOut(0), "REQUEST(YES) REPLYQ(F.REPLY)", ""), fanIn(0))
		for range 2 {
			r.start(func(md *mqi.MD) { md.MsgID, md.ReplyToQ = mqi.ID{7}, "F.REPLY" })
		}
		r.reply("ABC")
		r.want("O.OUT", "A=a B=a C=b", "A=b B=c C=c")
		r.finished()
	})
}

func TestFailedFanOutSendsNothing(t *testing.T) {
	for name, c := range map[string]struct{ change, logged string }{
		"exception after the last leg":  {"BOOM THROW; CR > BOOM", "BIP3001"},
		"request before output":         {"B AGGRREQ FOLDER(B)", "BIP4428"},
		"local environment not copied":  {"B COMPUTE MODULE(Copy) CMPMODE(LEMSG)", "BIP4405"},
		"two control nodes in a series": {"B AGGRCTL AGGRNAME(T)", "BIP4404"},
		"missing queue":                 {"CQ MQOUTPUT QNAME(MISSING)", "MISSING"},
	} {
		scenario(t, name, func(r *rig) {
			r.flow("BACK", backEnds)
			r.flow("FO", fanOut(30), c.change)
			r.want("BO", r.start().body)
			r.logged(c.logged)
			status := r.mqsc("DISPLAY FLSTATUS(FO)", "BACKOUTS(3)", c.logged)
			r.equal("warned at start", strings.Contains(status, "WARN(AGGRREQ)"), c.logged == "BIP4428")
			r.mqsc("DISPLAY FLSTATUS(BACK)", "MSGSIN(0)")
			r.finished()
		})
	}
	scenario(t, "unless the local environment is copied", func(r *rig) {
		r.module("COMPUTE", "M", "SET OutputRoot = InputRoot; SET OutputLocalEnvironment = InputLocalEnvironment;")
		r.flow("F", fanOut(0), fanIn(0), "B COMPUTE MODULE(M) CMPMODE(LEMSG)")
		r.completes()
	})
}

func (r *rig) timesOutAfter(seconds float64) {
	r.Helper()
	r.pass(seconds - 0.01)
	r.want("O.TMO")
	r.pass(0.01)
	r.want("O.TMO", "")
}

func TestTimeoutValue(t *testing.T) {
	scenario(t, "may have white space around it", func(r *rig) {
		r.flow("FO", fanOut(0), "CTL AGGRCTL AGGRNAME(T) TMOLOC('InputRoot.XMLNSC.t')")
		r.put("F.IN", "<t>\n 5\n</t>")
		r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN)", "DEADLINE(2000-01-01T00:00:05Z)")
	})
	scenario(t, "local environment over policy over node", func(r *rig) {
		r.pair(10, 0)
		r.mqsc("DEFINE AGGRPOL(T) TIMEOUT(20)")
		r.start()
		r.timesOutAfter(10)
		r.mqsc("STOP FLOW(FO); START FLOW(FO)")
		r.start()
		r.timesOutAfter(20)
		r.module("COMPUTE", "M", "SET OutputLocalEnvironment.Aggregation.Timeout = 30;")
		r.flow("FO", fanOut(10), "PRE COMPUTE MODULE(M) CMPMODE(LOCENV)")
		r.start()
		r.timesOutAfter(30)
	})
	scenario(t, "two control nodes with one name", func(r *rig) {
		r.module("FILTER", "Urgent", "RETURN Root.XMLNSC.Urgent IS NOT NULL;")
		r.flow("F", fanIn(0), strings.Replace(fanOut(20), "PRE > CTL", "PRE; PRE.TRUE > CTL", 1),
			"PRE FILTER MODULE(Urgent); SLOW AGGRCTL AGGRNAME(T) TIMEOUT(200); PRE.FALSE > SLOW > A")
		r.start()
		r.put("F.IN", "<Urgent>1</Urgent>")
		r.timesOutAfter(20)
		r.timesOutAfter(180)
	})
	scenario(t, "counts from the control node", func(r *rig) {
		r.flow("F", fanIn(0), fanOut(10), "ASENT "+gate)
		r.start()
		r.pass(4)
		r.put("GATE", "")
		r.timesOutAfter(6)
	})
}

// Toolkit projects often rebuild the headers one at a time, through references, and send every leg to one queue.
func TestHeadersCopiedByPosition(t *testing.T) {
	scenario(t, "reach the aggregated message", func(r *rig) {
		r.module("COMPUTE", "TAG", "SET OutputRoot.MQMD = InputRoot.MQMD; SET OutputRoot.MQRFH2.usr.color = 'red'; SET OutputRoot.XMLNSC = InputBody;")
		r.module("COMPUTE", "LEG", `DECLARE target REFERENCE TO OutputRoot;
			FOR part AS InputRoot.*[] DO IF FIELDNAME(part) <> 'Properties' THEN
				CREATE LASTCHILD OF target DOMAIN FIELDNAME(part); SET target.*[<] = part;
			END IF; END FOR;
			SET target.XMLNSC.Reply = target.*[3].usr.color;`)
		r.flow("TAG", simple, "IN MQINPUT QNAME(HELD) DOMAIN(XMLNSC); N COMPUTE MODULE(TAG); OUT MQOUTPUT QNAME(F.IN)")
		r.flow("FO", strings.NewReplacer("(Copy)", "(LEG)", "(R.B)", "(R.A)", "(R.C)", "(R.A)").Replace(fanOut(0)))
		r.flow("FI", fanIn(0))
		r.flow("BACK", backEnds, "ADDINST(0)")
		r.put("HELD", replyBody("x"))
		r.want("O.OUT", "A=red B=red C=red")
		r.finished()
	})
}
