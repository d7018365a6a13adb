// Package tracer handles a trace message of dspmqrte on one queue manager, for channels and intra-group queuing.
package tracer

import (
	"cmp"
	"context"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/channel/route"
	"github.com/qmgrd/qmgrd/internal/mover"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// Step completes hop with what the queue resolves to, adds it to the trace, and forwards the trace if the queue is remote.
func Step(ctx context.Context, m *qmgr.Manager, c *qmgr.Conn, od *mqi.OD, options int32, md mqi.MD, t route.Trace, hop route.Hop) route.Trace {
	hop.QMgr, hop.Queue = m.Name(), od.ObjectName
	h, err := c.Open(ctx, od, options|mqi.MQOO_RESOLVE_LOCAL_Q|mqi.MQOO_BIND_ON_OPEN)
	if why := mover.Reason(err); why != 0 {
		hop.Error = describe(why)
		return t.With(hop)
	}
	defer c.Close(ctx, h, mqi.MQCO_NONE)
	hop.Queue = cmp.Or(od.ResolvedQName, hop.Queue)
	switch defs := m.Definitions(hop.Queue, objdef.ClassQueue); {
	case len(defs) > 0 && defs[0].Get("PUT") == "DISABLED":
		hop.Error = describe(mqi.MQRC_PUT_INHIBITED)
	case od.UnknownDestCount == 0: // the queue is local
	case len(t.Hops)+1 >= route.MaxHops:
		hop.Error = fmt.Sprintf("no end after %d hops; the route is probably a loop", route.MaxHops)
	default:
		pmo := mqi.DefaultPMO()
		if options&mqi.MQOO_SET_ALL_CONTEXT != 0 {
			pmo.Options = mqi.MQPMO_SET_ALL_CONTEXT
		}
		hop.Forwarded = true
		if why := mover.Reason(c.Put(ctx, h, &md, &pmo, t.With(hop).Encode())); why != 0 {
			hop.Forwarded, hop.Error = false, describe(why)
		}
	}
	return t.With(hop)
}

// ReportHeader addresses the report on a trace message to its origin.
func ReportHeader(md mqi.MD) xmitq.Header {
	md.Format, md.MsgType = "", mqi.MQMT_REPLY
	return xmitq.Header{RemoteQName: md.ReplyToQ, RemoteQMgrName: md.ReplyToQMgr, MD: md}
}

func describe(rc mqi.RC) string { return fmt.Sprintf("reason %d (%s)", rc, rc.Name()) }
