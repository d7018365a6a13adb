package flow_test

import (
	"strings"
	"testing"
	"time"
)

const unblocked = "PUT(ENABLED) MAXDEPTH(5000)"

func TestFanInWaitsForItsResultQueue(t *testing.T) {
	t.Parallel()
	const input = "RIN MQINPUT QNAME(F.REPLY) DOMAIN(XMLNSC)"
	for _, blockage := range []string{"PUT(DISABLED)", "MAXDEPTH(0)", "MAXDEPTH(3)"} {
		for _, items := range []string{"", "ADDINST(7)", input + " TRANMODE(NO)", "ADDINST(3);" + input + " ORDMODE(USERID)"} {
			scenario(t, blockage+" "+items, func(r *rig) {
				r.mqsc("DEFINE AGGRPOL(T) TMOTHRDS(3); ALTER QLOCAL(O.OUT) " + blockage)
				r.pair(8, 0, items, "MAXTIME(5)")
				r.startMany(20)
				r.reply("ABC")
				r.pass(90)
				r.mqsc("DISPLAY FLSTATUS(FI)", "OUTPUT)", "queue O.OUT is", "EXCEPTIONS(0)")
				r.contains(r.findings(), "Output blocked", "O.OUT", "all results", "wire FAILURE")
				r.logged("results and timeouts wait: queue O.OUT")
				r.mqsc("ALTER QLOCAL(O.OUT) " + unblocked)
				r.pass(2)
				r.equal("replies", r.endedOnce(20), 60)
				r.equal("findings", r.engine.Findings(true, r.engine.StoppedReaders), "[]")
				r.finished()
			})
		}
	}
	scenario(t, "outside its unit of work", func(r *rig) {
		r.mqsc("ALTER QLOCAL(O.OUT) MAXDEPTH(3)")
		r.pair(8, 0, "ADDINST(3); AGAIN MQOUTPUT QNAME(O.OUT); OUTQ > AGAIN")
		r.startMany(10)
		r.reply("ABC")
		r.pass(90)
		r.equal("results", len(r.consumeSlowly(20)), 20)
		r.finished()
	})
	scenario(t, "with timeouts", func(r *rig) {
		r.mqsc("ALTER QLOCAL(O.TMO) PUT(DISABLED)")
		r.pair(8, 0)
		r.startMany(5)
		r.reply("AB")
		r.rejects("RESOLVE AGGR(*) AGGRNAME(T) ACTION(TIMEOUT)", "FAILED(5)")
		r.pass(200)
		r.restart()
		r.mqsc("ALTER QLOCAL(O.TMO) " + unblocked)
		r.pass(3)
		r.equal("replies", r.endedOnce(5), 10)
		r.finished()
	})
}

func TestStopOfAWaitingFanInLosesNothing(t *testing.T) {
	wait := func(r *rig, items string) {
		r.mqsc("ALTER QLOCAL(O.OUT) PUT(DISABLED); ALTER QLOCAL(F.REPLY) BOTHRESH(1)")
		r.pair(8, 0, items)
		r.start()
		r.reply("ABC", nonpersistent)
		r.pass(30)
		began := time.Now()
		r.mqsc("STOP FLOW(FI)")
		r.equal("virtual time of the stop", time.Since(began), "0s")
	}
	scenario(t, "under syncpoint", func(r *rig) {
		wait(r, "")
		r.mqsc("ALTER QLOCAL(O.OUT) PUT(ENABLED); START FLOW(FI)")
		r.want("O.OUT", "A=a B=b C=c")
	})
	scenario(t, "outside syncpoint", func(r *rig) {
		wait(r, "RIN MQINPUT QNAME(F.REPLY) DOMAIN(XMLNSC) TRANMODE(AUTO)")
		r.equal("replies", r.depth("BO")+r.depth("DLQ"), 3)
	})
}

