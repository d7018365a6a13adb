package pubsub

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/clock"
)

func TestLocalObjectOverridesClusteredByNameOrString(t *testing.T) {
	tree := New(Options{Clock: clock.Real()})
	expect := func(want string) {
		t.Helper()
		if got := tree.Resolve("a/b", DEFPRTY); got != want {
			t.Fatalf("DEFPRTY(%s), want %s", got, want)
		}
	}
	tree.SetClustered([]Topic{{Name: "A", TopicStr: "a", Attrs: Attrs{DEFPRTY: "5"}}})
	for _, local := range []struct{ name, topic, want string }{{"A", "a", "7"}, {"B", "a", "7"}, {"A", "other", "0"}} {
		if err := tree.SetTopic(local.name, local.topic, &Attrs{DEFPRTY: "7"}); err != nil {
			t.Fatal(err)
		}
		expect(local.want)
		tree.DeleteTopic(local.name)
		expect("5")
	}
	tree.SetClustered(nil)
	expect("0")
}

func TestPatternOverlapsBranch(t *testing.T) {
	for text, want := range map[string]bool{
		"TOPIC:a/b": true, "TOPIC:a/b/c": true, "TOPIC:#/x": true, "TOPIC:+/b": true, "CHAR:a*": true, "CHAR:a/b/c?": true,
		"TOPIC:a": false, "TOPIC:a/bc": false, "TOPIC:+": false, "TOPIC:x/#": false, "CHAR:a/bc*": false,
	} {
		var p Pattern
		if err := p.UnmarshalText([]byte(text)); err != nil || p.Overlaps("a/b") != want {
			t.Errorf("%s: want overlap %v (%v)", text, want, err)
		}
	}
}
