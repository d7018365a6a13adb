package load

import (
	"context"
	"errors"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func smallPlan(count int64) Plan {
	return Plan{Pace: Pace{Producers: 1, Batch: 1, Duration: time.Hour, Count: count}, Size: 100, Wait: 30 * time.Second,
		Window: Window{Backlog: 10, Spare: 10}}
}

// through runs a plan whose route is a function of the number and the body of each message.
func through(t *testing.T, plan Plan, route func(n int, body []byte, c *Consumer) error) (result Result, err error) {
	synctest.Test(t, func(t *testing.T) {
		r := New(plan)
		c, n := r.Consumer(), 0
		err = r.Send(t.Context(), t.Context(), []Sender{func(_ context.Context, bodies [][]byte) (err error) {
			for _, body := range bodies {
				n++
				err = errors.Join(err, route(n, slices.Clone(body), c))
			}
			return err
		}})
		result = r.Result()
	})
	return result, err
}

func deliver(c *Consumer, body []byte) { c.Got(body, time.Now(), false) }

func TestEachFaultIsCountedOnce(t *testing.T) {
	var held []byte
	for name, tc := range map[string]struct {
		fifth func(body []byte, c *Consumer) error
		want  Counts
	}{
		"loss": {func([]byte, *Consumer) error { return nil }, Counts{Sent: 20, Received: 19, Lost: 1}},
		"duplicate": {func(b []byte, c *Consumer) error { deliver(c, b); deliver(c, b); return nil },
			Counts{Sent: 20, Received: 20, Doubled: 1}},
		"reordering": {func(b []byte, _ *Consumer) error { held = b; return nil }, Counts{Sent: 20, Received: 20, Reordered: 1}},
		"truncation": {func(b []byte, c *Consumer) error { deliver(c, b[:50]); return nil }, Counts{Sent: 20, Received: 20, Altered: 1}},
		"replacement": {func(_ []byte, c *Consumer) error { deliver(c, newTemplate(100)); return nil },
			Counts{Sent: 20, Received: 19, Lost: 1, Unrecognized: 1}},
		"put in doubt": {func([]byte, *Consumer) error { return ErrInDoubt }, Counts{Sent: 19, Received: 19, PutsInDoubt: 1}},
		"put in doubt that arrives late": {func(b []byte, _ *Consumer) error { held = b; return ErrInDoubt },
			Counts{Sent: 19, Received: 20, PutsInDoubt: 1}},
		"get in doubt": {func(_ []byte, c *Consumer) error { c.GetInDoubt(); return nil }, Counts{Sent: 20, Received: 19, GetsInDoubt: 1}},
		"commit in doubt, and a duplicate": {func(b []byte, c *Consumer) error {
			deliver(c, b)
			c.CommitInDoubt(1)
			deliver(c, b)
			deliver(c, b)
			return nil
		}, Counts{Sent: 20, Received: 20, Redelivered: 1, Doubled: 1}},
	} {
		got, err := through(t, smallPlan(20), func(n int, body []byte, c *Consumer) error {
			if n == 5 {
				return tc.fifth(body, c)
			}
			deliver(c, body)
			if n == 8 && held != nil {
				deliver(c, held)
				held = nil
			}
			return nil
		})
		if err != nil || got.Counts != tc.want {
			t.Errorf("%s: got %+v and %v, want %+v", name, got.Counts, err, tc.want)
		}
	}
}

func TestAnyChangedByteIsAnAlteration(t *testing.T) {
	got, err := through(t, smallPlan(100), func(n int, body []byte, c *Consumer) error {
		body[n-1] ^= 1
		deliver(c, body)
		return nil
	})
	if want := (Counts{Sent: 100, Received: 100, Altered: 100}); err != nil || got.Counts != want {
		t.Errorf("got %+v and %v", got.Counts, err)
	}
}

func TestLatencyCountsFromWhenAPutWasDue(t *testing.T) {
	plan := smallPlan(1000)
	plan.Rate = 100
	got, err := through(t, plan, func(n int, body []byte, c *Consumer) error {
		if n == 100 {
			time.Sleep(2 * time.Second)
		}
		deliver(c, body)
		return nil
	})
	// The stall delays 200 messages, of which the tenth longest waits for 1.9 seconds.
	if l := got.Latency; err != nil || l.Highest != 2 || l.P99 < 1.87 || l.P99 > 1.93 || l.Median > 0.001 || got.LongestPause != 2 {
		t.Errorf("got %+v and %v", got, err)
	}
	var total int64
	for _, b := range got.Latency.Histogram {
		total += b.Messages
	}
	if total != 1000 {
		t.Errorf("the histogram has %d messages: %v", total, got.Latency.Histogram)
	}
}

func TestBacklogIsBoundedOnAStoppedRoute(t *testing.T) {
	got, err := through(t, smallPlan(1000), func(int, []byte, *Consumer) error { return nil })
	if err == nil || !strings.Contains(err.Error(), "no message arrived for 30s") || got.Sent > 10+10 || got.Lost != got.Sent {
		t.Errorf("got %+v and %v", got.Counts, err)
	}
}

func TestWindowHoldsThroughALongOutage(t *testing.T) {
	for _, wait := range []time.Duration{2 * time.Minute, time.Hour} {
		for _, batch := range []int{1, 7, 500} {
			plan := smallPlan(0)
			plan.Batch, plan.Wait, plan.Window = batch, wait, Window{Backlog: 1000, Spare: 10}
			got, _ := through(t, plan, func(int, []byte, *Consumer) error { return nil })
			if got.Sent < 1000 || got.Sent > 1010 {
				t.Errorf("batches of %d for %v: %d messages are on their way", batch, wait, got.Sent)
			}
		}
	}
}

func TestRunGoesOnAfterAnOutageThatLosesEverything(t *testing.T) {
	plan := smallPlan(5000)
	plan.Batch, plan.Wait, plan.Window = 500, time.Hour, Window{Backlog: 1000, Spare: 100}
	var start time.Time
	var lost int64
	got, err := through(t, plan, func(n int, body []byte, c *Consumer) error {
		if n == 1 {
			start = time.Now()
		}
		if time.Since(start) < 10*time.Minute {
			lost++
		} else {
			deliver(c, body)
		}
		return nil
	})
	if want := (Counts{Sent: 5000, Received: 5000 - lost, Lost: lost}); err != nil || got.Counts != want || got.LongestPause > 661 {
		t.Errorf("got %+v and %v, want %+v", got, err, want)
	}
}

func TestProbesStayWithinTheBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := 0
		err := New(smallPlan(1)).Probe(t.Context(), func(context.Context, [][]byte) error { sent++; return nil }, time.Second)
		if err == nil || sent != 10 {
			t.Errorf("sent %d probes: %v", sent, err)
		}
	})
}