func TestErrorPathsTakeABlockedResult(t *testing.T) {
	for name, wiring := range map[string]string{
		"CATCH":                 "MAP > OUTQ; RIN.CATCH > E",
		"FAILURE of the input":  "MAP > OUTQ; RIN.FAILURE > E",
		"FAILURE of the output": "MAP > OUTQ; OUTQ.FAILURE > E",
		"TRYCATCH":              "T TRYCATCH; MAP > T; T.TRY > OUTQ; T.CATCH > E",
		"an ESQL handler":       "H COMPUTE MODULE(H); MAP > H > E; H.OUT1 > OUTQ",
	} {
		scenario(t, name, func(r *rig) {
			r.module("COMPUTE", "H", `DECLARE CONTINUE HANDLER FOR SQLSTATE LIKE '%' BEGIN END;
				SET OutputRoot = InputRoot; PROPAGATE TO TERMINAL 'out1' DELETE NONE;`)
			r.mqsc("ALTER QLOCAL(O.OUT) PUT(DISABLED)")
			r.flow("FI", strings.Replace(fanIn(0), "MAP > OUTQ", "MAP; E MQOUTPUT QNAME(HELD); "+wiring, 1))
			r.flow("FO", fanOut(0))
			r.start()
			r.reply("ABC")
			r.equal("on the error path", r.depth("HELD"), 1)
		})
	}
	scenario(t, "an unknown reply holds up no result", func(r *rig) {
		r.mqsc("ALTER QLOCAL(O.UNK) PUT(DISABLED)")
		r.pair(0, 0)
		r.stray()
		r.want("BO", replyBody("x"))
		r.completes()
	})
}

func TestResultWaitsForItsRequesterAlone(t *testing.T) {
	t.Parallel()
	block := func(r *rig, blockage string) {
		r.mqsc("ALTER QLOCAL(F.REPLY) BOTHRESH(0); ALTER QLOCAL(HELD) " + blockage)
		r.module("COMPUTE", "M", `SET OutputRoot = InputRoot;
			SET OutputRoot.MQMD.ReplyToQ = CASE SUBSTRING(InputRoot.BLOB.BLOB FROM 1 FOR 1) WHEN X'41' THEN 'HELD' ELSE 'O.OUT' END;`)
		r.flow("FI", strings.Replace(fanIn(0), "MAP > OUTQ", "MAP > DEST > OUTQ; DEST COMPUTE MODULE(M); OUTQ MQREPLY", 1))
		r.flow("FO", fanOut(200))
		r.start()
		r.reply("ABC")
		r.pass(100)
		r.mqsc("DISPLAY FLSTATUS(FI)", "stays open", "HELD")
		r.start()
		r.reply("BAC")
		r.want("O.OUT", "B=b A=a C=c")
	}
	for _, blockage := range []string{"PUT(DISABLED)", "MAXDEPTH(0)"} {
		for name, meanwhile := range map[string]func(*rig){"": func(*rig) {}, " over a restart": (*rig).restart} {
			scenario(t, blockage+name, func(r *rig) {
				block(r, blockage)
				meanwhile(r)
				r.mqsc("ALTER QLOCAL(HELD) " + unblocked)
				r.pass(6)
				r.want("HELD", "A=a B=b C=c")
				r.pass(200)
				r.finished()
			})
		}
		scenario(t, blockage+" past the deadline", func(r *rig) {
			block(r, blockage)
			r.pass(300)
			r.equal("dead letters", len(r.drain("DLQ")), 3)
			r.finished()
		})
	}
}

func TestResultIsNotRetriedWithoutItsVariables(t *testing.T) {
	t.Parallel()
	for _, variable := range []string{"Environment.Requester", "InputLocalEnvironment.Requester"} {
		scenario(t, variable, func(r *rig) {
			r.mqsc("ALTER QLOCAL(F.REPLY) BOTHRESH(0); ALTER QLOCAL(HELD) PUT(DISABLED)")
			r.module("COMPUTE", "M", "SET OutputRoot = InputRoot; SET OutputRoot.MQMD.ReplyToQ = COALESCE("+variable+", 'O.OUT');"+
				"SET "+strings.Replace(variable, "Input", "Output", 1)+" = 'HELD';")
			r.flow("FI", strings.NewReplacer("STEP PASSTHRU", "STEP COMPUTE MODULE(M) CMPMODE(LEMSG)",
				"MAP > OUTQ", "MAP > DEST > OUTQ; DEST COMPUTE MODULE(M); OUTQ MQREPLY").Replace(fanIn(0)))
			r.flow("FO", fanOut(200))
			r.start()
			r.reply("ABC")
			r.pass(100)
			r.equal("results for the wrong requester", len(r.drain("O.OUT")), 0)
			r.equal("replies on the backout queue", len(r.drain("BO")), 1)
		})
	}
}
