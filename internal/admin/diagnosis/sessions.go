package diagnosis

import (
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// sessionProblems are those of an MQTT session's queue. Messages that wait for a client that is away are no problem until the
// queue is nearly full. Its DESCR names the client.
func sessionProblems(q *qmgr.QueueMetrics) (list []problem) {
	cause := func() string {
		why := "is not connected; if it will not return, PURGE CHANNEL discards its session and its messages"
		if q.In > 0 {
			why = "reads too slowly"
		}
		return fmt.Sprintf("depth %d of %d, %d%% of MAXFSIZE; %s %s", q.Depth, q.Max, 100*q.Bytes/max(q.MaxBytes, 1),
			strings.TrimSpace(q.Def.Get("DESCR")), why)
	}
	switch {
	case q.Depth >= q.Max:
		list = append(list, problem{true, full, cause})
	case isNearlyFull(q):
		list = append(list, problem{false, nearlyFull, cause})
	case 100*q.Bytes >= nearlyFullPercent*q.MaxBytes:
		list = append(list, problem{false, sizeLimit, cause})
	}
	return list
}
