package channel

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/lookonly"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/network/channel/tracer"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// lookRemedy is logged when a restricted channel refuses an inquiry or a trace.
const lookRemedy = "If traces and inquiries are wanted, give this channel's user DSP authority on the queue manager"

// onlyLooks reports whether a restricted channel passes on a message with the queue manager's authority.
func (r *receiver) onlyLooks(m *Message) bool {
	return !r.user.Admin && lookonly.Is(&m.Header, m.Body) && r.e.qm.Access().HasQmgrAuthority(r.user, auth.Display)
}

// passLook delivers a message that onlyLooks has accepted. It is put outside the batch, and discarded if that fails.
func (r *receiver) passLook(ctx context.Context, m *Message) error {
	m.MD = lookonly.Transient(m.MD)
	own, err := r.e.qm.Connect(ctx, auth.System(r.user.User), qmgr.ConnectOptions{ApplName: "qmgrd channel", ApplType: mqi.MQAT_QMGR,
		Caller: qmgr.CallerComponent, Channel: r.name, ConnName: r.connName, Partner: r.partner.QMgr})
	if err != nil {
		return r.deadLetter(ctx, m, mover.Reason(err), true)
	}
	defer own.Break()
	put := func(h xmitq.Header, data []byte) mqi.RC {
		to := mover.Destination{Queue: h.RemoteQName, QMgr: h.RemoteQMgrName}
		if path, _ := tracer.PathTo(ctx, r.e.qm, own.Identity(), to); path.Congested(r.e.qm) {
			return mqi.MQRC_Q_FULL // the rest is for applications
		}
		pmo := mqi.DefaultPMO()
		pmo.Options = mqi.MQPMO_NO_SYNCPOINT | mqi.MQPMO_SET_ALL_CONTEXT
		return mover.Reason(own.Put1(ctx, to.Descriptor(), &h.MD, &pmo, data))
	}
	if m.MD.Format == route.Format {
		return r.continueTrace(ctx, m, true, own, put)
	}
	if why := put(m.Header, m.Body); why != 0 {
		return r.deadLetter(ctx, m, why, true)
	}
	return nil
}
