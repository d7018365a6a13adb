package soak

import (
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/tests/testnet"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/qsgtest"
	"github.com/qmgrd/qmgrd/mq"
)

const (
	minRounds = 4 // one sample for each quarter
	// patience is how long a booking may take while all queue managers run.
	patience = 3 * time.Minute
)

func TestMain(m *testing.M) {
	qsgtest.Enable()
	testnet.Main(m)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type soak struct {
	*testing.T
	ledger
	nodes  []*testnet.Node
	random *rand.Rand
}

func TestNothingIsLostDoubledOrLeakedUnderKills(t *testing.T) {
	length := soakTime(t)
	hub, victims := startNetwork(t)
	s := &soak{T: t, ledger: ledger{outstanding: map[uint32]bool{}}, nodes: append(slices.Clone(victims), hub), random: testnet.Rand(t)}
	stopConsumer := startClient(t, hub, "RESULTS", mq.InputShared, s.consume)
	stopProducer := startClient(t, hub, "BOOKINGS", mq.Output, s.produce)
	watched := resources()
	for round, began := 0, time.Now(); round < minRounds || time.Since(began) < length; round++ {
		if round%len(victims) == 0 {
			s.random.Shuffle(len(victims), func(i, j int) { victims[i], victims[j] = victims[j], victims[i] })
		}
		victim := victims[round%len(victims)]
		s.killAndRecover(victim)
		t.Logf("%v: kill %d (%s), %d bookings%s", time.Since(began).Round(time.Second), round+1, victim.Name, s.booked(), sample(t, hub, watched))
	}
	stopProducer()
	s.awaitBookings()
	stopConsumer()
	s.awaitEmptyQueues()
	t.Logf("each of %d bookings arrived once", s.booked())
	for _, r := range watched {
		report := t.Logf
		if r.growth() > r.allowance {
			report = t.Errorf
		}
		report("%s of HUB changed by %+.1f; the limit is %+.0f", r.name, r.growth(), r.allowance)
	}
}

func soakTime(t *testing.T) time.Duration {
	setting := os.Getenv("QMGRD_SOAK_TIME")
	if setting == "" {
		t.Skip("run make soak")
	}
	length, err := time.ParseDuration(setting)
	if err != nil || length <= 0 {
		t.Fatalf("SOAK_TIME=%s: use a duration such as 30m", setting)
	}
	return length
}

func (s *soak) pause(limit time.Duration) { time.Sleep(time.Duration(s.random.Int64N(int64(limit)))) }

func (s *soak) killAndRecover(victim *testnet.Node) {
	// The network is idle between bookings, so the kill closely follows one.
	for before := s.booked(); s.booked() == before && len(s.missing(before)) < maxOutstanding && !s.Failed(); {
		time.Sleep(time.Millisecond)
	}
	s.pause(30 * time.Millisecond)
	victim.Kill()
	s.pause(4 * time.Second)
	if s.random.IntN(10) == 0 {
		time.Sleep(12 * time.Second) // longer than a group member's lease
	}
	victim.Start()
	time.Sleep(5 * time.Second)
	s.awaitBookings()
}

// await polls until done, and reports false if its patience or a client has failed.
func (s *soak) await(done func() bool) bool {
	for deadline := time.Now().Add(patience); !s.Failed() && time.Now().Before(deadline); time.Sleep(bookingInterval) {
		if done() {
			return true
		}
	}
	return false
}

// awaitBookings waits for the itineraries of all bookings made so far.
func (s *soak) awaitBookings() {
	last := s.booked()
	if !s.await(func() bool { return len(s.missing(last)) == 0 }) {
		s.Fatalf("bookings %v did not arrive; queues with messages: %v", s.missing(last), s.leftovers())
	}
}

// awaitEmptyQueues finds duplicates that are still on their way, dead letters and leftover aggregation state.
func (s *soak) awaitEmptyQueues() {
	clean := 0 // checks in a row, because a moving message can evade one
	if !s.await(func() bool {
		if clean++; len(s.leftovers()) > 0 {
			clean = 0
		}
		return clean == 3
	}) {
		s.Fatalf("messages are left on %v", s.leftovers())
	}
}

func (s *soak) leftovers() (all []string) {
	for _, n := range s.nodes {
		for _, queue := range leftovers(n) {
			all = append(all, n.Name+" "+queue)
		}
	}
	return all
}
