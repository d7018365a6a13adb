package flow_test

import (
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func TestKillAtEverySharedCommit(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const count = 120
	commits := killAtEveryCommit(t, func(r *rig) {
		r.mqsc("ALTER QLOCAL(F.REPLY) BOTHRESH(1); ALTER QLOCAL(F.CTL) BOTHRESH(1)")
		r.pair(0, 0)
		r.flow("BACK", backEnds, "ADDINST(0)")
		r.flow("F", "IN MQINPUT QNAME(F.CTL); OUT MQOUTPUT QNAME(HELD); IN > OUT")
		r.contains(r.deploy("STOP FLOW(FO); STOP FLOW(F)", true), "Deployed") // unlike an operator's stop, this ends with the restart
		r.startMany(count)
		for _, body := range numbered(count) {
			r.send("F.CTL", body)
		}
	}, func(r *rig) {
		r.want("HELD", numbered(count)...)
		r.equal("replies", r.endedOnce(count), 3*count)
		r.finished()
	})
	if commits < 5 || commits > count {
		t.Errorf("%d messages took %d commits", 8*count, commits)
	}
}

// The backlogs are long, so most kills find units of work that wait for their commit.
func TestEachAggregationOfABacklogEndsOnceDespiteKills(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const perKill = 300
	kills, random := testnet.Rounds(t, 3, 100), testnet.Rand(t)
	s := startServer(t)
	s.runExample("booking.mqsc", "suppliers.mqsc")
	for round := range kills {
		s.MQSC("STOP FLOW(FANIN); ALTER FLOW(FANIN) ADDINST(%d); START FLOW(FANIN)", 7*(round%2))
		s.book(1+round*perKill, perKill, oneDay)
		time.Sleep(time.Duration(random.IntN(200_000)) * time.Microsecond)
		s.Kill()
		s.Start()
	}
	s.awaitDepth("BOOKING.DONE", kills*perKill)
	s.awaitEmpty(stateQueues)
	s.Restart() // ends the last unit of work
	checkBookings(t, s, kills*perKill)
}

func TestLostQuorumDuringASharedCommit(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	group := testnet.StartReplicated(t, "QM1")
	s, bodies := server{group.AwaitInSync(), t}, numbered(5000)
	const copyMessage = "SET OutputRoot = InputRoot;"
	s.run(fixtureObjects() + "ALTER QLOCAL(F.IN) BOTHRESH(1)\n" + moduleScript("COMPUTE", "M", "SET Environment.s = SLEEP(4);"+copyMessage) +
		flowScript("F", simple))
	s.withQueue("F.IN", mq.Output, func(_ *mq.Conn, q *mq.Queue) {
		for _, body := range bodies {
			m := mq.NewText(body)
			m.Persistence = mq.Persistent
			s.check(q.Put(t.Context(), m, mq.PutOptions{Syncpoint: true}))
		}
	})
	s.awaitDepth("O.OUT", 20)
	replicas := slices.DeleteFunc(slices.Clone(group.Instances), func(n *testnet.Node) bool { return n == s.Node })
	for _, n := range replicas {
		n.Kill()
	}
	s.WaitLog("the commit of several messages has failed")
	for _, n := range replicas {
		n.Launch()
	}
	group.MQSC("STOP FLOW(F) IGNSTATE(YES)\n%sSTART FLOW(F)", moduleScript("COMPUTE", "M", copyMessage))
	group.WaitFor("DISPLAY QSTATUS(F.IN) CURDEPTH UNCOM", "CURDEPTH(0)", "UNCOM(NO)")
	s.Node = group.Active()
	var got []string
	s.browse("O.OUT", func(m *mq.Message) { got = append(got, string(m.Body)) })
	if !slices.Equal(got, bodies) || s.Depth("BO") != 0 {
		t.Errorf("%d of %d messages have arrived, or they are out of order; BO has %d", len(got), len(bodies), s.Depth("BO"))
	}
}
