package routeview

import (
	"fmt"
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/explain"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
)

func TestOnlyAWhollyKnownRouteIsCalledSafe(t *testing.T) {
	first := route.Hop{QMgr: "A", Queue: "B", Class: "HIGH", Forwarded: true}
	last := route.Hop{QMgr: "B", Queue: "Q", Class: "HIGH", Channel: "A.B"}
	copies := []route.Copy{{Hops: []route.Hop{first, last}}}
	const safe, partly = "every queue on the way keeps", "every queue on the known part of the way keeps"
	for name, c := range map[string]struct {
		question Question
		hops     []route.Hop
		want     []string
	}{
		"high":      {hops: []route.Hop{first, last}, want: []string{"over channel A.B to queue Q on B: NPMCLASS(HIGH)", safe}},
		"no report": {hops: []route.Hop{first}, want: []string{"no report from beyond A", partly}},
		"refused":   {hops: []route.Hop{first, {QMgr: "B", Queue: "Q", Channel: "A.B", Error: "reason 2085"}}, want: []string{"ends on B", partly}},
		"no class":  {hops: []route.Hop{first, {QMgr: "B", Queue: "Q", Channel: "A.B"}}, want: []string{"B does not report", partly}},
		"temporary": {hops: []route.Hop{{QMgr: "A", Queue: "T", Class: "HIGH", Storage: route.Temporary}},
			want: []string{"NPMCLASS(HIGH): temporary queue T on A"}},
		"late report": {hops: []route.Hop{{QMgr: "A", Queue: "B", Class: "NORMAL"}, {QMgr: "B", Queue: "Q", Class: "HIGH"}},
			want: []string{"shared", safe}},
		"selector": {hops: []route.Hop{{QMgr: "A", Topic: "t", Selective: true, Copies: copies}},
			want: []string{"a selector on A", partly}},
		"no selector": {hops: []route.Hop{{QMgr: "A", Topic: "t", Copies: copies}}, want: []string{safe}},
		"parted": {hops: []route.Hop{{QMgr: "A", Queue: "B", Class: "HIGH", Parted: true}},
			want: []string{"not known beyond A", partly}},
		"cluster": {hops: []route.Hop{{QMgr: "A", Queue: "Q", Class: "HIGH", Instances: []string{"A (local)", "C (channel TO.C)"}}},
			want: []string{"on A (local), C (channel TO.C), and", partly}},
	} {
		var result explain.Result
		Add(&result, c.question, route.Trace{Hops: c.hops})
		for _, text := range c.want {
			if got := fmt.Sprint(result.Steps); !strings.Contains(got, text) || result.Route.Complete == strings.Contains(got, partly) {
				t.Errorf("%s lacks %q, or Complete is wrong: %s", name, text, got)
			}
		}
	}
}

func TestFirstStepHasTheResultOfTheWholeRoute(t *testing.T) {
	for failure, want := range map[string]string{
		"":                                       "the put would succeed, and the trace has followed the whole route",
		"reason 2085 (MQRC_UNKNOWN_OBJECT_NAME)": "the put would succeed on A, but the route ends on B: reason 2085 (MQRC_UNKNOWN_OBJECT_NAME)",
		"reason 2035 (MQRC_NOT_AUTHORIZED)":      "the put would succeed on A, but a part of the route is not known",
		"the route has too many branches":        "the put would succeed on A, but a part of the route is not known",
	} {
		result := explain.Result{Steps: []explain.Step{{Stage: "Resolve"}, {Stage: explain.ResultStage, Text: explain.Succeeds}}}
		Add(&result, Question{}, route.Trace{Hops: []route.Hop{{QMgr: "A", Queue: "B", Class: "HIGH", Forwarded: true},
			{QMgr: "B", Queue: "Q", Class: "HIGH", Channel: "A.B", Error: failure}}})
		steps := fmt.Sprint(result.Steps)
		if result.Steps[0].Text != want || strings.Count(steps, "{Result") != 1 ||
			strings.Contains(steps, "{Unknown") != strings.Contains(want, "not known") {
			t.Errorf("%q: %s", failure, steps)
		}
	}
}
