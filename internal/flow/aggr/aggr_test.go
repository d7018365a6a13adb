package aggr

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/base/clock/clocktest"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

type stored struct {
	kind Kind
	md   mqi.MD
	body []byte
}

// memory is a set of storage queues with one unit of work.
type memory struct{ committed, puts, gets []*stored }

func (m *memory) Put(queue string, md *mqi.MD, body []byte) error {
	m.puts = append(m.puts, &stored{Kind(strings.TrimPrefix(queue, QueuePrefix)), *md, body})
	return nil
}

func (m *memory) Take(queue string, msgID, correlID mqi.ID) (*mqi.MD, []byte, error) {
	for _, s := range m.committed {
		if (msgID.IsZero() || msgID == s.md.MsgID) && (correlID.IsZero() || correlID == s.md.CorrelID) &&
			QueueName("", s.kind) == queue && !slices.Contains(m.gets, s) {
			m.gets = append(m.gets, s)
			return &s.md, s.body, nil
		}
	}
	return nil, nil, nil
}

func index(t testing.TB, s *Store, records []*stored) *Store {
	for _, r := range records {
		if err := s.Added(r.kind, &r.md, r.body); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// run applies events in one unit of work.
func (m *memory) run(t testing.TB, s *Store, commit bool, events func(Aggregator)) {
	tx := Begin(t.Context(), m)
	events(tx.Aggregator(s, "T"))
	if err := tx.Flush(); err != nil {
		t.Fatal(err)
	}
	if commit {
		index(t, s, m.puts)
		for _, r := range m.gets {
			s.Removed(r.kind, &r.md)
		}
		m.committed = append(slices.DeleteFunc(m.committed, func(r *stored) bool { return slices.Contains(m.gets, r) }), m.puts...)
	}
	m.puts, m.gets = nil, nil
	tx.End(commit)
}

func legID(aggregation, leg int) (id mqi.ID) {
	binary.BigEndian.PutUint64(id[:], uint64(1+3*aggregation+leg))
	return id
}

func threeLegs(number int, deadline time.Time) *Control {
	return &Control{ID: NewID(), Created: 1, Deadline: deadline.UnixMilli(),
		Requests: []Request{{legID(number, 0), "A"}, {legID(number, 1), "B"}, {legID(number, 2), "C"}}}
}

func (c *Control) open(a Aggregator) {
	a.Request(c)
	a.Control(c)
}

// Replies, duplicates, control messages, timers and backouts come in any order. Each reply must come out once.
func TestRandomHistories(t *testing.T) {
	const aggregations, copies = 5, 2
	for seed := range uint64(100) {
		random, clk, queues := rand.New(rand.NewPCG(seed, 0)), clock.NewFake(time.Unix(1e9, 0)), &memory{}
		s, delivered := NewStore("", clk), 0
		apply := func(event func(Aggregator) *Outcome) {
			var o *Outcome
			for commit := false; !commit; {
				commit = random.IntN(3) > 0
				queues.run(t, s, commit, func(a Aggregator) { o = event(a) })
			}
			if o != nil && o.Result > Held {
				delivered += len(o.Replies)
			}
			if rebuilt := index(t, NewStore("", clk), queues.committed); !slices.Equal(rebuilt.List("T"), s.List("T")) {
				t.Fatalf("seed %d: the index differs from a rebuild", seed)
			}
		}
		pass := func(d time.Duration) {
			clk.Advance(d)
			for timer, _, _ := s.popDue("T"); timer != nil; timer, _, _ = s.popDue("T") {
				apply(func(a Aggregator) *Outcome { return a.Fire(timer) })
			}
		}
		var events []func(Aggregator) *Outcome
		for i := range aggregations {
			c := threeLegs(i, clk.Now().Add(30*time.Second))
			apply(func(a Aggregator) *Outcome { a.Request(c); return nil })
			events = append(events, func(a Aggregator) *Outcome { a.Control(c); return nil })
			for _, request := range c.Requests {
				reply, hold := Reply{MD: mqi.DefaultMD()}, time.Duration(random.IntN(3))*10*time.Second
				reply.MD.CorrelID = request.ReplyID
				events = append(events, func(a Aggregator) *Outcome { return a.Reply(reply, hold) })
			}
		}
		for _, i := range random.Perm(copies * len(events)) {
			apply(events[i/copies])
			pass(time.Second)
		}
		pass(time.Hour)
		ended, left := s.Counters()[0].Ended, len(queues.committed)+len(s.requests)+len(s.timers)+len(s.locks)
		if ended[Completed]+ended[TimedOut] != aggregations || delivered != 3*copies*aggregations || left != 0 {
			t.Fatalf("seed %d: ended %v, %d replies delivered, %d entries left", seed, ended, delivered, left)
		}
	}
}

func TestClockStepMovesDeadlinesButNotRetries(t *testing.T) {
	clocktest.BothWays(t, func(t *testing.T, clk *clocktest.Stepped, step time.Duration) {
		s := NewStore("", clk)
		expect := func(after time.Duration) *Timer {
			t.Helper()
			clk.Advance(after - time.Second)
			if timer, wait, _ := s.popDue("T"); timer != nil || wait > time.Second {
				t.Fatalf("a second early: timer %v, wait %v", timer, wait)
			}
			clk.Advance(time.Second)
			timer, wait, _ := s.popDue("T")
			if timer == nil {
				t.Fatalf("not due for another %v", wait)
			}
			return timer
		}
		new(memory).run(t, s, true, threeLegs(0, clk.Now().Add(90*time.Minute)).open)
		if _, wait, _ := s.popDue("T"); wait > time.Minute {
			t.Errorf("the next look at the clock is in %v", wait)
		}
		clk.Set(step)
		s.ReleaseTimer(expect(90*time.Minute-step), 10*time.Second)
		clk.Set(step)
		expect(10 * time.Second)
	})
}

func TestWaitForASecondLockTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewStore("", clock.Real())
		Begin(context.Background(), &memory{}).Aggregator(s, "T").Expire(mqi.ID{1})
		tx := Begin(context.Background(), &memory{})
		tx.Aggregator(s, "T").Expire(mqi.ID{2})
		tx.Aggregator(s, "T").Expire(mqi.ID{1})
		if !errors.Is(tx.Flush(), ErrDeadlock) {
			t.Errorf("got %v", tx.Err())
		}
	})
}

