package flow

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/flow/aggr"
	"github.com/qmgrd/qmgrd/internal/flowdef/graph"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
)

const maxOpenRows = 1000

func (e *Engine) displayAggregations(r *executor.Request) *attr.Reply {
	c := r.Command()
	lease := e.newLease(r.Context(), "DISPLAY AGGRSTATUS")
	defer lease.release()
	stores, err := lease.acquireAll()
	if err != nil {
		return rejectf("%v", err)
	}
	var rows []row
	for _, store := range stores {
		backlogs := sync.OnceValue(func() map[string]*aggr.Backlog { return store.Backlogs(e.lateBefore(c)) })
		for _, counters := range store.Counters() {
			switch {
			case !objdef.Generic(c.Name, counters.Name):
			case command.ParamOf(c, "TYPE") == "OPEN":
				rows = appendOpenRows(rows, c.Where, store, counters.Name)
			case counters.Open == 0:
				rows = append(rows, e.aggregateRow(store, counters, nil))
			default:
				rows = append(rows, e.aggregateRow(store, counters, backlogs()[counters.Name]))
			}
		}
	}
	reply := show(c, rows[:min(len(rows), maxOpenRows)], "TYPE", "FLOW", "OPEN", "AGGRID", "STATE", "EXPECT", "RECVD", "AWAITED", "DEADLINE")
	if len(rows) > maxOpenRows {
		note := fmt.Sprintf("only the first %d aggregations are shown; use WHERE to see others", maxOpenRows)
		reply.Msgs = append(reply.Msgs, attr.Message{ID: findingMessages[graph.Info], Inserts: []string{note}})
	}
	return reply
}

// lateBefore is zero unless the command needs LATEFOLDER, which takes a pass over all requests.
func (e *Engine) lateBefore(c *attr.Command) time.Time {
	if asked := command.Select(c, nil, nil); !asked.All && !asked.Asked["LATEFOLDER"] {
		return time.Time{}
	}
	return e.qm.Clock().Now().Add(-slowAggregation)
}

func (e *Engine) aggregateRow(store *aggr.Store, c aggr.Counters, backlog *aggr.Backlog) row {
	now := e.qm.Clock().Now().UnixMilli()
	if backlog == nil {
		backlog = &aggr.Backlog{Oldest: now}
	}
	stalled := backlog.Stalled
	flow := "NONE"
	if fan := e.fanInOf(c.Name); fan != nil && fan.store == store {
		flow = fan.flow.graph.Name
	} else {
		stalled = c.Open
	}
	return row{
		"AGGRNAME": c.Name, "TYPE": "SUMMARY", "FLOW": flow, "QPREFIX": store.Prefix(), "OPEN": itoa(c.Open),
		"COMPLETED": itoa(c.Ended[aggr.Completed]), "TIMEDOUT": itoa(c.Ended[aggr.TimedOut]), "UNKSTORED": itoa(c.UnknownStored),
		"UNKPROP": itoa(c.Ended[aggr.Unknown]), "POISON": itoa(c.Ended[aggr.Poisoned]), "STALLED": itoa(stalled),
		"OLDEST": itoa((now - backlog.Oldest) / 1000), "TMOQDEPTH": itoa(c.Timers), "TMOFOLDER": folderCounts(c.Missing),
		"PENDING": itoa(backlog.Pending), "LATEFOLDER": folderCounts(backlog.Late),
	}
}

// appendOpenRows stops at one row more than is shown. It filters first, so that WHERE can reach every aggregation.
func appendOpenRows(rows []row, filter *attr.Filter, store *aggr.Store, name string) []row {
	awaited := store.AwaitedBy(name)
	for _, s := range store.List(name) {
		if len(rows) > maxOpenRows {
			break
		}
		values := row{
			"AGGRNAME": name, "TYPE": "OPEN", "AGGRID": fmt.Sprintf("%X", s.ID[:]), "STATE": s.State, "EXPECT": itoa(s.Expect),
			"RECVD": itoa(s.Received), "LOST": itoa(s.Lost), "CREATED": timestamp(s.Created), "DEADLINE": timestamp(s.Deadline),
			"AWAITED": folderList(awaited[s.ID]),
		}
		if filter == nil || command.FilterMatches(filter, filter.Attr, values[filter.Key]) {
			rows = append(rows, values)
		}
	}
	return rows
}

// maxShownFolders is how many folders a list names.
const maxShownFolders = 10

func joinFolders(texts []string) string {
	if len(texts) > maxShownFolders {
		texts = append(texts[:maxShownFolders], "...")
	}
	return strings.Join(texts, ",")
}

// folderList names each folder once.
func folderList(folders []string) string {
	return joinFolders(slices.Compact(slices.Sorted(slices.Values(folders))))
}

// folderCounts lists FOLDER:COUNT, the highest count first.
func folderCounts(counts map[string]int64) string {
	folders := slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b)) })
	for i, folder := range folders {
		folders[i] = fmt.Sprintf("%s:%d", folder, counts[folder])
	}
	return joinFolders(folders)
}

func timestamp(millis int64) string {
	if millis == 0 {
		return ""
	}
	return time.UnixMilli(millis).UTC().Format(time.RFC3339)
}
