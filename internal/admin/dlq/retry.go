package dlq

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// Retry moves the message under the browse cursor to the destination in its MQDLH, as ACTION(RETRY) does. The queue must
// also be open for input with MQOO_SAVE_ALL_CONTEXT. After an error the caller must back out.
func Retry(ctx context.Context, c *qmgr.Conn, in qmgr.Handle) (err error) {
	// Browse first, because backing out the get of an ordinary message would raise its backout count.
	m, err := mover.Get(ctx, c, in, mover.Request{Options: mqi.MQGMO_BROWSE_MSG_UNDER_CURSOR | mqi.MQGMO_FAIL_IF_QUIESCING})
	if err != nil {
		return err
	}
	d := &deadMessage{md: m.MD, body: m.Data}
	if d.inner, d.dlh, d.data, err = takeApart(d); err != nil {
		return mqi.Wrap("read", "MQDLH", mqi.MQRC_DLH_ERROR, err)
	}
	if _, err = mover.Get(ctx, c, in, removeUnderCursor); err != nil {
		return err
	}
	h := deadHandler{c: c, in: in}
	if rc, _ := h.put(ctx, d, &deadRule{action: deadRetry}, d.dlh.DestQName, d.dlh.DestQMgrName); rc != 0 {
		return mqi.E("MQPUT1", queueAt(d.dlh.DestQName, d.dlh.DestQMgrName), rc)
	}
	return c.Commit(ctx)
}
