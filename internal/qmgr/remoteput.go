package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// The MQXQH that a message has on a transmission queue. Package xmitq builds the structure.

// ccsid is the queue manager's coded character set.
func (m *Manager) ccsid() int32 { return m.limits().ccsid }

// envelope wraps a message for a transmission queue. The outer descriptor has an identifier of its own and carries the
// message's as CorrelId. Properties kept beside the data travel in front of it as an MQRFH2.
func (m *Manager) envelope(r *resolved, h *msghead.Head, body []byte) (*msghead.Head, []byte) {
	in := *h
	body = m.propsToData(&in, body)
	out := in
	qmName := r.qmName
	if r.hop != nil {
		qmName = r.hop.QMgrName
	}
	out.MD, body = xmitq.Wrap(&in.MD, body, r.qName, qmName, m.ccsid())
	r.hop.stamp(&out.MD)
	out.MD.MsgID = m.newID("AMQ ")
	return &out, body
}

// propsToData moves a message's properties into an MQRFH2 at the front of the data: what leaves the queue manager has no
// place beside it.
func (m *Manager) propsToData(h *msghead.Head, body []byte) []byte {
	if len(h.Props) == 0 {
		return body
	}
	props, err := mqi.DecodeProps(h.Props)
	if err == nil {
		body, err = mqi.JoinProps(&h.MD, body, props)
	}
	if err != nil { // a CCSID no header can be written in: the data stays as it is
		m.opt.Log.Warn().Err(err).Msg("properties are not sent with a message")
		return body
	}
	h.Props = nil
	return body
}
