package history

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

func TestEveryPeriodThatAShareLacksIsAGap(t *testing.T) {
	damages := map[string]func(name string, earlierRuns int64) error{
		"emptied":     func(name string, _ int64) error { return os.Truncate(name, 0) },
		"overwritten": func(name string, _ int64) error { return os.WriteFile(name, bytes.Repeat([]byte("junk"), 100), 0o600) },
		"removed":     func(name string, _ int64) error { return os.Remove(name) },
		"rolled back": os.Truncate,
	}
	for kind := range routine + 1 {
		for how, damage := range damages {
			t.Run(fmt.Sprint(kind, " ", how), func(t *testing.T) {
				scenario(t, func(r *rig) {
					run := func() (during time.Time) {
						time.Sleep(time.Minute)
						r.start(0)
						defer r.stop()
						time.Sleep(100 * time.Millisecond)
						return time.Now().Add(-time.Millisecond)
					}
					run()
					info, err := os.Stat(fileName(r.dir, kind, 1))
					r.check(err)
					lost := run()
					want := func(when string, gaps int) {
						c := r.find(Query{Since: lost, Until: lost}).Coverage
						if len(c.Gaps) != gaps || gaps > 0 && c.Gaps[0].Reason != GapDamaged ||
							strings.Contains(fmt.Sprint(c.Notes), "1970") {
							t.Errorf("%s: %q", when, c.Notes)
						}
					}
					want("intact", 0)
					r.check(damage(fileName(r.dir, kind, 1), info.Size()))
					want("stopped", 1)
					r.start(0)
					want("running", 1)
					r.stop()
					want("stopped again", 1)
				})
			})
		}
	}
}

func TestShortGapsShowTheirLength(t *testing.T) {
	c := Coverage{From: micros(1e6), To: micros(9e6),
		Gaps: []Gap{{From: micros(2.1e6), To: micros(2.4e6)}, {From: micros(3e6), To: micros(3e6)}}}
	c.Describe(time.UTC)
	if !strings.HasPrefix(c.Notes[1], "Gap from 1970-01-01 00:00:02.100 UTC to 1970-01-01 00:00:02.400 UTC:") ||
		!strings.HasPrefix(c.Notes[2], "Gap at 1970-01-01 00:00:03.000 UTC:") {
		t.Errorf("%q", c.Notes)
	}
}

func TestEntriesBeyondTheQuotaAreFoundAndNotClaimedForLonger(t *testing.T) {
	scenario(t, func(r *rig) {
		r.start(4 << 20)
		defer r.stop()
		var quota Quota
		clearQueue := func() {
			quota.Record(r.History, time.Now(), Committed, &Note{Op: Clear, Queue: "Q", Time: time.Now().UnixMicro(),
				Bytes: uint32(PersistentGets), Detail: &Detail{Count: 1}})
		}
		for range quotaEntries {
			clearQueue()
		}
		time.Sleep(time.Second)
		r.record(Put, 1, 1)
		clearQueue()
		a := r.find(Query{MsgIDs: []mqi.ID{id(1)}})
		if len(a.Events) != 2 || !a.Events[1].Probable || !a.Coverage.LossesLimitedUntil.IsZero() {
			t.Errorf("%+v", a)
		}
		for round := 1; round <= 30; round++ {
			r.record(Put, round*10_000, 5000)
			time.Sleep(time.Second)
		}
		c := r.find(Query{}).Coverage
		limited := slices.ContainsFunc(c.Notes, func(note string) bool { return strings.Contains(note, "only 1000 of those an hour") })
		if !c.LossesFrom.Before(c.From) || !c.LossesLimitedUntil.Equal(c.From) || !limited {
			t.Errorf("%+v", c)
		}
	})
}

func TestDeletedQueueKeepsItsDepths(t *testing.T) {
	scenario(t, func(r *rig) {
		r.queues = func(minute int, visit func(Activity)) {
			if minute == 0 {
				visit(Activity{Queue: "Q", Depth: 5})
			}
		}
		r.start(0)
		defer r.stop()
		time.Sleep(sampleInterval + time.Second)
		d, err := r.Depths(r.t.Context(), map[string]bool{"Q": true}, Query{})
		if err != nil || len(d.Points) != 2 || d.Points[0].Depth != 5 || !strings.HasSuffix(d.Summary(time.UTC), noSuchQueue) {
			t.Errorf("%+v, %v", d, err)
		}
	})
}

