package console

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/history"
)

// Traffic is the total depth of some queues, and their puts and gets per second. Each point is a time and a value.
type Traffic struct {
	Depth [][2]float64 `json:"depth"`
	Puts  [][2]float64 `json:"puts"`
	Gets  [][2]float64 `json:"gets"`
	// Starts are the times of the first points after a start of the queue manager.
	Starts []float64 `json:"starts,omitempty"`
	// Restricted says that there are no points, because the caller may not browse one of the queues.
	Restricted bool `json:"restricted,omitempty"`
}

// Names returns the queues that a query selects now.
func (query QueueQuery) Names(ctx context.Context, m *qmgr.Manager) (map[string]bool, error) {
	names := map[string]bool{}
	for _, q := range query.matching(reportedQueues(ctx, m), diagnosis.DeadLetterQueues(m)) {
		names[q.Name] = true
	}
	return names, ctx.Err()
}

// TrafficOf turns points of the history into those of charts.
func TrafficOf(points []history.Point) Traffic {
	t := Traffic{Depth: [][2]float64{}, Puts: [][2]float64{}, Gets: [][2]float64{}}
	for _, p := range points {
		at := float64(p.Time.UnixMilli())
		if t.Depth = append(t.Depth, [2]float64{at, float64(p.Depth)}); p.Seconds > 0 {
			t.Puts = append(t.Puts, [2]float64{at, float64(p.Puts) / p.Seconds})
			t.Gets = append(t.Gets, [2]float64{at, float64(p.Gets) / p.Seconds})
		} else {
			t.Starts = append(t.Starts, at)
		}
	}
	return t
}
