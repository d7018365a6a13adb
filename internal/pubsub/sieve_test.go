package pubsub

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
)

func TestCandidatesIncludeEverySelectingSubscription(t *testing.T) {
	tree, _ := newTree(t, 0)
	rng := rand.New(rand.NewPCG(1, 0))
	formats := []string{"n = %d", "n = %d.0 AND m = 1", "n BETWEEN %d AND 20", "%d > n", "n = %d OR m = 0", "NOT n = %d", ""}
	var subs []*Sub
	fewer := 0
	for step := range 3000 / testtier.Stride(3) {
		if growing := step/500%2 == 0; len(subs) == 0 || growing == (rng.IntN(4) > 0) {
			s := &Sub{Name: fmt.Sprint(step), Topic: []string{"a/b", "a/+", "#"}[rng.IntN(3)], Level: uint8(rng.IntN(2))}
			if format := formats[rng.IntN(len(formats))]; format != "" {
				s.Selector, _ = selector.Parse(fmt.Sprintf(format, rng.IntN(30)))
			}
			if err := tree.Subscribe(s); err != nil {
				t.Fatal(err)
			}
			subs = append(subs, s)
		} else {
			i := rng.IntN(len(subs))
			tree.Unsubscribe(subs[i])
			subs = slices.Delete(subs, i, i+1)
		}
		for range 3 { // so that the cache is used
			props := selector.Map{"n": selector.Int(rng.Int64N(30)), "m": selector.Int(rng.Int64N(2))}
			rejects := func(s *Sub) bool { return !s.Selector.Matches(props) }
			got, all := tree.Candidates(nil, "a/b", func() selector.Properties { return props }), tree.Match(nil, "a/b")
			if len(all) != len(subs) {
				t.Fatalf("Match returned %d of %d", len(all), len(subs))
			}
			fewer += len(all) - len(got)
			if got, want := names(slices.DeleteFunc(got, rejects)), names(slices.DeleteFunc(all, rejects)); !slices.Equal(got, want) {
				t.Fatalf("step %d: %v, want %v", step, got, want)
			}
		}
	}
	if fewer == 0 {
		t.Error("no subscription was ever left out")
	}
}

func TestCandidatesFollowTheKey(t *testing.T) {
	for _, format := range []string{"n = %d", "n BETWEEN %d AND %[1]d.5"} {
		tree, _ := newTree(t, 0)
		for i := range 300 {
			sel, _ := selector.Parse(fmt.Sprintf(format, i))
			if err := tree.Subscribe(&Sub{Topic: "a", Selector: sel}); err != nil {
				t.Fatal(err)
			}
		}
		got := tree.Candidates(nil, "a", func() selector.Properties { return selector.Map{"n": selector.Int(7)} })
		if len(got) == 0 || len(got) > 2 { // two hashes may collide
			t.Errorf("%s: %d candidates", format, len(got))
		}
	}
}
