package owed

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/selector"
)

func randomTopic(r *rand.Rand, levels ...string) string {
	parts := make([]string, 1+r.IntN(3))
	for i := range parts {
		parts[i] = levels[r.IntN(len(levels))]
	}
	return strings.Join(parts, "/")
}

func everything(*Predecessor) bool { return true }

// A stored record must match what the topic tree has matched, and a subscription that it covers must need nothing.
func TestRecordMatchesLikeTheTopicTree(t *testing.T) {
	r, to := rand.New(rand.NewPCG(1, 0)), Recipient{Queue: "Q"}
	subscribe := func(tree *pubsub.Tree) *pubsub.Sub {
		s := &pubsub.Sub{Topic: "a/" + randomTopic(r, "a", "b", "", "#", "+")}
		if r.IntN(3) == 0 {
			s = &pubsub.Sub{Topic: "a" + randomTopic(r, "a", "b", "", "*", "?"), Scheme: pubsub.SchemeChar}
		} else if r.IntN(3) == 0 {
			s.Topic = randomTopic(r, "a", "#", "+")
		}
		if err := tree.Subscribe(s); err != nil {
			t.Fatal(err)
		}
		return s
	}
	covered := 0
	for range 2000 {
		tree, unblocked := pubsub.New(pubsub.Options{Clock: clock.Real()}), pubsub.New(pubsub.Options{Clock: clock.Real()})
		var blocks []string
		if r.IntN(2) == 0 {
			blocks = []string{randomTopic(r, "a", "b")}
			tree.ReplaceTopics(nil, []pubsub.Topic{{Name: "T", TopicStr: blocks[0], Attrs: pubsub.Attrs{pubsub.WILDCARD: "BLOCK"}}})
		}
		old, next, written := subscribe(tree), subscribe(unblocked), NewRecord(1, blocks)
		written.AddPredecessor(&Predecessor{To: to, Topic: old.Topic, Scheme: old.Scheme}, old.Filter(), nil)
		written.Describe()
		record, err := decode(written.withHeader())
		if err != nil {
			t.Fatal(err)
		}
		covers := record.covers(to, next)
		if covers {
			covered++
		}
		for range 20 {
			topic := "a" + strings.Repeat("/"+randomTopic(r, "a", "b", ""), r.IntN(2))
			matched := len(tree.Match(nil, topic)) > 0
			if record.AnyMatched(to, topic, everything) != matched || record.AnyMatched(Recipient{Queue: "OTHER"}, topic, everything) {
				t.Fatalf("%q with the blocks %q: the tree says %v of %q", old.Topic, blocks, matched, topic)
			}
			if covers && !matched && next.Filter().Match(topic) {
				t.Fatalf("%q with the blocks %q does not cover %q on %q", old.Topic, blocks, next.Topic, topic)
			}
		}
	}
	if covered == 0 {
		t.Error("nothing was covered")
	}
}

func FuzzDecode(f *testing.F) {
	filter, _ := pubsub.ParseFilter("a/#", pubsub.SchemeTopic) // both are valid
	heavy, _ := selector.Parse("kg > 1")
	r := NewRecord(2, []string{"a/b"})
	r.AddPredecessor(&Predecessor{To: Recipient{Queue: "Q"}, Topic: "a/#", Selector: heavy}, filter, NewRecord(1, nil).newDebt())
	r.newDebt()
	r.Describe()
	f.Add(r.withHeader())
	f.Fuzz(func(t *testing.T, value []byte) {
		_ = loadSent(map[string]sent{}, "0", value) // it must end, and not panic
		first, err := decode(value)
		if err != nil {
			return
		}
		first.Describe()
		second, err := decode(first.withHeader())
		if err != nil {
			t.Fatal(err)
		}
		if second.Describe(); !bytes.Equal(first.encoded, second.withHeader()) {
			t.Errorf("%x becomes %x", first.encoded, second.encoded)
		}
	})
}
