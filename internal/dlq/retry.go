package dlq

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Retry moves the message under the browse cursor to the destination in its MQDLH, as ACTION(RETRY) does. The queue must
// also be open for input with MQOO_SAVE_ALL_CONTEXT. After an error the caller must back out.
func Retry(ctx context.Context, c *qmgr.Conn, in qmgr.Handle) (err error) {
	d, gmo := &deadMessage{md: mqi.DefaultMD()}, mqi.DefaultGMO()
	d.md.Version, gmo.Version, gmo.MatchOptions = 2, 2, mqi.MQMO_NONE
	// Browse first, because backing out the get of an ordinary message would raise its backout count.
	gmo.Options = mqi.MQGMO_BROWSE_MSG_UNDER_CURSOR | mqi.MQGMO_PROPERTIES_FORCE_MQRFH2 | mqi.MQGMO_FAIL_IF_QUIESCING
	if d.body, _, err = c.Get(ctx, in, &d.md, &gmo, maxDeadBuffer); err != nil {
		return err
	}
	if d.inner, d.dlh, d.data, err = takeApart(d); err != nil {
		return mqi.Wrap("read", "MQDLH", mqi.MQRC_DLH_ERROR, err)
	}
	gmo.Options = mqi.MQGMO_MSG_UNDER_CURSOR | mqi.MQGMO_SYNCPOINT | mqi.MQGMO_ACCEPT_TRUNCATED_MSG
	_, _, err = c.Get(ctx, in, new(d.md), &gmo, 0)
	if cc, _ := mqi.Reason(err); cc == mqi.CCFailed {
		return err
	}
	h := deadHandler{c: c, in: in}
	if rc := h.put(ctx, d, &deadRule{action: deadRetry}, d.dlh.DestQName, d.dlh.DestQMgrName); rc != 0 {
		return mqi.E("MQPUT1", queueAt(d.dlh.DestQName, d.dlh.DestQMgrName), rc)
	}
	return c.Commit(ctx)
}

// Forward puts a message under syncpoint, with the context of the last get from in. It ignores warnings.
func Forward(ctx context.Context, c *qmgr.Conn, in qmgr.Handle, to mqi.OD, md mqi.MD, options int32, body []byte) error {
	pmo := mqi.DefaultPMO()
	pmo.Options, pmo.Context = options|mqi.MQPMO_SYNCPOINT|mqi.MQPMO_PASS_ALL_CONTEXT, int32(in)
	err := c.Put1(ctx, &to, &md, &pmo, body)
	if cc, _ := mqi.Reason(err); cc != mqi.CCFailed {
		return nil
	}
	return err
}
