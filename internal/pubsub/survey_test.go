package pubsub

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
)

// pauses calls a function whenever a descent has released the lock.
type pauses struct {
	context.Context
	during func()
}

func (p pauses) Err() error {
	p.during()
	return p.Context.Err()
}

var topLevel = SurveyQuery{BranchID: BranchID{Root: true}, Measure: BySize, Limit: 20}

func TestSurveyCountsLastingTopicsOnceWhileOthersChange(t *testing.T) {
	tr, clk := newTree(t, time.Minute)
	const lasting = 3000
	for i := range lasting {
		_, _, err := tr.SetRetained(fmt.Sprint("a/", i%2, "/", i), Retention{Ref: 2, Size: i})
		must(t, err)
	}
	paused := 0
	replaceUnused := func() {
		paused++
		for level := range 4 {
			tr.Reap(clk.Now().Add(time.Duration(4*paused+level)*time.Hour), 1e6)
		}
		for i := range 1500 {
			touch(t, tr, fmt.Sprint("a/", i%2, "/new", paused, "/", i))
		}
	}
	replaceUnused()
	s := tr.Survey(pauses{t.Context(), replaceUnused}, topLevel)
	if s.Exact || s.Total.Retained != lasting || s.Total.Bytes != lasting*(lasting-1)/2 || paused < lasting/pageVisits {
		t.Errorf("%d pauses: %+v", paused, s)
	}
	if s := tr.Survey(t.Context(), topLevel); !s.Exact || int(s.Total.Topics) != tr.Count() {
		t.Errorf("at rest: %+v", s)
	}
	ctx, cancel := context.WithCancel(t.Context())
	if tr.Survey(pauses{ctx, cancel}, topLevel) != nil {
		t.Error("a cancelled survey has a result")
	}
}

func TestApplicationsBeyondTheLimitShareOneName(t *testing.T) {
	tr, _ := newTree(t, time.Minute)
	for i := range maxAdders + 50 {
		_, err := tr.OpenBriefly(fmt.Sprint(i), fmt.Sprint("app", i))
		must(t, err)
	}
	s := tr.Survey(t.Context(), topLevel)
	if first := s.Total.AddedBy[0]; first.Application != otherAdders || first.Topics != 50 || s.Total.Applications != maxAdders+1 {
		t.Errorf("%+v", s.Total)
	}
}

func TestOverviewOfALargeTreeIsReusedBriefly(t *testing.T) {
	tr, clk := newTree(t, time.Minute)
	for i := range 3 {
		touch(t, tr, fmt.Sprint(i, strings.Repeat("/", freshOverview/3)))
		if int(tr.Overview().Total.Topics) != tr.Count() {
			t.Error("the overview of a small tree is old")
		}
	}
	touch(t, tr, "new")
	reused := len(tr.Overview().Rows)
	clk.Advance(time.Second)
	if later := len(tr.Overview().Rows); reused != 3 || later != 4 {
		t.Errorf("%d rows, then %d", reused, later)
	}
}

// BenchmarkSurveyMillion also reports the longest time for which a publisher could have waited for the lock.
func BenchmarkSurveyMillion(b *testing.B) {
	for shape, format := range map[string]string{"top": "%d", "flat": "a/%d", "nested": "a/%032x/status", "deep": "%d" + strings.Repeat("/x", 4999)} {
		b.Run(shape, func(b *testing.B) {
			tr, _ := newTree(b, time.Minute)
			for i := 0; tr.Count() < 1e6; i++ {
				touch(b, tr, fmt.Sprintf(format, i))
			}
			var longest time.Duration
			for b.Loop() {
				last := time.Now()
				tr.Survey(pauses{b.Context(), func() { longest, last = max(longest, time.Since(last)), time.Now() }}, topLevel)
			}
			b.ReportMetric(longest.Seconds()*1000, "max-hold-ms")
		})
	}
}

// One retained publication at another level makes the survey count its row's selection in a second descent.
func BenchmarkSurveyMillionWithAnOddTopic(b *testing.B) {
	for shape, format := range map[string]string{"flat": "a/%d", "nested": "a/%032x/status"} {
		tr, _ := newTree(b, time.Minute)
		retain := func(topic string) {
			touch(b, tr, topic)
			_, _, err := tr.SetRetained(topic, Retention{Ref: 2, Size: 10})
			must(b, err)
		}
		retain("a/odd/one/out")
		for i := 0; tr.Count() < 1e6; i++ {
			retain(fmt.Sprintf(format, i))
		}
		for _, selects := range []bool{false, true} {
			b.Run(fmt.Sprint(shape, "/select=", selects), func(b *testing.B) {
				query := topLevel
				query.Select = selects
				for b.Loop() {
					tr.Survey(b.Context(), query)
				}
			})
		}
	}
}
