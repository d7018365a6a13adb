package flow_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

func (s server) putPersistent(queue, body string, count int) {
	for range count {
		m := mq.NewText(body)
		m.Persistence = mq.Persistent
		s.PutMessage(queue, m)
	}
}

// allowLarge defines the fixture for messages of any size, without retries.
func (s server) allowLarge() {
	s.run(fixtureObjects())
	s.MQSC("ALTER QMGR MAXMSGL(104857600); ALTER CHANNEL(%s) CHLTYPE(SVRCONN) MAXMSGL(104857600)", testnet.ClientChannel)
	for _, queue := range []string{"F.IN", "O.OUT", "BO"} {
		s.MQSC("ALTER QLOCAL(%s) MAXMSGL(104857600) BOTHRESH(1)", queue)
	}
}

func TestMessageHasATimeLimit(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	s.run(fixtureObjects() + moduleScript("COMPUTE", "M", `DECLARE CONTINUE HANDLER FOR SQLSTATE LIKE '%' BEGIN END;
		DECLARE s CHAR SPACE(1000000); LOOP SET s = UPPER('a' || s); END LOOP;`) + flowScript("F", simple+"; MAXTIME(1); N.FAILURE > OUT"))
	s.Put("F.IN", "<a/>")
	s.WaitFor("DISPLAY FLSTATUS(F)", "node N: M:3:", "longer than MAXTIME(1)", "MSGSOUT(1)")
}

func TestOpenAggregationsSurviveAnUpgrade(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	s := server{testnet.Start(t, "QM1", testnet.Options{Process: true, Release: testnet.SecondRelease}), t}
	s.runExample("booking.mqsc", "suppliers.mqsc")
	s.MQSC("STOP FLOW(TAXI)")
	s.book(1, 20, oneDay)
	s.awaitDepth("SYSTEM.BROKER.AGGR.REPLY", 60)
	s.Kill()
	s.Upgrade()
	s.book(21, 5, oneDay)
	s.awaitDepth("BOOKING.DONE", 25)
	s.awaitEmpty(stateQueues)
	s.WaitFor("DISPLAY FLOW(FANIN) ALL", "MAXTIME(300)")
	checkBookings(t, s, 25)
}
