package flow_test

import (
	"fmt"
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

const (
	lastResort = "SYSTEM.DEAD.LETTER.QUEUE"
	noDeadq    = "ALTER QMGR DEADQ(' '); ALTER QLOCAL(F.REPLY) BOTHRESH(0) BOQNAME(' '); ALTER QLOCAL(F.IN) BOQNAME(' ')"
)

func priority(p int32) func(*mqi.MD) { return func(md *mqi.MD) { md.Priority = p } }

// slowPair has a fan-in that needs a second for each reply.
func (r *rig) slowPair(timeout int, extra ...string) {
	r.module("COMPUTE", "SLOW", "DECLARE b BOOLEAN SLEEP(1000); SET OutputRoot = InputRoot;")
	r.pair(timeout, 0, append(extra, "STEP COMPUTE MODULE(SLOW)")...)
}

func (r *rig) strays(n int, p int32) {
	for range n {
		r.put("F.REPLY", replyBody("x"), correlated(mqi.ID{0xAB}), priority(p))
	}
}

// holdFirst gets a message under syncpoint on a connection of its own.
func (r *rig) holdFirst(queue string) *qmgr.Conn {
	conn, err := r.qm.Connect(r.Context(), r.user, qmgr.ConnectOptions{})
	r.check(err)
	od, md, gmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultGMO()
	od.ObjectName, gmo.Options = queue, mqi.MQGMO_SYNCPOINT
	h, err := conn.Open(r.Context(), &od, mqi.MQOO_INPUT_SHARED)
	r.check(err)
	_, _, err = conn.Get(r.Context(), h, &md, &gmo, 1000)
	r.check(err)
	return conn
}

func TestTimeoutWaitsForRepliesThatCameInTime(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"YES", "NO"} {
		for _, threads := range []int{1, 4} {
			scenario(t, fmt.Sprintf("later replies overtake them, TRANMODE(%s), %d threads", mode, threads), func(r *rig) {
				r.slowPair(2, fmt.Sprintf("ADDINST(%d)", threads-1), "RIN MQINPUT QNAME(F.REPLY) DOMAIN(XMLNSC) TRANMODE("+mode+")")
				r.strays(5*threads, 0)
				r.start()
				r.reply("ABC", priority(0))
				r.pass(2.5)
				r.strays(20*threads, 5)
				r.pass(40)
				r.equal("completed and timed out", []int{r.depth("O.OUT"), r.depth("O.TMO")}, "[1 0]")
			})
		}
	}
	scenario(t, "a get holds one at the deadline, and is backed out", func(r *rig) {
		r.pair(5, 0)
		r.start()
		r.mqsc("STOP FLOW(FI)")
		r.reply("ABC")
		holder := r.holdFirst("F.REPLY")
		defer holder.Break()
		r.mqsc("START FLOW(FI)")
		r.pass(6)
		r.check(holder.Backout(r.Context()))
		r.pass(5)
		r.want("O.OUT", "B=b C=c A=a")
		r.finished()
	})
	scenario(t, "a backlog of several minutes follows a message that the node cannot get", func(r *rig) {
		r.slowPair(2)
		r.mqsc("STOP FLOW(FI)")
		r.strays(200, 0)
		holder := r.holdFirst("F.REPLY")
		defer holder.Break()
		r.mqsc("START FLOW(FI)")
		r.start()
		r.reply("ABC", priority(0))
		r.pass(210)
		r.equal("completed and timed out", []int{r.depth("O.OUT"), r.depth("O.TMO")}, "[1 0]")
	})
}

func TestTimeoutDoesNotWaitForOtherMessages(t *testing.T) {
	t.Parallel()
	scenario(t, "later ones", func(r *rig) {
		r.slowPair(2)
		r.strays(4, 0)
		r.start()
		r.pass(2.5)
		r.strays(30, 0)
		r.pass(3)
		r.want("O.TMO", "")
	})
	scenario(t, "an uncommitted put", func(r *rig) {
		r.pair(2, 0)
		r.start()
		od, md, pmo := mqi.DefaultOD(), mqi.DefaultMD(), mqi.DefaultPMO()
		od.ObjectName, pmo.Options = "F.REPLY", mqi.MQPMO_SYNCPOINT
		r.check(r.conn.Put1(r.Context(), &od, &md, &pmo, nil))
		r.pass(2)
		r.want("O.TMO", "")
	})
	scenario(t, "one that the node does not match, while some threads are busy", func(r *rig) {
		r.slowPair(2, "ADDINST(3); RIN MQINPUT QNAME(F.REPLY) DOMAIN(XMLNSC) MATCHCID('AB')")
		r.put("F.REPLY", "for another application", correlated(mqi.ID{1}))
		r.start()
		for range 10 {
			r.strays(1, 0)
			r.pass(0.6)
		}
		r.want("O.TMO", "")
	})
	scenario(t, "one that later ones overtake for a minute", func(r *rig) {
		r.slowPair(2)
		r.strays(4, 0)
		r.start()
		r.pass(2.5)
		r.strays(100, 5)
		r.pass(55)
		r.want("O.TMO")
		r.pass(10)
		r.want("O.TMO", "")
	})
}

func TestPoisonReplyCausesNoTimeout(t *testing.T) {
	t.Parallel()
	begin := func(r *rig) {
		r.pair(3, 0)
		r.put("F.REPLY", "<NoCorrelId/>")
		r.start()
		r.reply("ABC")
		r.pass(300)
	}
	scenario(t, "it goes to the last resort", func(r *rig) {
		r.mqsc(noDeadq)
		begin(r)
		r.want("O.OUT", "A=a B=b C=c")
		r.wantDead(lastResort, "F.REPLY", "<NoCorrelId/>")
		r.finished()
	})
	scenario(t, "timeouts wait while that fails", func(r *rig) {
		r.mqsc(noDeadq + "; ALTER QLOCAL(" + lastResort + ") PUT(DISABLED)")
		begin(r)
		r.equal("results", r.depth("O.*"), 0)
		r.mqsc("ALTER QLOCAL(" + lastResort + ") PUT(ENABLED)")
		r.pass(61)
		r.want("O.OUT", "A=a B=b C=c")
		r.finished()
	})
	scenario(t, "the poison message of another flow still waits", func(r *rig) {
		r.mqsc(noDeadq)
		r.flow("F", "IN MQINPUT QNAME(F.IN); BOOM THROW; IN > BOOM")
		r.start()
		r.pass(10)
		r.equal("queued and dead", []int{r.depth("F.IN"), r.depth(lastResort)}, "[1 0]")
	})
}
