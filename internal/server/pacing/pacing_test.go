package pacing

import (
	"fmt"
	"testing"
	"time"
)

// waitsInVain queues messages on an unknown queue, and counts the waits.
func waitsInVain(r *Rule, messages int) (waits int) {
	for range messages {
		if r.Queued(1) && r.Check(time.Time{}, Counts{}) != NoWait {
			waits++
			r.Waited(time.Time{}, Counts{}, false)
		}
	}
	return waits
}

func TestWaitsInVainBecomeRare(t *testing.T) {
	var r Rule
	if n := waitsInVain(&r, 100_000); n != 0 {
		t.Errorf("%d waits without a taker", n)
	}
	r.Handed(1, true)
	if n := waitsInVain(&r, 100_000); n < 5 || n > 12 {
		t.Errorf("%d waits in vain during 100000 puts", n)
	}
	r.Waited(time.Time{}, Counts{}, true)
	if n := waitsInVain(&r, minRun); n != 1 {
		t.Errorf("%d waits after one that was of use", n)
	}
}

func TestEachMessageWaitsWhileGettersAreNear(t *testing.T) {
	var r Rule
	var c Counts
	r.Handed(1, true)
	for i, step := range []struct {
		put, got uint64
		depth    int
		again    bool
	}{{100, 50, 100, true}, {100, 49, 100, false}, {0, 0, 100, true}, {100, 100, nearDepth + 1, false}, {100, 100, nearDepth, true}} {
		c = Counts{c.Put + step.put, c.Got + step.got, step.depth}
		r.passed, r.run = 0, minRun
		r.Waited(time.Time{}, c, false)
		if again := r.Queued(1) && r.Check(time.Time{}, c) == ForTaker; again != step.again {
			t.Errorf("%d: waits again: %v", i, again)
		}
	}
	r.Waited(time.Time{}, c, true)
	if r.Queued(1) {
		t.Error("the next message waits after a wait that was of use")
	}
}

// consumer is a model. Its rates are multiples of that of a producer whose messages are queued.
type consumer struct {
	beside, alone float64       // while the producer runs, and while it waits
	on, off       time.Duration // it works and sleeps by turns, unless off is 0
	syncpoint     bool          // it cannot be handed a message
}

// simulation runs a producer and a consumer in virtual time.
type simulation struct {
	consumer
	rule   Rule
	budget *Budget       // if it is not nil, the rule gets no counts, as with MQTT
	perPut time.Duration // a third of it for a handoff
	counts Counts
	credit float64 // messages that the consumer can take

	elapsed, paused time.Duration
	handed          int
}

func (s *simulation) now() time.Time { return time.Unix(1000, 0).Add(s.elapsed) }

func (s *simulation) advance(d time.Duration, rate float64) {
	if s.off == 0 || s.elapsed%(s.on+s.off) < s.on {
		s.credit += rate * float64(d) / float64(s.perPut)
	}
	n := min(int(s.credit), s.counts.Depth)
	s.credit = min(s.credit-float64(n), 2)
	s.counts.Got, s.counts.Depth, s.elapsed = s.counts.Got+uint64(n), s.counts.Depth-n, s.elapsed+d
}

func (s *simulation) takerWaits() bool { return s.counts.Depth == 0 && s.credit >= 1 && !s.syncpoint }

func (s *simulation) put() {
	if s.counts.Put++; s.takerWaits() {
		s.rule.Handed(1, s.handed == 0)
		s.handed, s.counts.Got, s.credit = s.handed+1, s.counts.Got+1, s.credit-1
		s.advance(s.perPut/3, s.alone)
		return
	}
	s.counts.Depth++
	if s.advance(s.perPut, s.beside); !s.rule.Queued(1) {
		return
	}
	wait, began := s.rule.Check(s.now(), s.known()), s.elapsed
	if wait == NoWait || s.budget != nil && !s.budget.Allows(s.now()) {
		return
	}
	for s.elapsed-began < MaxWait && (wait == ForBacklog || !s.takerWaits()) {
		s.advance(MaxWait/100, s.alone)
	}
	s.paused += s.elapsed - began
	s.rule.Waited(s.now(), s.known(), wait == ForTaker && s.takerWaits())
	if s.budget != nil {
		s.budget.Spend(s.now().Add(began-s.elapsed), s.now())
	}
}

func (s *simulation) known() Counts {
	if s.budget != nil {
		return Counts{}
	}
	return s.counts
}

func (s *simulation) runFor(d time.Duration) {
	for end := s.elapsed + d; s.elapsed < end; {
		s.put()
	}
}

func late(c consumer, perPut time.Duration) *simulation {
	return &simulation{consumer: c, perPut: perPut, counts: Counts{Put: 140_000, Depth: 140_000}}
}

