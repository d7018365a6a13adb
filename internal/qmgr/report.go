package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/partnermark"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/delaymsg"
	"github.com/qmgrd/qmgrd/internal/qmgr/mdcheck"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// report is a report message on its way to the reply-to queue of the message it tells about.
type report struct {
	head  *msghead.Head
	body  []byte
	queue string
	qmgr  string

	who     *auth.Identity // whose authority it needs; nil: the user's in its context
	more    auth.Auth      // beside PUT
	checked bool           // its authority has been checked, and suffices

	held   bool   // it comes from the staging queue
	outage mqi.RC // why a held report must stay there

	refusedBefore bool // a lack of authority has been logged already
}

// reportData is how much of the message a report with data carries.
const reportData = 100

// expiredReport is how long, in tenths of a second, a report lasts that a message has expired and that is to expire as that does.
const expiredReport = 600

// wantsReport says whether the queue must look at the message's descriptor when it is got or expires.
func wantsReport(r int32) bool { return r&(mqi.MQRO_COD|mqi.MQRO_EXPIRATION) != 0 }

// arrivalReports, deliveryReports and expiryReports make the COA, COD and expiration reports a message asks for.
func (m *Manager) arrivalReports(h *msghead.Head, body []byte) []*report {
	return m.reports(h, body, mqi.MQRO_COA, mqi.MQRO_COA_WITH_FULL_DATA, mqi.MQFB_COA)
}

func (m *Manager) deliveryReports(h *msghead.Head, body []byte) []*report {
	if h.MD.Format == mqi.MQFMT_DEAD_LETTER_HEADER { // it has not reached its destination
		return nil
	}
	return m.reports(h, body, mqi.MQRO_COD, mqi.MQRO_COD_WITH_FULL_DATA, mqi.MQFB_COD)
}

// expiryReports on a transmission queue tell about the message itself, not about its envelope. On other queues an envelope is the
// sender's data, which must not choose the user whose authority the report has.
func expiryReports(q *Queue, h *msghead.Head, body []byte) []*report {
	m := q.m
	if h.MD.Format == delaymsg.Format && q.obj.Name == delaymsg.Queue {
		if out, data, _, err := delaymsg.Unwrap(h, body); err == nil {
			h, body = out, data
		}
	}
	if h.MD.Format == mqi.MQFMT_XMIT_Q_HEADER && q.cfg.Load().xmitq {
		if x, rest, err := xmitq.ParseHeader(body, h.MD.Encoding); err == nil {
			h, body = &msghead.Head{MD: x.MD, Expire: h.Expire}, rest
		}
	}
	return m.reports(h, body, mqi.MQRO_EXPIRATION, mqi.MQRO_EXPIRATION_WITH_FULL_DATA, mqi.MQFB_EXPIRATION)
}

func (m *Manager) reports(h *msghead.Head, body []byte, want, full, feedback int32) []*report {
	md := &h.MD
	if md.Report&want == 0 || md.ReplyToQ == "" {
		return nil
	}
	r := &report{head: &msghead.Head{MD: mqi.DefaultMD(), Serial: m.newSerial()}, queue: md.ReplyToQ, qmgr: md.ReplyToQMgr}
	to := &r.head.MD
	to.MsgType = mqi.MQMT_REPORT
	to.Feedback = feedback
	to.Priority, to.Persistence = md.Priority, md.Persistence
	to.MsgID = m.newID("AMQ ")
	if md.Report&mqi.MQRO_PASS_MSG_ID != 0 {
		to.MsgID = md.MsgID
	}
	to.CorrelID = md.MsgID
	if md.Report&mqi.MQRO_PASS_CORREL_ID != 0 {
		to.CorrelID = md.CorrelID
	}
	if md.Report&mqi.MQRO_PASS_DISCARD_AND_EXPIRY != 0 {
		to.Report = md.Report & mqi.MQRO_DISCARD_MSG
		if r.head.Expire = h.Expire; feedback == mqi.MQFB_EXPIRATION { // no time is left of its message's
			r.head.Expire = msghead.ExpiryAt(m.opt.Clock.Now(), expiredReport)
		}
		to.Expiry = msghead.ExpiryLeft(m.opt.Clock.Now(), r.head.Expire)
	}
	to.Version, to.GroupID, to.MsgSeqNumber, to.Offset = md.Version, md.GroupID, md.MsgSeqNumber, md.Offset
	to.MsgFlags, to.OriginalLength = md.MsgFlags, md.OriginalLength
	if md.MsgFlags&mdcheck.SegmentFlags != 0 && to.OriginalLength < 0 { // so that who sent the segments knows which are confirmed
		to.OriginalLength = int32(len(body))
	}
	to.UserIdentifier, to.AccountingToken, to.ApplIdentityData = md.UserIdentifier, md.AccountingToken,
		md.ApplIdentityData
	to.CodedCharSetID = m.ccsid()
	to.ReplyToQMgr = m.opt.Name
	// The bits above want say how much data: none, the first 100 bytes, all.
	if data := md.Report & full &^ want; data != 0 {
		r.body = body
		if n := mqi.HeadersLength(md, body) + reportData; data != full&^want && len(body) > n {
			r.body = body[:n]
		}
		to.Format, to.CodedCharSetID, to.Encoding = md.Format, md.CodedCharSetID, md.Encoding
		r.body = partnermark.ApplyToReport(to, r.body)
	}
	now := m.opt.Clock.Now()
	to.PutApplType, to.PutApplName = mqi.MQAT_QMGR, mqi.Cut(m.opt.Name, mqi.MQ_PUT_APPL_NAME_LENGTH)
	to.PutDate, to.PutTime = msghead.PutDateTime(now)
	r.head.PutNanos = now.UnixNano()
	return []*report{r}
}
