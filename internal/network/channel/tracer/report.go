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
	path, rc := PathTo(ctx, m, auth.System(""), mover.Destination{Queue: md.ReplyToQ, QMgr: md.ReplyToQMgr})
	switch {
	case !forDspmqrte && t.Returning():
		return mqi.MQRC_NOT_AUTHORIZED
	case t.Returning() && md.ReplyToQMgr == m.Name() && rc == mqi.MQRC_UNKNOWN_OBJECT_NAME: // dspmqrte has stopped waiting
		return 0
	case isProbe(&md) && path.Congested(m): // the probes of qmgrd network must not fill it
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

// Path is where the messages for one destination wait.
type Path struct {
	Queue    string
	CorrelID mqi.ID // of those messages, if the queue also serves other destinations
}

// PathTo returns the transmission queue on which a user's nonpersistent message would leave, or why its put would fail. Queue is blank
// for a local destination.
func PathTo(ctx context.Context, m *qmgr.Manager, user auth.Identity, to mover.Destination) (Path, mqi.RC) {
	var run qmgr.DryRun
	md := mqi.DefaultMD()
	md.Persistence = mqi.MQPER_NOT_PERSISTENT
	rc := mover.Reason(run.Put(ctx, m, user, to.Descriptor(), &md, nil))
	for _, e := range run.Events {
		if e.Op == trace.Put && e.Destination != "" {
			return Path{e.Queue, run.CorrelID}, rc
		}
	}
	return Path{}, rc
}

// Congested reports whether the queue has gets disabled, as for a stopped channel, or the destination's messages have used half of the
// space that those for other destinations leave. So the backlog of one member of a cluster or a group does not count against the others.
func (p Path) Congested(m *qmgr.Manager) bool {
	o := m.Lookup(qmgr.ClassQueue, p.Queue)
	if o == nil || o.Queue == nil {
		return false
	}
	d := o.Def()
	if d == nil {
		return false
	}
	if d.Get("GET") == "DISABLED" {
		return true
	}
	waiting := o.Queue.CurrentDepth()
	free := int(d.Int("MAXDEPTH")) - waiting
	if waiting >= free && !p.CorrelID.IsZero() {
		waiting = m.Backlog(p.Queue, p.CorrelID).Messages
	}
	return waiting >= free
}