func TestFastConsumerDrainsItsBacklog(t *testing.T) {
	for name, c := range map[string]consumer{
		"steady":             {beside: 1, alone: 3},
		"behind":             {beside: 0.5, alone: 3},
		"with short stalls":  {beside: 1, alone: 3, on: 200 * time.Millisecond, off: 20 * time.Millisecond},
		"in bursts of a few": {beside: 2, alone: 6, on: 3 * time.Millisecond, off: 3 * time.Millisecond},
	} {
		for _, hadTaker := range []bool{false, true} {
			s := late(c, 18*time.Microsecond)
			if hadTaker {
				s.rule.Handed(1, true)
			}
			if s.runFor(3 * time.Second); s.handed < 100_000 {
				t.Errorf("%s, earlier taker %v: %d messages were handed over, and %d are queued", name, hadTaker, s.handed, s.counts.Depth)
			}
		}
	}
}

// Beside a consumer the producer is slower than it was alone, and the consumer need only beat that rate.
func TestAProducersRateWithoutConsumersDoesNotCount(t *testing.T) {
	s := late(consumer{}, 4*time.Microsecond)
	s.runFor(100 * time.Millisecond)
	s.consumer, s.perPut = consumer{beside: 1, alone: 1.4}, 8*time.Microsecond
	s.runFor(2 * time.Second)
	if gaveUp := !s.rule.backlog.restUntil.IsZero(); gaveUp || s.handed == 0 {
		t.Errorf("%d messages are still queued; an attempt has failed: %v", s.counts.Depth, gaveUp)
	}
}

// The waits are all that a producer loses.
func TestSlowConsumersCostLittle(t *testing.T) {
	const ms = time.Millisecond
	consumers := []consumer{
		{},
		{beside: 0.01, alone: 0.01},
		{beside: 0.3, alone: 0.3},
		{beside: 0.6, alone: 0.6},
		{beside: 0.8, alone: 0.8},
		{beside: 0.5, alone: 0.99},
		{beside: 5, alone: 5, on: ms, off: 9 * ms},
		{beside: 3, alone: 3, on: 10 * ms, off: 30 * ms},
		{beside: 1.2, alone: 1.5, on: 300 * ms, off: 300 * ms},
		{beside: 0.3, alone: 0.3, syncpoint: true},
		{beside: 0.9, alone: 0.9, syncpoint: true},
		{beside: 20, alone: 20, on: ms, off: 39 * ms, syncpoint: true},
	}
	for _, c := range consumers {
		for _, perPut := range []time.Duration{4 * time.Microsecond, 18 * time.Microsecond, 100 * time.Microsecond} {
			t.Run(fmt.Sprint(c, perPut), func(t *testing.T) {
				s := late(c, perPut)
				s.rule.Handed(1, true)
				s.runFor(6 * time.Second)
				limit := s.elapsed * 12 / 100 // a tenth, and the waits for the earlier taker
				if c.alone < 0.25 {
					limit = s.elapsed * 2 / 100
				}
				if s.paused > limit {
					t.Errorf("the producer waited for %v of %v", s.paused, s.elapsed)
				}
			})
		}
	}
}

// A getter under syncpoint gains nothing from an empty queue, so the attempt counts as a failure.
func TestFastGetterUnderSyncpointCostsATenth(t *testing.T) {
	s := late(consumer{beside: 0.3, alone: 2, syncpoint: true}, 15*time.Microsecond)
	for s.rule.backlog.restUntil.IsZero() && s.elapsed < time.Minute {
		s.put()
	}
	if s.runFor(s.rule.backlog.restUntil.Sub(s.now())); s.paused == 0 || s.paused > s.elapsed/10 {
		t.Errorf("the producer waited for %v of %v", s.paused, s.elapsed)
	}
}

func TestIdleProducerDoesNotMakeASlowConsumerLookFast(t *testing.T) {
	s := late(consumer{beside: 0.1, alone: 0.1}, 4*time.Microsecond)
	s.counts = Counts{Put: 1e7, Depth: 1e7}
	for range 100 {
		for range window / 2 {
			s.put()
		}
		s.advance(time.Second, s.alone)
	}
	s.paused = 0
	if s.runFor(time.Second); s.paused > 20*time.Millisecond {
		t.Errorf("the producer waited for %v of a second", s.paused)
	}
}

// A consumer that catches up during each wait would otherwise set the producer's pace.
func TestBudgetLimitsWaitsToAnEighth(t *testing.T) {
	for _, rate := range []float64{0, 0.01, 0.2, 0.5, 0.9, 2} {
		s := &simulation{consumer: consumer{beside: rate / 2, alone: rate}, perPut: 5 * time.Microsecond, budget: &Budget{}, credit: 1}
		if s.runFor(2 * time.Second); s.paused == 0 || s.paused > s.elapsed/8+budgetBurst+MaxWait {
			t.Errorf("beside a consumer with %v of its rate, the producer waited for %v of %v", rate, s.paused, s.elapsed)
		}
	}
}

func TestBudgetSavesNothingWhileIdle(t *testing.T) {
	var b Budget
	now := time.Unix(1000, 0)
	b.Spend(now, now.Add(MaxWait))
	now = now.Add(time.Hour)
	began := now
	for ; b.Allows(now); now = now.Add(MaxWait) {
		b.Spend(now, now.Add(MaxWait))
	}
	if waited := now.Sub(began); waited < budgetBurst || waited > budgetBurst+2*MaxWait {
		t.Errorf("waits for %v in a row", waited)
	}
}
