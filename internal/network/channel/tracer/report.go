package tracer

import (
	"context"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/lookonly"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// isProbe reports whether a trace message comes from qmgrd network, or from anything else but dspmqrte.
func isProbe(md *mqi.MD) bool { return !strings.HasPrefix(md.ReplyToQ, lookonly.TraceReplies) }

// Report sends the report on a trace message to its origin. If no route leads there, a report for dspmqrte goes to the queue manager
// that the trace came from, which does the same. put checks the authority of the channel or agent.
func Report(ctx context.Context, m *qmgr.Manager, md mqi.MD, t route.Trace, put func(xmitq.Header, []byte) mqi.RC) mqi.RC {
	md.Format, md.MsgType = "", mqi.MQMT_REPLY
	if t.Returning() {
		md = lookonly.Transient(md)
	}
	direct := xmitq.Header{RemoteQName: md.ReplyToQ, RemoteQMgrName: md.ReplyToQMgr, MD: md}
	forDspmqrte := md.ApplOriginData == AdministratorOrigin && !isProbe(&md)
	queue, rc := TransmissionQueue(ctx, m, auth.System(""), mover.Destination{Queue: md.ReplyToQ, QMgr: md.ReplyToQMgr})
	switch {
	case !forDspmqrte && t.Returning():
		return mqi.MQRC_NOT_AUTHORIZED
	case t.Returning() && md.ReplyToQMgr == m.Name() && rc == mqi.MQRC_UNKNOWN_OBJECT_NAME: // dspmqrte has stopped waiting
		return 0
	case isProbe(&md) && Congested(m, queue): // the probes of qmgrd network must not fill it
		return 0
	case forDspmqrte && rc != 0 && len(t.Passed) > 0:
		previous, returning := t.Back()
		back := xmitq.Header{RemoteQName: md.ReplyToQ, RemoteQMgrName: previous, MD: lookonly.Transient(md)}
		back.MD.Format = route.Format
		if previous != m.Name() && previous != md.ReplyToQMgr {
			rc = put(back, returning.Encode())
		}
		if rc == 0 {
			return 0
		}
	}
	return put(direct, t.Arrived().Encode())
}

// TransmissionQueue returns the queue on which a user's nonpersistent message would leave, or why its put would fail. The name is blank
// for a local destination.
func TransmissionQueue(ctx context.Context, m *qmgr.Manager, user auth.Identity, to mover.Destination) (string, mqi.RC) {
	var run qmgr.DryRun
	md := mqi.DefaultMD()
	md.Persistence = mqi.MQPER_NOT_PERSISTENT
	rc := mover.Reason(run.Put(ctx, m, user, to.Descriptor(), &md, nil))
	for _, e := range run.Events {
		if e.Op == trace.Put && e.Destination != "" {
			return e.Queue, rc
		}
	}
	return "", rc
}

// Congested reports whether a queue has gets disabled, as for a stopped channel, or is at least half full.
func Congested(m *qmgr.Manager, queue string) bool {
	o := m.Lookup(qmgr.ClassQueue, queue)
	if o == nil || o.Queue == nil {
		return false
	}
	d := o.Def()
	return d != nil && (d.Get("GET") == "DISABLED" || 2*int64(o.Queue.CurrentDepth()) >= d.Int("MAXDEPTH"))
}
