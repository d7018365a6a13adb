package dlq

import (
	"cmp"
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// Retry moves the message under the browse cursor to the destination in its MQDLH, as ACTION(RETRY) does. The queue must
// also be open for input with MQOO_SAVE_ALL_CONTEXT. After an error the caller must back out.
func Retry(ctx context.Context, c *qmgr.Conn, in qmgr.Handle) error {
	one := c.NewBatch()
	return cmp.Or(RetryInBatch(ctx, c, in, one), one.Commit())
}

// RetryInBatch is Retry that leaves the commit to a batch.
func RetryInBatch(ctx context.Context, c *qmgr.Conn, in qmgr.Handle, b *qmgr.Batch) (err error) {
	// Browse first, because backing out the get of an ordinary message would raise its backout count.
	m, err := mover.Get(ctx, c, in, mover.Request{Options: mqi.MQGMO_BROWSE_MSG_UNDER_CURSOR | mqi.MQGMO_FAIL_IF_QUIESCING})
	if err != nil {
		return err
	}
	d := &deadMessage{md: m.MD, body: m.Data}
	if d.inner, d.dlh, d.data, err = takeApart(d); err != nil {
		return mqi.Wrap("read", "MQDLH", mqi.MQRC_DLH_ERROR, err)
	}
	h := deadHandler{c: c, batch: b, in: in}
	if err = h.remove(ctx); err != nil {
		return err
	}
	if rc, _ := h.put(ctx, d, &deadRule{action: deadRetry}, d.dlh.DestQName, d.dlh.DestQMgrName); rc != 0 {
		return mqi.E("MQPUT1", queueAt(d.dlh.DestQName, d.dlh.DestQMgrName), rc)
	}
	return b.Keep(len(d.body))
}
