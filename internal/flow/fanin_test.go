package flow_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// situation is one of the six reasons for which an AGGREPLY node propagates.
type situation struct {
	name          string
	timeout, hold int
	early, late   string // replies before and after the control message; neither means a stray reply
	wait          float64
	queue, result string
}

var inputOwned = []situation{
	{"last reply", 30, 5, "", "ABC", 0, "O.OUT", "A=a B=b C=c"},
	{"unknown reply", 0, 0, "", "", 0, "O.UNK", replyBody("x")},
}

var nodeOwned = []situation{
	{"stored reply completes", 0, 5, "C", "AB", 5, "O.OUT", "A=a B=b C=c"},
	{"timeout finds the stored reply", 30, 600, "C", "AB", 30, "O.OUT", "A=a B=b C=c"},
	{"stored reply stays unknown", 0, 5, "", "", 5, "O.UNK", replyBody("x")},
	{"timeout", 30, 0, "", "AB", 30, "O.TMO", "A=a B=b"},
}

// happen returns the depth of the state queues just before a timer fires.
func (s situation) happen(r *rig, extra ...string) (stored int) {
	r.heldPair(s.timeout, s.hold, extra...)
	if s.late == "" {
		r.stray()
	} else {
		r.start()
		r.reply(s.early)
		r.releaseControl()
		r.reply(s.late)
	}
	if s.wait > 0 {
		r.pass(s.wait - 0.5)
		r.equal("outputs before the timer", r.depth("O.*"), 0)
		stored = r.depth(stateQueues)
		r.pass(0.5)
	}
	return stored
}

func TestPropagation(t *testing.T) {
	for _, s := range append(inputOwned, nodeOwned...) {
		scenario(t, s.name, func(r *rig) {
			s.happen(r)
			r.equal("persistence", r.want(s.queue, s.result)[0].Persistence, 1)
			r.equal("on a timeout thread", r.sum("DISPLAY FLSTATUS(FI) TYPE(THREAD) WHERE(ROLE EQ TIMEOUT)", "MSGS") == 1, s.wait > 0)
			r.finished()
		})
	}
}

func TestInputNodeOwnsTheTransaction(t *testing.T) {
	for _, s := range inputOwned {
		for name, wiring := range map[string]string{"no catch": "", "catch on AGGREPLY": catchAggregate} {
			scenario(t, s.name+", "+name, func(r *rig) {
				s.happen(r, throwAfterOutput, wiring)
				r.equal("outputs and backed-out replies", []int{r.depth("O.*"), r.depth("BO")}, "[0 1]")
				r.logged("backed out 3 times")
				if s.late != "" {
					r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN)", "RECVD(2)", "LOST(0)")
				}
			})
		}
		scenario(t, s.name+", catch on MQINPUT commits earlier work", func(r *rig) {
			s.happen(r, throwAfterOutput, catchInput, catchAggregate)
			r.want("O.CATCH.IN", "XMLNSC 3001")
			r.want(s.queue, s.result)
			r.finished()
		})
	}
}

func TestAggregateNodeOwnsTheTransaction(t *testing.T) {
	for _, s := range nodeOwned {
		replies := max(1, len(s.early+s.late))
		scenario(t, s.name+", caught", func(r *rig) {
			s.happen(r, throwAfterOutput, catchInput, catchAggregate)
			r.want("O.CATCH.AGG", map[bool]string{true: "XMLNSC", false: "ComIbmAggregateReplyBody"}[s.late == ""]+" 3001")
			r.finished()
		})
		scenario(t, s.name+", retried with growing delays", func(r *rig) {
			r.equal("state after the backout", s.happen(r, throwAfterOutput, catchInput), r.depth(stateQueues))
			for tries, delay := range []float64{1, 2, 4, 8, 16} {
				r.equal("tries", r.node("FI", "BOOM", "MSGS"), tries+1)
				r.pass(delay)
			}
			r.mqsc("DISPLAY AGGRSTATUS(T)", "POISON(1)")
			r.logged("BIP2649")
			r.equal("dead letters", len(r.drain("DLQ")), replies)
			r.finished()
		})
		scenario(t, s.name+", catch path throws", func(r *rig) {
			s.happen(r, throwAfterOutput, catchAggregate, "C2Q > BOOM")
			r.mqsc("ALTER QLOCAL(SYSTEM.BROKER.AGGR.TIMEOUT) BOQNAME(BO)")
			r.pass(60)
			r.equal("tries", r.node("FI", "C2", "MSGS"), 3)
			moved := r.drain("BO")
			r.equal("replies, with their own MQMD", []any{len(moved), moved[0].Format}, []any{replies, mqi.MQFMT_STRING})
			r.finished()
		})
	}
	scenario(t, "a failing timeout blocks nothing and waits for a fix", func(r *rig) {
		r.mqsc("ALTER QMGR DEADQ(' ')")
		r.pair(30, 0, "BOOM THROW; TMOQ > BOOM")
		r.start()
		r.reply("A")
		r.drain("R.B")
		r.drain("R.C")
		r.pass(200)
		r.start()
		r.reply("ABC")
		r.want("O.OUT", "A=a B=b C=c")
		r.flow("FI", fanIn(0))
		r.pass(60)
		r.want("O.TMO", "A=a")
		r.finished()
	})
}

