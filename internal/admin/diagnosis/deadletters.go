package diagnosis

import (
	"fmt"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// How much of a dead-letter queue is read for its reasons.
const (
	sampledMessages = 20
	sampledBytes    = 1 << 20
)

// whyDead names the reasons and destinations of a queue's first dead letters. Only an administrator sees them.
func whyDead(q *qmgr.Queue, d *qmgr.Def, admin bool) string {
	var reasons []string
	if admin && !qmgr.IsShared(d) { // a read of a shared queue can wait for the group
		q.Sample(sampledMessages, sampledBytes, func(md *mqi.MD, body []byte) {
			h, _, err := mqi.ParseDLH(body, mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID})
			if md.Format == mqi.MQFMT_DEAD_LETTER_HEADER && err == nil {
				reasons = append(reasons, fmt.Sprintf("%s for %s at %s", trace.ReasonText(mqi.RC(h.Reason)), h.DestQName, h.DestQMgrName))
			}
		})
	}
	if reasons == nil {
		return "each message names its reason"
	}
	return "the reasons include " + Some(reasons)
}
