package qmgr

import (
	"cmp"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// What the queue manager puts in front of a message that doesn't go to its queue: MQXQH on a transmission queue, MQDLH
// on the dead-letter queue. The structures are built by package xmitq.

// ccsid is the queue manager's coded character set.
func (m *Manager) ccsid() int32 { return m.limits().ccsid }

// envelope wraps a message for a transmission queue. The outer descriptor has an identifier of its own and carries the
// message's as CorrelId. Properties kept beside the data travel in front of it as an MQRFH2.
func (m *Manager) envelope(r *resolved, h *msghead.Head, body []byte) (*msghead.Head, []byte) {
	in := *h
	body = m.propsToData(&in, body)
	out := in
	var hdr []byte
	qmName := r.qmName
	if r.hop != nil {
		qmName = r.hop.QMgrName
	}
	out.MD, hdr = xmitq.Wrap(&in.MD, r.qName, qmName, m.ccsid())
	r.hop.stamp(&out.MD)
	out.MD.MsgID = m.newID("AMQ ")
	return &out, append(hdr, body...)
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

// deadLetter puts a dead-letter header in front of a message.
func (m *Manager) deadLetter(rc mqi.RC, qName, qmName string, h *msghead.Head, body []byte) (*msghead.Head, []byte) {
	out := *h
	date, tod := msghead.PutDateTime(m.opt.Clock.Now())
	var hdr []byte
	out.MD, hdr = xmitq.Bury(&h.MD, xmitq.DeadLetter{Reason: int32(rc), DestQName: qName, DestQMgrName: qmName,
		PutApplType: mqi.MQAT_QMGR, PutApplName: mqi.Cut(m.opt.Name, mqi.MQ_PUT_APPL_NAME_LENGTH), PutDate: date,
		PutTime: tod}, m.ccsid())
	return &out, append(hdr, body...)
}

// bury puts a generated message on the dead-letter queue as part of u, or discards it if that fails.
func (m *Manager) bury(u *uow, what string, rc mqi.RC, qName, qmName string, h *msghead.Head, body []byte) {
	obstacle := "DEADQ is blank"
	if dlq := m.QmgrDef().Get("DEADQ"); !objdef.Blank(dlq) {
		dead, deadBody := m.deadLetter(rc, qName, cmp.Or(qmName, m.opt.Name), h, body)
		refusal := m.putAs(u, dlq, "", dead, deadBody)
		if refusal == 0 {
			return
		}
		obstacle = fmt.Sprintf("%s gave %s", dlq, refusal.Name())
	}
	u.discards = append(u.discards, discard.Event{Reason: discard.Generated, Count: 1, Object: qName,
		Detail: fmt.Sprintf("%s dropped: its queue gave %s, and %s", what, rc.Name(), obstacle)})
}