func TestTransactionModes(t *testing.T) {
	for _, c := range []struct {
		input, aggregate, replies string
		persistent, backedOut     bool
	}{
		{"YES", "NO", "ABC", true, true}, {"YES", "NO", "AB", true, false},
		{"NO", "YES", "ABC", true, false}, {"NO", "YES", "AB", true, true},
		{"AUTO", "AUTO", "AB", false, false}, {"AUTO", "AUTO", "AB", true, true},
	} {
		scenario(t, fmt.Sprint(c), func(r *rig) {
			r.pair(30, 0, throwAfterOutput, "RIN MQINPUT QNAME(F.REPLY) DOMAIN(XMLNSC) TRANMODE("+c.input+")",
				"AGG AGGREPLY AGGRNAME(T) TRANMODE("+c.aggregate+")")
			warning := "node AGG: TRANMODE(" + c.aggregate + ") differs from TRANMODE(" + c.input + ") of input node RIN"
			r.equal("warning", strings.Contains(r.log.String(), warning), c.input != c.aggregate)
			r.equal("WARN", strings.Contains(r.mqsc("DISPLAY FLSTATUS(FI)"), "WARN(TRANMODE)"), c.input != c.aggregate)
			r.start()
			r.reply("A", nonpersistent)
			r.reply(c.replies[1:], func(md *mqi.MD) {
				if !c.persistent {
					nonpersistent(md)
				}
			})
			if c.replies == "AB" {
				r.pass(32)
			}
			r.equal("output undone", r.depth("O.*") == 0, c.backedOut)
			r.equal("state kept", r.depth(stateQueues) > 0, c.backedOut)
			r.equal("retried", r.node("FI", "BOOM", "MSGS") > 1, c.backedOut)
		})
	}
}

func TestAggregatedMessage(t *testing.T) {
	describe := func(r *rig, expression string) string {
		r.module("COMPUTE", "M", "DECLARE b REFERENCE TO InputRoot.ComIbmAggregateReplyBody; SET OutputRoot.Properties = InputProperties;"+
			"SET OutputRoot.BLOB.BLOB = CAST("+strings.ReplaceAll(expression, ", ", " || ' ' || ")+" AS BLOB CCSID 1208);")
		return "MAP COMPUTE MODULE(M)"
	}
	scenario(t, "structure", func(r *rig) {
		r.pair(0, 0, describe(r, "CAST(CARDINALITY(InputRoot.*[]) AS CHAR), FIELDNAME(InputRoot.*[1]), "+
			"FIELDNAME(b.A.*[1]), FIELDNAME(b.A.*[2]), FIELDNAME(b.A.*[3]), CAST(b.A.MQMD.Expiry AS CHAR), CAST(b.C.MQMD.Expiry AS CHAR)"))
		r.start(correlated(mqi.ID{9}))
		r.reply("ABC", func(md *mqi.MD) { md.Expiry = 600 })
		r.equal("CorrelId", r.want("O.OUT", "2 Properties Properties MQMD XMLNSC -1 -1")[0].CorrelID, mqi.ID{9})
	})
	scenario(t, "repeated folder names", func(r *rig) {
		r.flow("F", fanOut(0), fanIn(0), "AR AGGRREQ FOLDER(X); BR AGGRREQ FOLDER(X); CR AGGRREQ FOLDER(Y)",
			describe(r, "b.X[1].XMLNSC.Reply, b.X[2].XMLNSC.Reply, CAST(CARDINALITY(b.X[]) AS CHAR), FIELDNAME(b.*[2])"))
		r.start()
		r.reply("BCA")
		r.want("O.OUT", "b a 2 Y")
	})
	scenario(t, "reply identifier set before the fan-out", func(r *rig) {
		r.module("COMPUTE", "M", "SET OutputRoot = InputRoot; SET OutputRoot.Properties.ReplyIdentifier = InputRoot.MQMD.MsgId;")
		r.flow("F", fanOut(30), fanIn(0), "PRE COMPUTE MODULE(M)")
		first := r.start()
		r.reply("ABC")
		second := r.start()
		r.reply("A")
		r.pass(30)
		r.equal("completed", r.want("O.OUT", "A=a B=b C=c")[0].CorrelID, first.MsgID)
		r.equal("timed out", r.want("O.TMO", "A=a")[0].CorrelID, second.MsgID)
	})
	scenario(t, "cannot be put unmapped", func(r *rig) {
		r.pair(0, 0, "MAP PASSTHRU")
		r.start()
		r.reply("ABC")
		r.logged("no serialisable body")
		r.want("O.OUT")
	})
}

func TestWrongReplies(t *testing.T) {
	scenario(t, "no CorrelId", func(r *rig) {
		r.pair(0, 0)
		m := r.put("F.REPLY", "<Reply/>")
		r.logged(fmt.Sprintf("BIP4435: reply %X from queue F.REPLY", m.MsgID[:]))
		r.want("BO", m.body)
	})
	scenario(t, "an unknown reply is passed on unchanged", func(r *rig) {
		r.pair(0, 0)
		r.pass(3723.45)
		sent := r.stray()
		sent.ReplyToQMgr = "QM1"
		r.equal("message", r.want("O.UNK", sent.body)[0], sent)
		r.logged("unknown reply ABCD00")
	})
	scenario(t, "a second reply is unknown, even in the same unit of work", func(r *rig) {
		r.pair(0, 0, "RIN > AGG")
		r.start()
		r.reply("ABC")
		r.want("O.OUT", "A=a B=b C=c")
		r.want("O.UNK", replyBody("A"), replyBody("B"), replyBody("C"))
		r.finished()
	})
}
