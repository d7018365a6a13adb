package flow_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

// Each message takes 20 ms of virtual time, so one thread handles exactly 50 a second.
func TestThreadStarvation(t *testing.T) {
	const slowControl = controlInput + "; CSTEP COMPUTE MODULE(Slow)"
	const serialControl = slowControl + "; CIN MQINPUT QNAME(F.CTL) DOMAIN(XMLNSC) ORDMODE(QORDER) LOGORDER(YES)"
	backlog := testnet.Rounds(t, 100, 5000)
	for name, c := range map[string]struct {
		control, fanIn               string
		replyThreads, controlThreads int
	}{
		"two inputs starve the replies":    {controlToQueue, fanIn(0) + ";" + slowControl, 1, 5},
		"queue order frees the pool":       {controlToQueue, fanIn(0) + ";" + serialControl, 5, 1},
		"one input with a filter":          {controlWithReply, filteredFanIn(), 5, 0},
		"no control messages, no conflict": {"", fanIn(0), 5, 0},
	} {
		scenario(t, name, func(r *rig) {
			r.compat(true)
			r.flow("FO", fanOut(0), c.control)
			r.startMany(backlog)
			r.reply("A")
			r.flow("FI", c.fanIn, "ADDINST(4); STEP COMPUTE MODULE(Slow)")
			r.pass(0.19)
			r.equal("reply threads", r.node("FI", "RIN", "THREADS"), c.replyThreads)
			r.equal("replies", r.node("FI", "RIN", "MSGS"), 10*c.replyThreads)
			if c.controlThreads > 0 {
				r.equal("control messages in flight", r.node("FI", "CIN", "INFLIGHT"), c.controlThreads)
				r.equal("control messages", r.node("FI", "CIN", "MSGS"), 10*c.controlThreads)
			}
			r.equal("warning", strings.Contains(r.mqsc("DISPLAY FLSTATUS(FI)"), "WARN(STARVE)"), c.replyThreads == 1)
			r.pass(110)
			r.equal("threads when idle", r.node("FI", "RIN", "THREADS"), 1)
			r.equal("messages left", r.depth("F.*")+r.depth("BO"), 0)
		})
	}
}

func TestThreadPool(t *testing.T) {
	const slow = "ADDINST(4); S COMPUTE MODULE(Slow); OUT MQOUTPUT QNAME(O.OUT); IN > S > OUT; IN MQINPUT QNAME(F.IN) "
	scenario(t, "a blocked thread does not hold up a later message", func(r *rig) {
		r.flow("F", slow, "S "+gate)
		for range 2 {
			r.start()
			r.pass(5)
		}
		r.equal("in flight", r.node("F", "IN", "INFLIGHT"), 2)
		r.mqsc("STOP FLOW(F) MODE(FORCE)")
		r.equal("backout count after a forced stop", r.want("F.IN", "<Go/>", "<Go/>")[0].BackoutCount, 0)
	})
	scenario(t, "an exclusive queue has one thread", func(r *rig) {
		r.mqsc("ALTER QLOCAL(F.IN) NOSHARE")
		r.flow("F", slow)
		r.startMany(20)
		r.pass(0.1)
		r.mqsc("DISPLAY FLSTATUS(F)", "WARN(NOSHARE)", "THREADS(1)")
		r.pass(5)
		r.endedOnce(20)
		r.equal("reports", strings.Count(r.log.String(), "2042"), 1)
	})
	for mode, done := range map[string]int{"QORDER": 5, "USERID": 10} {
		scenario(t, mode+" keeps order", func(r *rig) {
			for i := range 20 {
				r.send("F.IN", fmt.Sprint(100+i), func(md *mqi.MD) { md.UserIdentifier = fmt.Sprint("user", i%2) })
			}
			r.flow("F", slow+"ORDMODE("+mode+")")
			r.pass(0.11)
			r.equal("done", r.depth("O.OUT"), done)
			r.pass(5)
			results := r.drain("O.OUT")
			if mode == "USERID" {
				results = slices.DeleteFunc(results, func(m msg) bool { return m.UserIdentifier == "user0" })
			}
			r.equal("in order", slices.IsSortedFunc(results, func(a, b msg) int { return strings.Compare(a.body, b.body) }), true)
			r.mqsc("DISPLAY FLSTATUS(F)", "THREADS(1)", "MSGSOUT(20)")
		})
	}
}

