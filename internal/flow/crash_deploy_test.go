package flow_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/flow/deploy"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/internal/tests/testnet"
)

func (s server) tryDeploy(script string) (report deploy.Report, err error) {
	body, err := json.Marshal(requestOf(s.t, script, false))
	if err != nil {
		return report, err
	}
	request, err := http.NewRequest(http.MethodPost, "http://qmgrd"+api.DeployPath, bytes.NewReader(body))
	if err != nil {
		return report, err
	}
	request.Header.Set("ibm-mq-rest-csrf-token", "test")
	response, err := s.HTTP().Do(request)
	if err != nil {
		return report, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return report, api.ReadFailure(response)
	}
	err = json.NewDecoder(response.Body).Decode(&report)
	return report, err
}

func (s server) deploy(script string, faulty bool) deploy.Report {
	report, err := s.tryDeploy(script)
	if err != nil || report.Failed() != faulty {
		s.t.Fatalf("deployment (faulty: %t): %v %v", faulty, report.Lines(), err)
	}
	return report
}

// bookingVersion returns the example without its queues, whose REPLACE would end an outage. Every node has the version as DESCR.
func (s server) bookingVersion(version int) string {
	script := regexp.MustCompile(`DEFINE QLOCAL.*\n`).ReplaceAllString(s.example("booking.mqsc"), "")
	return strings.ReplaceAll(script, "NTYPE(", fmt.Sprintf("DESCR('v%d') NTYPE(", version))
}

// runningVersion checks that both flows run, and are wholly of one of the versions.
func (s server) runningVersion(versions ...int) int {
	nodes, status := s.MQSC("DISPLAY FNODE(*) DESCR"), s.MQSC("DISPLAY FLSTATUS(FAN*) STATUS")
	for _, v := range versions {
		whole := strings.Count(nodes, fmt.Sprintf("DESCR(v%d)", v)) == strings.Count(s.bookingVersion(v), "DEFINE FNODE")
		if whole && strings.Count(status, "STATUS(RUNNING)") == 2 {
			return v
		}
	}
	s.t.Fatalf("none of the versions %v runs:\n%s%s", versions, nodes, status)
	return 0
}

// killDuringDeployment kills the queue manager after a delay, and starts it again.
func (s server) killDuringDeployment(script string, delay time.Duration) {
	var deploying sync.WaitGroup
	deploying.Go(func() { _, _ = s.tryDeploy(script) }) // the caller checks which version runs
	time.Sleep(delay)
	s.Kill()
	deploying.Wait()
	s.Start()
}

// bookUntilOverdue makes bookings whose deadlines pass during an outage. The fan-in is stopped until their replies are queued, so
// that none counts as late, however busy the machine is.
func (s server) bookUntilOverdue(first, overdue int) {
	s.MQSC("STOP FLOW(FANIN)")
	s.book(first, overdue, func() float64 { return 1 })
	for _, queue := range append([]string{"IN"}, suppliers...) {
		s.awaitEmpty("BOOKING." + queue)
	}
	s.MQSC("START FLOW(FANIN)")
	s.WaitFor("DISPLAY FLSTATUS(FANIN)", "WARN(OUTPUT)")
	testnet.Eventually(s.t, "the deadlines", func() bool {
		out, _ := s.TryMQSC("DISPLAY AGGRSTATUS(BOOKING) TYPE(OPEN) WHERE(STATE EQ TIMINGOUT)") // it fails if there is none
		return strings.Count(out, "STATE(TIMINGOUT)") >= overdue
	})
}

// In every five rounds, one deployment is faulty, one is killed, and the result queue is blocked for three.
func TestBookingsSurviveDeployments(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	rounds, perRound, random := 5, 20, testnet.Rand(t)
	if testtier.FullSize() {
		rounds, perRound = 50, 200
	}
	s := startServer(t)
	s.runExample("booking.mqsc", "suppliers.mqsc")
	s.deploy(s.bookingVersion(0), false)
	version, took, survivors := 0, time.Millisecond, 0
	for round := 1; round <= rounds; round++ {
		if round%5 == 2 {
			s.MQSC("ALTER QLOCAL(BOOKING.DONE) %s", []string{"PUT(DISABLED)", "MAXDEPTH(1)"}[round%2])
		}
		if first := 1 + (round-1)*perRound; round%5 == 0 {
			s.bookUntilOverdue(first, perRound)
			s.MQSC("ALTER QLOCAL(BOOKING.DONE) PUT(ENABLED) MAXDEPTH(999999999)")
		} else {
			s.book(first, perRound, oneDay)
		}
		switch script := s.bookingVersion(round); {
		case round%5 == 3:
			s.deploy(strings.Replace(script, "Booking_Itinerary", "Booking_Itinerery", 1), true)
			s.runningVersion(version)
		case round%10 == 4 || round%10 == 6:
			s.killDuringDeployment(script, time.Duration(random.Int64N(int64(took*3/2))))
			version = s.runningVersion(version, round)
			survivors += version / round
		default:
			began := time.Now()
			s.deploy(script, false)
			took = time.Since(began)
			version = s.runningVersion(round)
		}
	}
	s.awaitDepth("BOOKING.DONE", rounds*perRound)
	s.awaitEmpty(stateQueues)
	s.Restart() // ends the last unit of work
	checkBookings(t, s, rounds*perRound)
	if aside := s.Depth("BOOKING.LATE") + s.Depth("BOOKING.FAILED") + s.Depth("DLQ"); aside > 0 {
		t.Errorf("%d replies are not in a result", aside)
	}
	t.Logf("%d of %d killed deployments took effect", survivors, rounds/5)
}

func TestAggregationsOfTheLastReleaseCompleteAfterADeployment(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	s := server{testnet.Start(t, "QM1", testnet.Options{Release: testnet.SixthRelease}), t}
	s.runExample("booking.mqsc", "suppliers.mqsc")
	s.MQSC("STOP FLOW(TAXI); ALTER FLOW(TAXI) AUTOSTART(NO)")
	s.book(1, 20, oneDay)
	s.WaitDepth("SYSTEM.BROKER.AGGR.REPLY", 60)
	s.Kill()
	s.Upgrade()
	s.deploy(s.example("booking.mqsc"), false)
	s.WaitFor("DISPLAY AGGRSTATUS(BOOKING)", "OPEN(20)", "STALLED(0)")
	s.MQSC("START FLOW(TAXI)")
	s.WaitFor("DISPLAY AGGRSTATUS(BOOKING)", "COMPLETED(20)")
	checkBookings(t, s, 20)
}
