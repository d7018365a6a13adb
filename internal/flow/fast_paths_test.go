package flow_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// queueRandomWork leaves a backlog for a stopped flow F, which is a random chain of nodes.
func queueRandomWork(r *rig, random *rand.Rand) {
	items := []string{"N0 MQINPUT QNAME(F.IN) DOMAIN(XMLNSC) TRANMODE(" + pick(random, "YES", "YES", "AUTO") + ")",
		pick(random, "", caught+"; N0.CATCH > C")}
	last := 1 + random.IntN(4)
	for i := 1; i <= last; i++ {
		node := "MQOUTPUT " + pick(random, "QNAME(O.OUT)", "QNAME(O.OUT) PERSIST(NO)", "QNAME(O.TMO)", "QNAME(O.OUT) TRANMODE(NO)")
		if i < last && random.IntN(4) > 0 {
			node = fmt.Sprintf("COMPUTE MODULE(M%d)", i)
			r.module("COMPUTE", fmt.Sprint("M", i), fmt.Sprintf(
				"DECLARE n INTEGER InputRoot.XMLNSC.n; SET OutputRoot = InputRoot; IF MOD(n, %d) = 0 THEN %s END IF;", 2+random.IntN(9),
				pick(random, "THROW USER EXCEPTION;", "RETURN FALSE;", "PROPAGATE DELETE NONE;",
					// Priority 9 marks a message that has returned to F.IN. Without the mark, it would return for ever.
					"IF InputRoot.MQMD.Priority < 9 THEN SET OutputRoot.MQMD.Priority = 7; END IF;",
					"SET OutputRoot.Properties.Persistence = FALSE;", "SET OutputRoot.MQRFH2.usr.n = n;", "SET Environment.s = SLEEP(4);",
					"PROPAGATE TO TERMINAL 'out1' DELETE NONE;", "IF InputRoot.MQMD.Priority < 9 THEN SET OutputRoot.MQMD.Priority = 9; "+
						"PROPAGATE TO TERMINAL 'out2'; RETURN FALSE; END IF;")))
			items = append(items, fmt.Sprintf("A%d MQOUTPUT QNAME(F.IN); N%d.OUT2 > A%[1]d", i, i))
		}
		items = append(items, fmt.Sprintf("N%d %s; N%d > N%[1]d", i, node, i-1))
	}
	r.flow("F", items...)
	r.mqsc("STOP FLOW(F)")
	for i, body := range numbered(40) {
		r.send("F.IN", body, func(md *mqi.MD) {
			md.MsgID, md.Priority = mqi.ID{1, byte(i)}, int32(random.IntN(2))
			md.Persistence = pick[int32](random, mqi.MQPER_PERSISTENT, mqi.MQPER_PERSISTENT, mqi.MQPER_PERSISTENT, mqi.MQPER_NOT_PERSISTENT)
		})
	}
}

// queueRandomReplies leaves a stopped fan-in F with replies in a random order. Some are missing, and some are there twice.
func queueRandomReplies(r *rig, random *rand.Rand) {
	r.flow("F", fanIn(0))
	r.flow("FO", fanOut(0))
	r.mqsc("STOP FLOW(F)")
	r.startMany(12)
	var replies []msg
	for _, leg := range []string{"A", "B", "C"} {
		for i, request := range r.drain("R." + leg) {
			for range pick(random, 0, 1, 1, 1, 1, 1, 1, 2) {
				replies = append(replies, msg{request.MD, replyBody(fmt.Sprint(leg, i))})
			}
		}
	}
	random.Shuffle(len(replies), func(i, j int) { replies[i], replies[j] = replies[j], replies[i] })
	for _, reply := range replies {
		r.send("F.REPLY", reply.body, correlated(reply.MsgID))
	}
}

// outputs describes the messages on all output queues, without the times and the identifiers that the queue manager has generated.
func (r *rig) outputs() string {
	var text strings.Builder
	for _, queue := range []string{"O.OUT", "O.TMO", "O.UNK", "O.CATCH.IN", "BO", "DLQ", "F.IN", "F.REPLY"} {
		for _, m := range r.drain(queue) {
			m.PutDate, m.PutTime = "", ""
			for _, id := range []*mqi.ID{&m.MsgID, &m.CorrelID} {
				if id[0] != 1 {
					*id = mqi.ID{}
				}
			}
			fmt.Fprintf(&text, "%s %q %v\n", queue, m.body, m.MD)
		}
	}
	return text.String()
}

func TestFastPathsDoNotChangeOutputs(t *testing.T) {
	seeds := testnet.Rand(t)
	var syncs [2]int64
	for round := range testnet.Rounds(t, 12, 400) {
		seed, queue := seeds.Uint64(), queueRandomWork
		if round%4 == 3 {
			queue = queueRandomReplies
		}
		var outputs [2]string
		for i, noFastPaths := range []bool{false, true} {
			scenario(t, fmt.Sprint(round, " FastPaths=", !noFastPaths), func(r *rig) {
				r.noFastPaths = noFastPaths
				disk := r.watchStore()
				queue(r, rand.New(rand.NewPCG(seed, 0)))
				r.mqsc("START FLOW(F)")
				r.pass(10)
				r.mqsc("STOP FLOW(F)")
				syncs[i] += disk.syncs.Load()
				outputs[i] = r.outputs()
			})
		}
		if outputs[0] != outputs[1] || outputs[0] == "" {
			t.Fatalf("round %d with fast paths:\n%s\nand without:\n%s", round, outputs[0], outputs[1])
		}
	}
	if syncs[0] >= syncs[1] {
		t.Errorf("there were %d syncs with fast paths and %d without", syncs[0], syncs[1])
	}
}
