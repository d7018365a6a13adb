package igq

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// output keeps a destination open from the second of several consecutive messages for it.
type output struct {
	last   mover.Destination
	handle qmgr.Handle
	open   bool
}

// put has the effect of mover.Put1.
func (o *output) put(ctx context.Context, c *qmgr.Conn, to mover.Destination, md mqi.MD, body []byte) mqi.RC {
	switch {
	case to != o.last || md.MsgFlags != 0: // a cluster may bind a message group
		o.close(ctx, c)
		o.last = to
	case !o.open:
		handle, err := c.Open(ctx, to.Descriptor(), mqi.MQOO_OUTPUT|mqi.MQOO_SET_ALL_CONTEXT|mqi.MQOO_BIND_NOT_FIXED)
		o.handle, o.open = handle, mover.Reason(err) == 0
	}
	if o.open {
		rc := mover.Reason(mover.Put(ctx, c, o.handle, md, body, mover.PutOptions{}))
		if rc != mqi.MQRC_OBJECT_CHANGED && rc != mqi.MQRC_Q_DELETED {
			return rc
		}
		o.close(ctx, c)
	}
	return mover.Reason(mover.Put1(ctx, c, to, md, body, mover.PutOptions{}))
}

func (o *output) close(ctx context.Context, c *qmgr.Conn) {
	if o.open {
		_ = c.Close(ctx, o.handle, mqi.MQCO_NONE) // the commit reports a broken connection
		o.open = false
	}
}
