package hierarchy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestMove(t *testing.T) {
	const stem = probePrefix + "ME/7/"
	shared := Parent{Ancestors: []string{"ROOT"}}
	for _, r := range []struct {
		why      string
		parents  Parent // what the old and the new one have in common
		arrived  string // the probes, each after the parent that has sent it
		progress Progress
		want     string
	}{
		{"each parent gets a probe", shared, "", Progress{Waited: MaxMove - 1}, "map[NEW:new OLD:old]"},
		{"one direction is not enough", shared, "NEW:old", Progress{}, "map[NEW:new OLD:old]"},
		{"nor is the other", shared, "OLD:new", Progress{}, "map[NEW:new OLD:old]"},
		{"each has returned through the other parent", shared, "NEW:old OLD:new", Progress{OldDown: true}, "confirmed"},
		{"no probe can return", shared, "", Progress{OldDown: true}, "OLD cannot be reached"},
		{"the time is up", shared, "", Progress{Waited: MaxMove}, "the route between them has not answered for 30s"},
		{"a dead new parent would not help", shared, "", Progress{NewDown: true, OldDown: true}, "map[NEW:new OLD:old]"},
		{"there is no route to probe", Parent{}, "", Progress{}, "they are in separate hierarchies"},
		{"across a cluster the new root is asked first", Parent{Clustered: true}, "", Progress{}, "map[NEW:new/ask]"},
		{"then the old one", Parent{Clustered: true}, "NEW:new/answer", Progress{}, "map[NEW:new/ask OLD:old/ask]"},
		{"both have answered", Parent{Clustered: true}, "NEW:new/answer OLD:old/answer", Progress{}, "confirmed"},
	} {
		s := State{Old: r.parents, Parent: r.parents}
		s.Old.Name, s.Parent.Name, s.Parent.Since = "OLD", "NEW", 7
		r.progress.Subscribes = func(parent, topic string) bool {
			return slices.Contains(strings.Fields(r.arrived), parent+":"+strings.TrimPrefix(topic, stem))
		}
		due, probes := Node{Name: "ME"}.Move(s, r.progress)
		got := strings.ReplaceAll(fmt.Sprint(probes), stem, "")
		if due != nil {
			got = cmp.Or(due.Doubt, "confirmed")
		}
		if got != r.want {
			t.Errorf("%s: got %s, want %s", r.why, got, r.want)
		}
	}
}
