package fap

import "github.com/qmgrd/qmgrd/internal/wire"

// Return values of the XA verbs that the protocol itself gives.
const (
	xaerInval = -5
	xaerProto = -6 // not in this order, or not by this connection
)

// maxRecover bounds the identifiers of one answer to xa_recover.
const maxRecover = 1000

// xa serves the XA verbs. In their header CompCode is the return value, Reason the flags, Hobj the rmid.
func (c *conv) xa(m call, a wire.API, b wire.Body) error {
	h := wire.API{CompCode: xaerProto, Reason: a.Reason, Hobj: a.Hobj}
	var answer wire.Body = &wire.Empty{}
	switch b := b.(type) {
	case *wire.XAInfo:
		h.CompCode = c.conn.XA(c.ctx, m.h.Type, b.Info, wire.XID{}, a.Reason)
	case *wire.XABranch:
		h.CompCode = c.conn.XA(c.ctx, m.h.Type, "", b.XID, a.Reason)
	case *wire.XACount:
		list := &wire.XAList{}
		if b.Count < 0 {
			h.CompCode = xaerInval
		} else {
			list.XIDs, h.CompCode = c.conn.XARecover(c.ctx, min(b.Count, maxRecover), a.Reason)
		}
		answer = list
	}
	return c.reply(m.h, h, answer)
}