func TestTimeoutThreads(t *testing.T) {
	for threads, n := range map[int]int{1: 20, 8: testnet.Rounds(t, 100, 20_000)} {
		scenario(t, fmt.Sprint(threads), func(r *rig) {
			r.mqsc(fmt.Sprintf("DEFINE AGGRPOL(T) TMOTHRDS(%d)", threads))
			r.pair(30, 0, "S COMPUTE MODULE(Slow); TMOQ > S")
			r.startMany(n)
			r.pass(30.21)
			r.equal("timed out in ten steps", r.sum("DISPLAY AGGRSTATUS(T)", "TIMEDOUT"), 10*threads)
			r.want("O.UNK", r.stray().body) // replies do not wait for the burst
			r.pass(300)
			r.endedOnce(n)
			r.equal("microseconds without waiting", []int{r.node("FI", "AGG", "AVGUSEC"), r.node("FI", "S", "AVGUSEC")}, "[0 20000]")
		})
	}
}

func TestRaces(t *testing.T) {
	t.Parallel()
	for name, fails := range map[string]string{"commits": "FALSE", "backs out": "InputRoot.MQMD.BackoutCount = 0 AND InputBody.Reply = 'b'"} {
		scenario(t, "two last replies, the first "+name, func(r *rig) {
			r.module("COMPUTE", "M", "IF "+fails+" THEN THROW USER EXCEPTION; END IF;")
			r.pair(0, 0, "ADDINST(2); G "+gate+"; M COMPUTE MODULE(M); RIN > G > M")
			r.start()
			r.put("GATE", "")
			r.reply("ABC")
			r.pass(0.1)
			r.equal("in flight", r.node("FI", "RIN", "INFLIGHT"), 2)
			r.equal("completed while the first is uncommitted", r.node("FI", "MAP", "MSGS"), 0)
			for range 3 {
				r.put("GATE", "")
			}
			r.equal("replies", r.endedOnce(1), 3)
			r.finished()
		})
	}
	n := testnet.Rounds(t, 200, 10_000)
	for _, name := range []string{"timeout", "RESOLVE"} {
		scenario(t, "last reply against "+name, func(r *rig) {
			r.mqsc("DEFINE AGGRPOL(T) TMOTHRDS(4)")
			r.pair(30, 0, "ADDINST(4)")
			r.startMany(n)
			r.reply("AB")
			r.mqsc("STOP FLOW(FI)")
			r.reply("C")
			if name == "timeout" {
				r.pass(30)
				r.mqsc("START FLOW(FI)")
			} else {
				r.equal("forced", r.sum("START FLOW(FI); RESOLVE AGGR(*) AGGRNAME(T) ACTION(TIMEOUT)", "FORCED"), r.depth("O.TMO"))
			}
			r.equal("replies", r.endedOnce(n)+len(r.drain("O.UNK")), 3*n)
			r.finished()
		})
	}
	scenario(t, "shuffled replies and restarts", func(r *rig) {
		r.pair(0, 0, "ADDINST(8)")
		r.startMany(n)
		requests := slices.Concat(r.drain("R.A"), r.drain("R.B"), r.drain("R.C"))
		for i, pick := range rand.New(rand.NewPCG(1, 2)).Perm(len(requests)) {
			r.send("F.REPLY", replyBody("x"), correlated(requests[pick].MsgID))
			if i%(n/2) == n/4 {
				r.mqsc("STOP FLOW(FI); ALTER FLOW(FI) AUTOSTART(NO)")
				index := r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN)")
				r.restart()
				r.equal("the rebuilt index is the same", r.mqsc("DISPLAY AGGRSTATUS(T) TYPE(OPEN)") == index, true)
				r.mqsc("START FLOW(FI)")
			}
		}
		r.pass(0)
		r.equal("replies", r.endedOnce(n), 3*n)
		r.finished()
	})
}

func TestResolveAccountsForEveryAggregation(t *testing.T) {
	n := testnet.Rounds(t, 100, 1000)
	scenario(t, "while half of them complete", func(r *rig) {
		// The delays let RESOLVE list all aggregations before the first completes, and then race with the replies.
		r.pair(0, 0, "STEP COMPUTE MODULE(Slow); S COMPUTE MODULE(Slow); TMOQ > S")
		r.startMany(n)
		r.reply("AB")
		r.pass(60)
		for _, request := range r.drain("R.C")[:n/2] {
			r.send("F.REPLY", replyBody("C"), correlated(request.MsgID))
		}
		answer := r.mqsc("RESOLVE AGGR(*) AGGRNAME(T) ACTION(TIMEOUT)")
		r.pass(60)
		completed := r.depth("O.OUT")
		r.equal("some completed", completed > 0, true)
		r.contains(answer, fmt.Sprintf("FORCED(%d) SKIPPED(%d)", n-completed, completed))
		r.equal("replies", r.endedOnce(n)+len(r.drain("O.UNK")), 2*n+n/2)
		r.finished()
	})
}
