package console

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
)

// Queue is the state of a local queue. Puts and Gets count from the start of the queue manager.
type Queue struct {
	Name         string `json:"name"`
	Description  string `json:"description"`
	Depth        int    `json:"depth"`
	MaxDepth     int    `json:"maxDepth"`
	Bytes        int64  `json:"bytes"`
	MaxBytes     int64  `json:"maxBytes"`
	Uncommitted  int    `json:"uncommitted"`
	OldestAge    int64  `json:"oldestAge"` // seconds
	Consumers    int    `json:"consumers"`
	Producers    int    `json:"producers"`
	Puts         uint64 `json:"puts"`
	Gets         uint64 `json:"gets"`
	PutDisabled  bool   `json:"putDisabled"`
	GetDisabled  bool   `json:"getDisabled"`
	Transmission bool   `json:"transmission"`
	DeadLetter   bool   `json:"deadLetter"`
	Shared       bool   `json:"shared"`
	Cluster      bool   `json:"cluster"`
	Backout      bool   `json:"backout"` // a local queue names it in BOQNAME

	// ConsumingMembers is the number of other members that have a shared queue open for input. Consumers covers only this one.
	ConsumingMembers int `json:"consumingMembers"`

	Findings []diagnosis.Finding `json:"findings"`
}

// QueueQuery selects a page of queues.
type QueueQuery struct {
	Name          string           // one queue; overrides Match and System
	Match         string           // part of the name, or a pattern with *, in any case
	System        bool             // include all SYSTEM queues
	Sort          string           // "depth", "bytes", "age", "rate" or "name"
	History       *history.History // for "rate". Without one, the totals since the start decide
	Offset, Limit int
	Admin         bool // the caller may see what consumers select
}

// QueuePage is a page of queues, with totals over all that match.
type QueuePage struct {
	Time   int64   `json:"time"` // Unix milliseconds
	Total  int     `json:"total"`
	Depth  int     `json:"depth"`
	Puts   uint64  `json:"puts"`
	Gets   uint64  `json:"gets"`
	Queues []Queue `json:"queues"`
}

// Queues returns a page of the local queues.
func Queues(ctx context.Context, examiner *diagnosis.Examiner, query QueueQuery) (QueuePage, error) {
	m := examiner.Manager
	deadQueues := diagnosis.DeadLetterQueues(m)
	all := reportedQueues(ctx, m)
	backout := backoutQueues(all)
	all = query.matching(all, deadQueues)
	page := QueuePage{Time: m.Clock().Now().UnixMilli(), Total: len(all), Queues: []Queue{}}
	for _, q := range all {
		page.Depth += q.Depth
		page.Puts += q.Puts
		page.Gets += q.Gets
	}
	switch query.Sort {
	case "depth":
		slices.SortStableFunc(all, func(a, b qmgr.QueueMetrics) int { return cmp.Compare(b.Depth, a.Depth) })
	case "bytes":
		slices.SortStableFunc(all, func(a, b qmgr.QueueMetrics) int { return cmp.Compare(b.Bytes, a.Bytes) })
	case "rate":
		recent := query.History.Recent()
		slices.SortStableFunc(all, func(a, b qmgr.QueueMetrics) int {
			return cmp.Or(cmp.Compare(recent[b.Name], recent[a.Name]), cmp.Compare(b.Puts+b.Gets, a.Puts+a.Gets))
		})
	case "age":
		slices.SortStableFunc(all, func(a, b qmgr.QueueMetrics) int { return cmp.Compare(b.OldestAge, a.OldestAge) })
	}
	all = all[min(query.Offset, len(all)):]
	for _, q := range all[:min(query.Limit, len(all))] {
		if ctx.Err() != nil {
			break
		}
		page.Queues = append(page.Queues, Queue{Name: q.Name, Description: describe(m, q.Def, query.Admin),
			Depth: q.Depth, MaxDepth: q.Max, Bytes: q.Bytes, MaxBytes: q.MaxBytes, Uncommitted: q.Uncommitted, OldestAge: q.OldestAge,
			Consumers: q.In, Producers: q.Out, Puts: q.Puts, Gets: q.Gets,
			PutDisabled: q.Def.Get("PUT") == "DISABLED", GetDisabled: q.Def.Get("GET") == "DISABLED",
			Transmission: q.Def.Get("USAGE") == "XMITQ", DeadLetter: slices.Contains(deadQueues, q.Name),
			Shared: qmgr.IsShared(q.Def), Cluster: strings.TrimSpace(q.Def.Get("CLUSTER")+q.Def.Get("CLUSNL")) != "",
			Backout: backout[q.Name], ConsumingMembers: diagnosis.ConsumingMembers(m, q.Def), Findings: examiner.OfQueue(&q, query.Admin)})
	}
	return page, ctx.Err()
}

// describe returns the DESCR of a queue. A managed queue has that of its model, so it names its subscription instead.
func describe(m *qmgr.Manager, queue *qmgr.Def, admin bool) string {
	return cmp.Or(diagnosis.QueueOwner(m, queue.Name, admin), strings.TrimSpace(queue.Get("DESCR")))
}

func backoutQueues(all []qmgr.QueueMetrics) map[string]bool {
	names := map[string]bool{}
	for _, q := range all {
		names[strings.TrimSpace(q.Def.Get("BOQNAME"))] = true
	}
	return names
}

// matching filters all in place.
func (query QueueQuery) matching(all []qmgr.QueueMetrics, deadQueues []string) []qmgr.QueueMetrics {
	if query.Match = strings.ToUpper(query.Match); query.Match != "" && !strings.Contains(query.Match, "*") {
		query.Match = "*" + query.Match + "*"
	}
	return slices.DeleteFunc(all, func(q qmgr.QueueMetrics) bool { return !query.selects(&q, deadQueues) })
}

func (query *QueueQuery) selects(q *qmgr.QueueMetrics, deadQueues []string) bool {
	switch {
	case query.Name != "":
		return q.Name == query.Name
	case query.Match != "":
		return auth.MatchStars(query.Match, strings.ToUpper(q.Name))
	case query.System || !strings.HasPrefix(q.Name, "SYSTEM."):
		return true
	}
	// Applications' messages can be stuck on a SYSTEM queue, so it is listed once it has been used.
	return (q.Depth > 0 || q.Puts > 0) && (slices.Contains(deadQueues, q.Name) || !diagnosis.IsInternalQueue(q.Name))
}

// reportedQueues returns all local queues, unless memory is too short. A finding then says that it is.
func reportedQueues(ctx context.Context, m *qmgr.Manager) []qmgr.QueueMetrics {
	queues, _ := qmgr.ReportedQueues(ctx, m, nil)
	return queues
}