func TestOnlyMessagesOnNoQueueOfTheRouteAreLost(t *testing.T) {
	for _, tc := range []struct {
		before   Counts
		found    int64
		sawRoute bool
		want     Counts
	}{
		{Counts{Lost: 5}, 0, true, Counts{Lost: 5}},
		{Counts{Lost: 5}, 3, true, Counts{Lost: 2, Outstanding: 3, Pending: 3}},
		{Counts{Lost: 5}, 3, false, Counts{Outstanding: 5, Pending: 3, NotArrived: 2}},
		{Counts{Lost: 5}, 6, true, Counts{Outstanding: 5, Pending: 5}}, // a probe, or a put in doubt, waits too
		{Counts{Outstanding: 5, NotArrived: 5}, 3, true, Counts{Outstanding: 5, Pending: 3, NotArrived: 2}},
	} {
		got := tc.before
		got.Locate(tc.found, tc.sawRoute)
		if got != tc.want || !got.Faulty() {
			t.Errorf("%+v: got %+v", tc, got)
		}
	}
}

func TestPercentilesUseTheNearestRank(t *testing.T) {
	for count, want := range map[int64][2]float64{1: {1, 1}, 2: {1, 2}, 3: {2, 3}, 10: {5, 10}} {
		got, _ := through(t, smallPlan(count), func(n int, body []byte, c *Consumer) error {
			time.Sleep(time.Duration(n) * time.Second)
			deliver(c, body)
			return nil
		})
		if l := got.Latency; math.Abs(l.Median/want[0]-1) > 0.011 || math.Abs(l.P99/want[1]-1) > 0.011 {
			t.Errorf("%d messages: got %+v, want %v", count, l, want)
		}
		if got.Watched != duplicateWait.Seconds() {
			t.Errorf("it says that it looked for duplicates for %v seconds", got.Watched)
		}
	}
}