func FuzzRecord(f *testing.F) {
	f.Add((&record{created: 1, deadline: 2, expect: 3, name: "T", folder: "A", domain: "JSON", payload: []byte("x")}).encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		if r, err := decodeRecord(data); err == nil {
			if again, err := decodeRecord(r.encode()); err != nil || !reflect.DeepEqual(r, again) {
				t.Fatalf("%+v came back as %+v, %v", r, again, err)
			}
		}
	})
}

// BenchmarkMatch finds and locks the aggregation of a random reply.
func BenchmarkMatch(b *testing.B) {
	for _, n := range []int{1000, 1_000_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			s, size := filledStore(b, n)
			tx := Begin(b.Context(), nil)
			for b.Loop() {
				if tx.Aggregator(s, "T").lockRequester(legID(rand.IntN(n), 1)) == nil {
					b.Fatal("no match")
				}
				tx.End(false)
			}
			b.ReportMetric(float64(size>>20), "index-MiB")
		})
	}
}

// filledStore returns an index of n open aggregations, and the bytes of heap that it takes.
func filledStore(t testing.TB, n int) (*Store, uint64) {
	liveHeap := func() uint64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return stats.HeapAlloc
	}
	before, s := liveHeap(), NewStore("", clock.Real())
	for i := range n {
		new(memory).run(t, s, true, threeLegs(i, time.Now().Add(time.Hour)).open)
	}
	return s, liveHeap() - before
}

func TestIndexSize(t *testing.T) {
	const share = 64 // of a million aggregations in 600 MiB; a power of two leaves the maps equally full
	s, size := filledStore(t, 1_000_000/share)
	if open := s.Counters()[0].Open; open != 1_000_000/share || size > 600<<20/share {
		t.Errorf("%d open aggregations take %d bytes", open, size)
	}
}