func TestRemovalEndsAStoryOnlyIfNoOtherEndIsPossible(t *testing.T) {
	put := Note{Op: Put, Queue: "Q", MsgID: id(1), Persistent: true}
	get := Note{Op: Get, Queue: "Q", MsgID: id(1), Persistent: true}
	volatile := Note{Op: Put, Queue: "Q", MsgID: id(1)}
	inTransit := Note{Op: Put, Queue: "Q", MsgID: id(1), Persistent: true, Detail: &Detail{Destination: "FAR"}}
	cleared := func(w Witness) Note { return Note{Op: Clear, Queue: "Q", Bytes: uint32(w), Detail: &Detail{Count: 1}} }
	refused := Note{Op: Discard, Queue: "Q", Persistent: true, Bytes: uint32(AllGets), Detail: &Detail{Count: 1, Reason: "event_message"}}
	var restart Note
	for name, c := range map[string]struct {
		notes []Note
		want  string
	}{
		"persistent":             {[]Note{put, cleared(PersistentGets)}, "ended"},
		"nonpersistent":          {[]Note{volatile, cleared(PersistentGets)}, "not known"},
		"on a chosen queue":      {[]Note{volatile, cleared(AllGets)}, "ended"},
		"shared, or from 0.10.0": {[]Note{put, cleared(NoGets), cleared(AllGets)}, "not known"},
		"after a gap":            {[]Note{put, restart, cleared(AllGets)}, "not known"},
		"before a gap":           {[]Note{put, cleared(AllGets), restart}, "ended"},
		"a repeated MsgId":       {[]Note{put, cleared(AllGets), put, get, cleared(AllGets)}, "not known"},
		"in transit":             {[]Note{inTransit, cleared(AllGets)}, "ended"},
		"perhaps expired":        {[]Note{inTransit, {Op: Expire, Queue: "Q", Hashed: true}, cleared(AllGets)}, "not known"},
		"another was refused":    {[]Note{put, refused}, ""},
	} {
		scenario(t, func(r *rig) {
			r.start(0)
			defer r.stop()
			for _, n := range c.notes {
				time.Sleep(time.Second)
				if n.Time = time.Now().UnixMicro(); n.Op != 0 {
					r.Record(time.Now(), Committed, &n)
					continue
				}
				r.stop()
				r.start(0)
			}
			a, got := r.find(Query{MsgIDs: []mqi.ID{id(1)}}), ""
			if last := a.Events[len(a.Events)-1]; last.Probable && last.Bytes == 0 {
				got = "ended"
			}
			if strings.HasPrefix(a.Coverage.Notes[0], "It is not known whether the message was still on Q at ") {
				got += "not known"
			}
			if got != c.want {
				t.Errorf("%s: got %q, want %q: %+v", name, got, c.want, a)
			}
		})
	}
}

func TestAnswerThatLeavesOutEventsHasTheFirst(t *testing.T) {
	scenario(t, func(r *rig) {
		r.start(0)
		defer r.stop()
		for _, op := range []Op{DeadLetter, Get, Get, Get, Get, Get} {
			time.Sleep(time.Second)
			r.record(op, 1, 1)
		}
		if a := r.find(Query{MsgIDs: []mqi.ID{id(1)}, Limit: 2}); len(a.Events) != 2 || a.First == nil || a.First.Op != "dead-letter" {
			t.Errorf("%+v", a)
		}
	})
}

func TestBurstBetweenTwoSamplesIsKeptByTheMinuteAndByTheHour(t *testing.T) {
	scenario(t, func(r *rig) {
		r.queues = func(minute int, visit func(Activity)) {
			if visit(Activity{Queue: "Q2", Depth: 1, Highest: 9}); minute == 2 {
				visit(Activity{Queue: "Q", Puts: 5000, Gets: 5000, Highest: 5000})
			}
		}
		r.start(0)
		time.Sleep(3*sampleInterval + time.Second)
		r.stop()
		for _, want := range []string{"The highest depth was 5000, in the minute before 2000-01-01 00:02:00 UTC. At 2000-01-01 00:03 UTC it was 0.",
			"It was up to 5000 in the hour before 2000-01-01 00:03:00 UTC."} {
			d, err := r.Reader(r.t.Context()).Depths(r.t.Context(), map[string]bool{"Q": true}, Query{})
			if got := d.Summary(time.UTC); err != nil || !strings.HasSuffix(got, want) {
				t.Errorf("got %q and %v, want %s", got, err, want)
			}
			r.check(os.RemoveAll(fileName(r.dir, minutes, 1)))
		}
	})
}

func TestStopKeepsTheDepthSinceTheLastSample(t *testing.T) {
	scenario(t, func(r *rig) {
		var depth atomic.Uint64
		r.queues = func(_ int, visit func(Activity)) { visit(Activity{Queue: "Q", Depth: depth.Load()}) }
		r.start(0)
		time.Sleep(3 * time.Second)
		depth.Store(500)
		r.End()
		r.stop()
		d, err := r.Reader(r.t.Context()).Depths(r.t.Context(), map[string]bool{"Q": true}, Query{})
		if got := d.Summary(time.UTC); err != nil || !strings.HasSuffix(got, "it was 500.") {
			t.Errorf("got %q and %v", got, err)
		}
	})
}
