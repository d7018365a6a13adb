package flow

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/mqsc"
)

const (
	slowAggregation = 5 * time.Second
	recentTimeout   = 10 * time.Minute
)

// Findings implements diagnosis.Source. It names the back ends that aggregations wait for: a stopped flow, or else the folder.
func (e *Engine) Findings(bool) (list []diagnosis.Finding) {
	fanIns := map[string]*aggr.Store{}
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
	stoppedFanIns := sync.OnceValue(e.stoppedFanIns)
	for _, s := range e.stalled() {
		cause := s.advice()
		if flow := stoppedFanIns()[s.name]; flow != "" {
			cause = fmt.Sprintf("flow %s is stopped; %s", flow, cause)
		}
		list = append(list, diagnosis.Finding{Severe: true, Kind: "aggregation", Name: s.name, Problem: "No fan-in", Cause: cause})
	}
	return append(list, e.lateFindings(fanIns)...)
}

// lateFindings has one finding for each stopped flow with all its effects, and then those for the folders that no flow explains.
func (e *Engine) lateFindings(fanIns map[string]*aggr.Store) []diagnosis.Finding {
	now, routes := e.qm.Clock().Now(), sync.OnceValue(e.newRoutes)
	backlogs, effects := map[*aggr.Store]map[string]*aggr.Backlog{}, map[string][]string{}
	var causes, others []diagnosis.Finding
	for _, name := range slices.Sorted(maps.Keys(fanIns)) {
		store := fanIns[name]
		if backlogs[store] == nil {
			backlogs[store] = store.Backlogs(now.Add(-slowAggregation))
		}
		var late map[string]int64
		if backlog := backlogs[store][name]; backlog != nil {
			late = backlog.Late
		}
		counters := store.CountersOf(name)
		timedOut := now.Sub(counters.LastTimeout) < recentTimeout
		if !timedOut {
			counters.Missing = nil
		}
		folders := slices.AppendSeq(slices.Collect(maps.Keys(late)), maps.Keys(counters.Missing))
		slices.Sort(folders)
		for _, folder := range slices.Compact(folders) {
			if flow, queue := routes().stoppedFlowOf(leg{name, folder}); flow != "" {
				effects[flow] = append(effects[flow], fmt.Sprintf("aggregation %s lacks folder %s from queue %s (%d timed out, %d late)",
					name, folder, queue, counters.Missing[folder], late[folder]))
				delete(late, folder)
				delete(counters.Missing, folder)
				timedOut = len(counters.Missing) > 0
			}
		}
		if len(late) > 0 {
			others = append(others, diagnosis.Finding{Kind: "aggregation", Name: name, Problem: "Awaiting replies",
				Cause: fmt.Sprintf("requests without a reply for over %v, by folder: %s", slowAggregation, folderCounts(late))})
		}
		if timedOut {
			others = append(others, diagnosis.Finding{Kind: "aggregation", Name: name, Problem: "Timed out",
				Cause: fmt.Sprintf("count %d, last %v ago; missing replies by folder: %s", counters.Ended[aggr.TimedOut],
					now.Sub(counters.LastTimeout).Truncate(time.Second), folderCounts(counters.Missing))})
		}
	}
	for _, flow := range slices.Sorted(maps.Keys(effects)) {
		list := effects[flow]
		if more := len(list) - maxShownFolders; more > 0 {
			list = append(list[:maxShownFolders], fmt.Sprintf("and %d more", more))
		}
		causes = append(causes, diagnosis.Finding{Severe: true, Kind: "flow", Name: flow, Problem: diagnosis.FlowStopped,
			Cause: fmt.Sprintf("%s; use START FLOW(%s)", strings.Join(list, "; "), mqsc.Quote(flow, nil))})
	}
	return append(causes, others...)
}
