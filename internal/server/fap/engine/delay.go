package engine

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// PutDelayed implements fap.Conn.
func (c conn) PutDelayed(ctx context.Context, hobj int32, md *mqi.MD, pmo *mqi.PMO, body []byte) error {
	defer withoutHandles(pmo)()
	return c.Conn.PutDelayed(ctx, qmgr.Handle(hobj), md, pmo, body)
}
