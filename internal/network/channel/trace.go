package channel

import (
	"context"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth/partnermark"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/lookonly"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/network/channel/tracer"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// Trace sends a trace message towards a queue or topic, and returns the route as it is reported within wait. A branch is complete
// unless its last hop is Forwarded. The message is never put on the target queue.
func (e *Engine) Trace(ctx context.Context, c *qmgr.Conn, target route.Target, wait time.Duration) (route.Trace, error) {
	model := descriptor("SYSTEM.DEFAULT.MODEL.QUEUE", "")
	model.DynamicQName = lookonly.TraceReplies + "*"
	replies, err := c.Open(ctx, model, mqi.MQOO_INPUT_EXCLUSIVE)
	if err != nil {
		return route.Trace{}, err
	}
	defer c.Close(ctx, replies, mqi.MQCO_DELETE_PURGE)
	md := mqi.DefaultMD()
	md.Format, md.Persistence, md.Report = route.Format, mqi.MQPER_NOT_PERSISTENT, mqi.MQRO_DISCARD_MSG
	md.ReplyToQ, md.Expiry = model.ObjectName, int32(wait/(100*time.Millisecond))+1
	md.MsgID, md.UserIdentifier, md.PutApplName, md.ApplOriginData = c.ID(), c.Identity().User, "dspmqrte", tracer.AdministratorOrigin
	od := descriptor(target.Queue, target.QMgr)
	if target.Topic != "" {
		od.Version, od.ObjectType, od.ObjectString = 4, mqi.MQOT_TOPIC, target.Topic
	}
	t := e.traceHop(ctx, c, nil, od, mqi.MQOO_OUTPUT|mqi.MQOO_SET_ALL_CONTEXT, md,
		route.Trace{Budget: route.MaxBranches, Size: target.Size}, "")
	id, start, reports := hex.EncodeToString(md.MsgID[:]), t.Hops, route.Reports{}
	for deadline := e.clk.Now().Add(wait); ; {
		var complete bool
		if t.Hops, complete = reports.Extend(id, start); complete {
			return t, nil
		}
		md, gmo := mqi.DefaultMD(), mqi.DefaultGMO()
		gmo.Options, gmo.WaitInterval = mqi.MQGMO_WAIT, int32(max(0, deadline.Sub(e.clk.Now()).Milliseconds()))
		data, _, err := c.Get(ctx, replies, &md, &gmo, route.MaxSize)
		if mover.Reason(err) == mqi.MQRC_NO_MSG_AVAILABLE {
			return t, nil
		} else if err != nil {
			return t, err
		}
		if report, err := route.Decode(data); err == nil {
			of := hex.EncodeToString(md.MsgID[:])
			reports[of] = append(reports[of], report)
		}
	}
}

// traceHop adds this queue manager to a trace, and forwards the trace if the queue is remote.
func (e *Engine) traceHop(ctx context.Context, c, own *qmgr.Conn, od *mqi.OD, options int32, md mqi.MD, t route.Trace,
	via string) route.Trace {
	hop := route.Hop{Channel: via}
	if e.cluster != nil && od.ObjectType != mqi.MQOT_TOPIC {
		hop.Notes = e.cluster.Explain(od.ObjectName, od.ObjectQMgrName)
	}
	t = tracer.Step(ctx, e.qm, c, own, od, options, md, t, hop)
	if !t.Returning() && md.ApplOriginData == tracer.AdministratorOrigin {
		e.addStalled(&t.Hops[len(t.Hops)-1])
	}
	return t
}

// maxStalled limits the channels that a trace names for one transmission queue.
const maxStalled = 5

// addStalled names the channels that may keep a trace message, or those that follow its copies, from leaving.
func (e *Engine) addStalled(hop *route.Hop) {
	byQueue := map[string][]string{}
	for _, ch := range e.all() {
		state, _ := e.worstState(ch)
		if state != Stopped && state != Retrying {
			continue
		}
		if d := e.commandTarget(ch.name); d != nil && d.xmitQ != "" && len(byQueue[d.xmitQ]) < maxStalled {
			byQueue[d.xmitQ] = append(byQueue[d.xmitQ], fmt.Sprintf("channel %s is %s", ch.name, state))
		}
	}
	hop.Stalled = byQueue[hop.Queue]
	for _, c := range hop.Copies {
		c.Hops[0].Stalled = byQueue[c.Hops[0].Queue]
	}
}

// continueTrace handles a trace message that has arrived, and reports the route so far to its origin. own is as for tracer.Step.
func (r *receiver) continueTrace(ctx context.Context, m *Message, fast bool, own *qmgr.Conn, put func(xmitq.Header, []byte) mqi.RC) error {
	t, err := route.Decode(m.Body)
	if err != nil {
		if r.user.NoMCAUser || !r.user.Admin {
			m.Body = partnermark.Apply(&m.MD, m.Body, r.name) // an administrator may retry it
		}
		return r.deadLetter(ctx, m, mqi.MQRC_FORMAT_ERROR, fast)
	}
	od, options := r.openArguments(m)
	t = r.e.traceHop(ctx, r.conn, own, od, options, m.MD, t, r.name)
	why := tracer.Report(ctx, r.e.qm, m.MD, t, put)
	if why != 0 {
		remedy := "Define a route back to it"
		switch why {
		case mqi.MQRC_NOT_AUTHORIZED:
			remedy = lookRemedy
		case mqi.MQRC_Q_FULL:
			remedy = "Repeat the trace when the backlog on the route back has moved"
		case mqi.MQRC_STORAGE_NOT_AVAILABLE:
			remedy = "Repeat the trace when the memory alarm has ended"
		}
		r.e.logf(r.endpoint, "AMQ9599W", "cannot report a trace to %s: %s. %s", m.MD.ReplyToQMgr, reasonText(why), remedy)
	}
	return nil
}
