package flow

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
)

const (
	slowAggregation = 5 * time.Second
	recentTimeout   = 10 * time.Minute
)

// Findings implements diagnosis.Flows. It names the back ends that aggregations wait for: a stopped flow, or else the folder.
func (e *Engine) Findings(stoppedReaders func() map[string]string) (list []diagnosis.Finding) {
	fanIns := map[string]*aggr.Store{}
	for _, f := range e.activeFlows() {
		if blockage := f.blockage(); blockage != "" {
			list = append(list, diagnosis.Finding{Severe: true, Kind: "flow", Name: f.graph.Name, Problem: diagnosis.OutputBlocked,
				Cause: "all results and timeouts wait: " + blockage + "; wire FAILURE of its output node to let the others pass"})
			continue // the replies that it lacks may be on its input queue
		}
		for _, fan := range f.fanIns {
			fanIns[fan.name] = fan.store
		}
	}
	stoppedFanIns := sync.OnceValue(e.stoppedFanIns)
	for _, s := range e.stalled() {
		f := diagnosis.Finding{Severe: true, Kind: "aggregation", Name: s.name, Problem: diagnosis.NoFanIn, Cause: s.advice()}
		if flow := stoppedFanIns()[s.name]; flow != "" {
			f.CausedBy = diagnosis.StoppedFlow(flow)
		}
		list = append(list, f)
	}
	return append(list, e.lateFindings(fanIns, stoppedReaders)...)
}

// lateFindings has one finding for each folder that a stopped flow explains, and then those for all folders.
func (e *Engine) lateFindings(fanIns map[string]*aggr.Store, stoppedReaders func() map[string]string) []diagnosis.Finding {
	now, routes := e.qm.Clock().Now(), sync.OnceValue(func() *routes { return e.newRoutes(stoppedReaders()) })
	backlogs := map[*aggr.Store]map[string]*aggr.Backlog{}
	var effects, others []diagnosis.Finding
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
		stoppedFor := map[string]string{}
		for _, folder := range slices.Compact(folders) {
			if flow, queue := routes().stoppedFlowOf(leg{name, folder}); flow != "" {
				effects = append(effects, diagnosis.Finding{Severe: true, Kind: "aggregation", Name: name, Problem: diagnosis.MissingReplies,
					Cause:    fmt.Sprintf("it lacks folder %s from queue %s (%d timed out, %d late)", folder, queue, counters.Missing[folder], late[folder]),
					CausedBy: diagnosis.StoppedFlow(flow)})
				stoppedFor[folder] = flow
			}
		}
		if len(late) > 0 {
			others = append(others, diagnosis.Finding{Kind: "aggregation", Name: name, Problem: diagnosis.AwaitingReplies,
				CausedBy: soleCause(late, stoppedFor),
				Cause:    fmt.Sprintf("requests without a reply for over %v, by folder: %s", slowAggregation, folderCounts(late))})
		}
		if timedOut {
			others = append(others, diagnosis.Finding{Kind: "aggregation", Name: name, Problem: diagnosis.TimedOut,
				CausedBy: soleCause(counters.Missing, stoppedFor),
				Cause: fmt.Sprintf("count %d, last %v ago; missing replies by folder: %s", counters.Ended[aggr.TimedOut],
					now.Sub(counters.LastTimeout).Truncate(time.Second), folderCounts(counters.Missing))})
		}
	}
	return append(effects, others...)
}

// soleCause returns the stopped flow that explains all the folders, if there is one. stoppedFor has the flows by folder.
func soleCause(folders map[string]int64, stoppedFor map[string]string) (cause diagnosis.Ref) {
	for folder := range folders {
		flow := stoppedFor[folder]
		if flow == "" || cause.Name != "" && cause.Name != flow {
			return diagnosis.Ref{}
		}
		cause = diagnosis.StoppedFlow(flow)
	}
	return cause
}
