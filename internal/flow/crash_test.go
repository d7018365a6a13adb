package flow_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/mq"
)

var suppliers = []string{"FLIGHT", "HOTEL", "CAR", "TAXI"}

// server is a queue manager in its own process.
type server struct {
	*testnet.Node
	t testing.TB
}

func startServer(t testing.TB) server {
	return server{testnet.Start(t, "QM1", testnet.Options{Process: true}), t}
}

func (s server) check(err error) {
	if s.t.Helper(); err != nil {
		s.t.Fatal(err)
	}
}

func (s server) run(script string) {
	text, err := io.ReadAll(withSources(s.t, script))
	s.check(err)
	s.MQSC("%s", text)
}

func (s server) example(name string) string {
	const dir = "../../examples/aggregation/"
	script, err := os.ReadFile(dir + name)
	s.check(err)
	return strings.ReplaceAll(string(script), "SRCFILE('", "SRCFILE('"+dir)
}

func (s server) runExample(names ...string) {
	for _, name := range names {
		s.run(s.example(name))
	}
}

func (s server) withQueue(name string, mode mq.OpenMode, use func(*mq.Conn, *mq.Queue)) {
	conn := s.Connect()
	defer conn.Close()
	q, err := conn.Open(s.t.Context(), name, mode)
	s.check(err)
	use(conn, q)
	s.check(conn.Commit(s.t.Context()))
}

// book commits n bookings. The CorrelId of each is its number.
func (s server) book(first, n int, timeout func() float64) {
	s.withQueue("BOOKING.IN", mq.Output, func(conn *mq.Conn, q *mq.Queue) {
		for i := range n {
			m := mq.NewText(fmt.Sprintf("<Booking><Id>%d</Id><Timeout>%g</Timeout></Booking>", first+i, timeout()))
			binary.BigEndian.PutUint32(m.CorrelID[:], uint32(first+i))
			s.check(q.Put(s.t.Context(), m, mq.PutOptions{Syncpoint: true}))
			if i%1000 == 999 {
				s.check(conn.Commit(s.t.Context()))
			}
		}
	})
}

func (s server) browse(queue string, visit func(*mq.Message)) {
	s.withQueue(queue, mq.BrowseMode, func(_ *mq.Conn, q *mq.Queue) {
		for m, err := range q.Browse(s.t.Context(), mq.GetOptions{}) {
			s.check(err)
			visit(m)
		}
	})
}

// awaitDepth waits for as long as a queue keeps growing towards a depth.
func (s server) awaitDepth(queue string, depth int) {
	for seen := 0; seen < depth; seen = s.Depth(queue) {
		testnet.Eventually(s.t, "more messages on "+queue, func() bool { return s.Depth(queue) > seen })
		time.Sleep(10 * time.Millisecond)
	}
}

func (s server) awaitEmpty(queues string) {
	testnet.Eventually(s.t, queues+" to be empty", func() bool {
		return !regexp.MustCompile(`(CURDEPTH|UNCOM)\([1-9Y]`).MatchString(s.MQSC("DISPLAY QSTATUS(%s) CURDEPTH UNCOM", queues))
	})
}

func TestEachAggregationEndsOnceDespiteKills(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const perKill = 20
	kills, random := testnet.Rounds(t, 10, 500), testnet.Rand(t)
	s := startServer(t)
	s.runExample("booking.mqsc", "suppliers.mqsc")
	s.MQSC("STOP FLOW(FANIN); ALTER FNODE(COLLECT) FLOW(FANIN) UNKTMO(1); START FLOW(FANIN)")
	timeout := func() float64 { return []float64{0.002, 0.02, 0.2, 3600}[random.IntN(4)] }
	for round := range kills {
		s.book(1+round*perKill, perKill, timeout)
		time.Sleep(time.Duration(random.IntN(30_000)) * time.Microsecond)
		s.Kill()
		s.Start()
	}
	s.awaitDepth("BOOKING.DONE", kills*perKill)
	for _, queue := range append(append([]string{"IN"}, suppliers...), "REPLY", "FAILED") {
		s.awaitEmpty("BOOKING." + queue)
	}
	s.awaitEmpty(stateQueues)
	s.Restart() // ends the last unit of work
	checkBookings(t, s, kills*perKill)
}

func checkBookings(t *testing.T, s server, total int) {
	confirmation := regexp.MustCompile(`[A-Z]+-\d+`)
	seen, timedOut := map[string]int{}, 0
	s.browse("BOOKING.LATE", func(m *mq.Message) { seen[string(confirmation.Find(m.Body))]++ })
	late := len(seen)
	s.browse("BOOKING.DONE", func(m *mq.Message) {
		id, body := binary.BigEndian.Uint32(m.CorrelID[:]), string(m.Body)
		seen[fmt.Sprint("RESULT-", id)]++
		replies := confirmation.FindAllString(body, -1)
		for _, reply := range replies {
			seen[reply]++
		}
		if len(replies) < len(suppliers) {
			timedOut++
		}
		if strings.Contains(body, "complete") != (len(replies) == len(suppliers)) || strings.Count(body, fmt.Sprint("-", id, "<")) != len(replies) {
			t.Errorf("booking %d has the itinerary %s", id, body)
		}
	})
	for id := 1; id <= total; id++ {
		for _, kind := range append(suppliers, "RESULT") {
			if key := fmt.Sprint(kind, "-", id); seen[key] != 1 {
				t.Fatalf("%s arrived %d times", key, seen[key])
			}
		}
	}
	t.Logf("%d aggregations: %d completed, %d timed out, %d late replies", total, total-timedOut, timedOut, late)
}

func TestKillInsideAUnitOfWork(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	s := startServer(t)
	s.run(fixtureObjects() + flowScript("BACK", backEnds))
	const timesOut = "CTL AGGRCTL AGGRNAME(T) TIMEOUT(1); AQ MQOUTPUT QNAME(HELD); BR PASSTHRU; CR PASSTHRU; BQ PASSTHRU; CQ PASSTHRU;"
	for point, c := range map[string]struct{ wiring, queue string }{
		"after a request":           {"AQ > G", "O.OUT"},
		"before the fan-out commit": {"IN > G", "O.OUT"},
		"before a reply is stored":  {"RIN > G", "O.OUT"},
		"after the result is put":   {"OUTQ > G", "O.OUT"},
		"during a timeout":          {timesOut + "TMOQ > G", "O.TMO"},
		"between backout and catch": {timesOut + throwAfterOutput + "; AGG.CATCH > G;" + catchAggregate, "O.CATCH.AGG"},
	} {
		t.Log("kill", point)
		s.Drain("GATE")
		s.run(flowScript("F", fanOut(0)+";"+fanIn(0)+"; G "+gate+";"+c.wiring))
		booking := mq.NewText(replyBody("x"))
		booking.Persistence = mq.Persistent
		s.PutMessage("F.IN", booking)
		s.WaitFor("DISPLAY FLSTATUS(F) TYPE(NODE) WHERE(FNODE EQ G)", "MSGS(1)")
		s.Kill()
		s.Start()
		s.Put("GATE", "1", "2", "3")
		if result := string(s.Get(c.queue).Body); c.queue == "O.OUT" && strings.Count(result, "=x") != 3 {
			t.Errorf("the result is %q", result)
		}
		for _, queues := range []string{"R.*", "F.*", stateQueues, "O.*", "BO"} {
			s.awaitEmpty(queues)
		}
	}
}
