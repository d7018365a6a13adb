package pubsub

import (
	"fmt"
	"testing"
	"time"
)

func TestUsagePredictsRemoval(t *testing.T) {
	tr, clk := newTree(t, time.Minute)
	touch(t, tr, "/a")
	subscribe(t, tr, "/b/+")
	_, err := tr.OpenPublisher("/c", "CONN", "app")
	must(t, err)
	page, _ := tr.Level(LevelQuery{Topic: "", Limit: 10})
	c := page.Children
	if len(c) != 3 || !c[0].Unused || c[1].Unused || c[1].Subscriptions[0].Filter != "/b/+" || c[2].Connections[0] != "CONN" {
		t.Fatalf("%+v", page)
	}
	if early, due := tr.Reap(c[0].RemoveAt.Add(-1), 10), tr.Reap(c[0].RemoveAt, 10); early != 0 || due != 1 {
		t.Errorf("%d removed early and %d on time, %v from now", early, due, c[0].RemoveAt.Sub(clk.Now()))
	}
}

func TestLevelListsLastingTopicsOnceWhileOthersGo(t *testing.T) {
	for _, lasting := range []int{100, sortedKids - 100} {
		tr, clk := newTree(t, time.Minute)
		for i := range lasting {
			subscribe(t, tr, fmt.Sprint(i, "kept"))
			touch(t, tr, fmt.Sprint(i, "unused"))
		}
		seen := map[string]int{}
		for q, more := (LevelQuery{Root: true, Limit: 31}), true; more; more = q.From != "" {
			page, _ := tr.Level(q)
			for _, u := range page.Children {
				seen[u.Topic]++
			}
			q.From = page.Next
			tr.Reap(clk.Now().Add(time.Hour), 90)
		}
		for i := range lasting {
			if n := seen[fmt.Sprint(i, "kept")]; n != 1 {
				t.Fatalf("topic %d of %d was listed %d times", i, lasting, n)
			}
		}
	}
}

func TestBranchesAreCountedWholeOrMarked(t *testing.T) {
	tr, _ := newTree(t, time.Minute)
	for i := range maxCounted {
		touch(t, tr, fmt.Sprint("a/big/", i%10, "/", i))
	}
	touch(t, tr, "a/small/x/y")
	page, _ := tr.Level(LevelQuery{Topic: "a", Limit: 10})
	tr.CountBranches(&page, false)
	page.Explain(time.Time{})
	got := fmt.Sprint(page.Self.KeptBy, page.Children[0].KeptBy, page.Children[1].KeptBy)
	if got != "[at least 50014 topics below] [at least 50010 topics below] [2 topics below]" {
		t.Error(got)
	}
}
