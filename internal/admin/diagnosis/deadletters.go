package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// How much of a dead-letter queue is read for its reasons.
const (
	sampledMessages = 20
	sampledBytes    = 1 << 20
)

// DeadLetterQueues names the queues whose messages are dead letters: DEADQ, if it is set, and the last resort.
func DeadLetterQueues(m *qmgr.Manager) []string {
	deadQ := strings.TrimSpace(m.QmgrDef().Get("DEADQ"))
	if deadQ == "" || deadQ == qmgr.LastResortQueue {
		return []string{qmgr.LastResortQueue}
	}
	return []string{deadQ, qmgr.LastResortQueue}
}

// howManyDead does not state MAXDEPTH for the last resort, which is full long before that.
func howManyDead(m *qmgr.Manager, q *qmgr.QueueMetrics) string {
	if q.Name == strings.TrimSpace(m.QmgrDef().Get("DEADQ")) {
		return fmt.Sprintf("depth %d of %d", q.Depth, q.Max)
	}
	return fmt.Sprintf("depth %d, with limited room because it is not the DEADQ", q.Depth)
}

// whyDead names the reasons and destinations that are most common in a sample of a queue's dead letters.
// Only an administrator sees them.
func whyDead(q *qmgr.Queue, d *qmgr.Def, admin bool) string {
	counts := map[string]int{}
	if admin && !qmgr.IsShared(d) { // a read of a shared queue can wait for the group
		q.Sample(sampledMessages, sampledBytes, func(md *mqi.MD, body []byte) {
			h, _, err := mqi.ParseDLH(body, mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID})
			if md.Format == mqi.MQFMT_DEAD_LETTER_HEADER && err == nil {
				counts[fmt.Sprintf("%s for %s at %s", trace.ReasonText(mqi.RC(h.Reason)), h.DestQName, h.DestQMgrName)]++
			}
		})
	}
	if len(counts) == 0 {
		return "each message names its reason"
	}
	reasons := slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) })
	return "the reasons include " + strings.Join(reasons[:min(len(reasons), maxNamed)], ", ")
}

// DeadLetterObstacle says why the definitions allow no dead letter, with the remedy, or returns "". It does not follow an alias
// or a remote queue.
func DeadLetterObstacle(m *qmgr.Manager) string {
	name := m.QmgrDef().Get("DEADQ")
	if objdef.Blank(name) {
		return "no dead-letter queue is set; set one with ALTER QMGR DEADQ(name)"
	}
	_, rc := objdef.Availability(QueueDef(m, name))
	if rc == 0 || rc == mqi.MQRC_Q_TYPE_ERROR {
		return ""
	}
	return fmt.Sprintf("the dead-letter queue %s gives reason %s; repair it, or set another DEADQ", name, trace.ReasonText(rc))
}
