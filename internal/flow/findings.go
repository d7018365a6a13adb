package flow

import (
	"cmp"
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

	unusedReplies = "replies that arrived, but that the flow failed on or dropped"
)

// Findings implements diagnosis.Flows. It names the flows that fail, and the back ends that aggregations wait for: a stopped flow,
// or else the folder.
func (e *Engine) Findings(admin bool, stoppedReaders func() map[string]string) (list []diagnosis.Finding) {
	fanIns, failing := map[string]*fanIn{}, map[*flow]diagnosis.Ref{}
	for _, f := range e.activeFlows() {
		if finding, found := f.failureFinding(admin); found {
			list, failing[f] = append(list, finding), diagnosis.Ref{Kind: finding.Kind, Name: finding.Name, Problem: finding.Problem}
		}
		if blockage := f.blockage(); blockage != "" {
			list = append(list, diagnosis.Finding{Severe: true, Kind: "flow", Name: f.graph.Name, Problem: diagnosis.OutputBlocked,
				Cause: "all results and timeouts wait: " + blockage + "; wire FAILURE of its output node to let the others pass"})
			continue // the replies that it lacks may be on its input queue
		}
		for _, fan := range f.fanIns {
			fanIns[fan.name] = fan
		}
	}
	list = append(list, e.stoppedLegFindings()...)
	stoppedFanIns := sync.OnceValue(e.stoppedFanIns)
	for _, s := range e.stalled() {
		f := diagnosis.Finding{Severe: true, Kind: "aggregation", Name: s.name, Problem: diagnosis.NoFanIn, Cause: s.advice()}
		if flow := stoppedFanIns()[s.name]; flow != "" {
			f.CausedBy = diagnosis.StoppedFlow(flow)
		}
		list = append(list, f)
	}
	return append(list, e.lateFindings(fanIns, failing, stoppedReaders)...)
}

// lateFindings has one finding for each folder that a stopped flow explains, and then those for all folders.
func (e *Engine) lateFindings(fanIns map[string]*fanIn, failing map[*flow]diagnosis.Ref,
	stoppedReaders func() map[string]string) []diagnosis.Finding {
	now, routes := e.qm.Clock().Now(), sync.OnceValue(func() *routes { return e.newRoutes(stoppedReaders()) })
	backlogs := map[*aggr.Store]map[string]*aggr.Backlog{}
	var effects, others []diagnosis.Finding
	for _, name := range slices.Sorted(maps.Keys(fanIns)) {
		fan := fanIns[name]
		store := fan.store
		if backlogs[store] == nil {
			backlogs[store] = store.Backlogs(now.Add(-slowAggregation))
		}
		backlog := cmp.Or(backlogs[store][name], &aggr.Backlog{})
		late := backlog.Late
		counters := store.CountersOf(name)
		timedOut := now.Sub(counters.LastTimeout) < recentTimeout
		if !timedOut {
			counters.Missing = nil
		}
		folders := slices.AppendSeq(slices.Collect(maps.Keys(late)), maps.Keys(counters.Missing))
		slices.Sort(folders)
		stoppedFor := map[string]string{}
		for _, folder := range slices.Compact(folders) {
			if flow, queue, direct := routes().stoppedFlowOf(leg{name, folder}); flow != "" {
				place := either(direct, " from queue ", ", whose requests may be among the messages on queue ") + queue
				effects = append(effects, diagnosis.Finding{Severe: true, Kind: "aggregation", Name: name, Problem: diagnosis.MissingReplies,
					Cause:    fmt.Sprintf("it lacks folder %s%s (%d timed out, %d late)", folder, place, counters.Missing[folder], late[folder]),
					CausedBy: diagnosis.StoppedFlow(flow)})
				stoppedFor[folder] = flow
			}
		}
		if len(late) > 0 {
			f := diagnosis.Finding{Kind: "aggregation", Name: name, Problem: diagnosis.AwaitingReplies, CausedBy: soleCause(late, stoppedFor),
				Cause: fmt.Sprintf("requests without a reply for over %v, by folder: %s", slowAggregation, folderCounts(late))}
			unread, shared := fan.unreadMessages()
			if shared { // the replies may be on a queue whose depth was not counted
				f.Cause = fmt.Sprintf("requests open for over %v, by folder: %s", slowAggregation, folderCounts(late))
			}
			if unread > 0 {
				f.Cause = fmt.Sprintf("flow %s has %d messages to read, which may include the replies; requests open for over %v, by folder: %s",
					fan.flow.graph.Name, unread, slowAggregation, folderCounts(late))
			}
			if unread > 0 || !backlog.LateBeforeDeadline { // it is the fan-in that keeps them open
				f.CausedBy = cmp.Or(f.CausedBy, failing[fan.flow])
			}
			others = append(others, f)
		}
		if _, fails := failing[fan.flow]; fails && backlog.Overdue > 0 {
			cause := fmt.Sprintf("%d past their timeout are still open; correct the flow, or end them with RESOLVE AGGR", backlog.Overdue)
			others = append(others, diagnosis.Finding{Kind: "aggregation", Name: name, Problem: diagnosis.TimedOut, CausedBy: failing[fan.flow],
				Cause: cause + either(timedOut, "; of those that have ended: "+describeTimeouts(counters, now), "")})
		} else if timedOut {
			f := diagnosis.Finding{Kind: "aggregation", Name: name, Problem: diagnosis.TimedOut, Cause: describeTimeouts(counters, now),
				CausedBy: soleCause(counters.Missing, stoppedFor)}
			if len(counters.Missing) == 0 && len(counters.Unused) > 0 {
				f.CausedBy = failing[fan.flow]
			}
			others = append(others, f)
		}
	}
	return append(effects, others...)
}

func describeTimeouts(c aggr.Counters, now time.Time) string {
	text := fmt.Sprintf("count %d, last %v ago", c.Ended[aggr.TimedOut], now.Sub(c.LastTimeout).Truncate(time.Second))
	if len(c.Missing) > 0 {
		text += "; missing replies by folder: " + folderCounts(c.Missing)
	}
	if len(c.Unused) > 0 {
		text += "; " + unusedReplies + ", by folder: " + folderCounts(c.Unused)
	}
	return text
}

// unreadMessages counts the messages on the private input queues of a fan-in, and reports whether it also has a shared one.
func (f *fanIn) unreadMessages() (count int, shared bool) {
	for _, in := range f.backlog.inputs {
		if e := f.flow.engine; e.isShared(in.queue.name) {
			shared = true
		} else {
			count += e.queueDepth(in.queue.name)
		}
	}
	return count, shared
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