func TestRunGoesOnAfterItsWholeBacklogIsLost(t *testing.T) {
	got, err := through(t, smallPlan(100), func(n int, body []byte, c *Consumer) error {
		if n > 10 {
			deliver(c, body)
		}
		return nil
	})
	if want := (Counts{Sent: 100, Received: 90, Lost: 10}); err != nil || got.Counts != want {
		t.Errorf("got %+v and %v", got.Counts, err)
	}
}

func TestMissingMessagesAreBounded(t *testing.T) {
	got, err := through(t, smallPlan(100000), func(n int, body []byte, c *Consumer) error {
		if n%2 == 0 {
			deliver(c, body)
		}
		return nil
	})
	if err == nil || got.Lost != missingBacklogs*10+1 {
		t.Errorf("got %+v and %v", got.Counts, err)
	}
}

func TestPauseIncludesAnOutageThatLosesMessages(t *testing.T) {
	for lastLost, want := range map[int]float64{300: 2, 1000: 30} { // the second lasts until the run gives up
		plan := smallPlan(1000)
		plan.Rate, plan.Backlog = 100, 1000
		got, _ := through(t, plan, func(n int, body []byte, c *Consumer) error {
			if n <= 100 || n > lastLost {
				deliver(c, body)
			}
			return nil
		})
		if got.Lost != int64(lastLost-100) || math.Abs(got.LongestPause-want) > 0.05 {
			t.Errorf("got %+v, want a pause of %v seconds", got, want)
		}
	}
}

func TestBatchesKeepTheRate(t *testing.T) {
	for _, tc := range []struct{ batch, count, seconds, want int }{{1, 50, 60, 50}, {50, 100, 60, 100}, {100, 100, 60, 100}, {100, 0, 5, 50}} {
		plan := smallPlan(int64(tc.count))
		plan.Rate, plan.Backlog, plan.Batch, plan.Duration = 10, 1000, tc.batch, time.Duration(tc.seconds)*time.Second
		got, err := through(t, plan, func(_ int, body []byte, c *Consumer) error { deliver(c, body); return nil })
		if err != nil || got.Received != int64(tc.want) || math.Abs(got.Rate-10) > 0.01 || got.LongestPause > 0 {
			t.Errorf("%+v: got %+v and %v", tc, got, err)
		}
	}
}

func TestAbandonedRunCallsNothingLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, abandon := context.WithCancel(t.Context())
		defer abandon()
		r, n := New(smallPlan(100)), 0
		err := r.Send(ctx, ctx, []Sender{func(ctx context.Context, _ [][]byte) error {
			if n++; n == 5 {
				abandon()
			}
			return ctx.Err()
		}})
		if got, want := r.Result().Counts, (Counts{Sent: 4, Outstanding: 4, NotArrived: 4, PutsInDoubt: 1}); err != nil || got != want {
			t.Errorf("got %+v and %v", got, err)
		}
	})
}

func TestProducersShareTheCount(t *testing.T) {
	var total atomic.Int64
	pace := Pace{Producers: 7, Batch: 50, Duration: time.Hour, Count: 1234}
	err := pace.Drive(t.Context(), func(_ context.Context, _, n int, _ time.Time) error {
		total.Add(int64(n))
		return nil
	})
	if err != nil || total.Load() != 1234 {
		t.Errorf("sent %d: %v", total.Load(), err)
	}
}

func TestMemoryDoesNotGrowWithMessages(t *testing.T) {
	const early, count = 10_000, 300_000
	live := map[int]int64{}
	plan := smallPlan(count)
	plan.Backlog = 1000
	var onTheirWay [500][]byte
	_, err := through(t, plan, func(n int, body []byte, c *Consumer) error {
		slot := &onTheirWay[n%len(onTheirWay)]
		if *slot != nil {
			deliver(c, *slot)
		}
		*slot = body
		if n == early || n == count {
			var stats runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&stats)
			live[n] = int64(stats.HeapAlloc)
		}
		return nil
	})
	if growth := live[count] - live[early]; err != nil || len(live) != 2 || growth > (count-early)/4 {
		t.Errorf("the heap grew by %d bytes: %v", growth, err)
	}
}
