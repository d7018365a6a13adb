package flow

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
)

const (
	slowAggregation = 5 * time.Second
	recentTimeout   = 10 * time.Minute
)

// Findings implements diagnosis.Source. It names the back ends that aggregations wait for, by their folders.
func (e *Engine) Findings(bool) (list []diagnosis.Finding) {
	now, fanIns := e.qm.Clock().Now(), map[string]*aggr.Store{}
	for _, f := range e.activeFlows() {
		if blockage := f.blockage(); blockage != "" {
			list = append(list, diagnosis.Finding{Severe: true, Kind: "flow", Name: f.graph.Name, Problem: "Output blocked",
				Cause: "all results and timeouts wait: " + blockage + "; wire FAILURE of its output node to let the others pass"})
			continue // the replies that it lacks may be on its input queue
		}
		for _, fan := range f.fanIns {
			fanIns[fan.name] = fan.store
		}
	}
	for _, s := range e.stalled() {
		list = append(list, diagnosis.Finding{Severe: true, Kind: "aggregation", Name: s.name, Problem: "No fan-in", Cause: s.advice()})
	}
	for _, name := range slices.Sorted(maps.Keys(fanIns)) {
		store := fanIns[name]
		if awaited := store.Awaited(name, now.Add(-slowAggregation)); len(awaited) > 0 {
			list = append(list, diagnosis.Finding{Kind: "aggregation", Name: name, Problem: "Awaiting replies",
				Cause: fmt.Sprintf("requests without a reply for over %v, by folder: %s", slowAggregation, folderCounts(awaited))})
		}
		counters := store.Counters()
		i := slices.IndexFunc(counters, func(c aggr.Counters) bool { return c.Name == name })
		if i >= 0 && now.Sub(counters[i].LastTimeout) < recentTimeout {
			list = append(list, diagnosis.Finding{Kind: "aggregation", Name: name, Problem: "Timed out",
				Cause: fmt.Sprintf("count %d, last %v ago; missing replies by folder: %s", counters[i].Ended[aggr.TimedOut],
					now.Sub(counters[i].LastTimeout).Truncate(time.Second), folderCounts(counters[i].Missing))})
		}
	}
	return list
}
