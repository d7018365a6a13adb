package xmitq

import (
	"bytes"

	"github.com/qmgrd/qmgrd/internal/mqi"
)

// native is how this queue manager writes its headers.
const native = mqi.Verbatim(mqi.MQENC_NATIVE)

// PubSubID begins every message of distributed publish/subscribe, whatever its format. The digit is the version.
const PubSubID = "QPS1"

// RouteTraceReplies begins the name of the reply queue of dspmqrte. Its trace messages and their reports have that as their ReplyToQ.
const RouteTraceReplies = "AMQ.DSPMQRTE."

// Header is what MQXQH says: where a message goes, and its descriptor. MD has the fields of version 2 too; they travel
// in an MQMDE behind the header when they say anything.
type Header = mqi.XQH

// HeaderLen is how much longer a message becomes on a transmission queue.
func HeaderLen(md *mqi.MD) int {
	if mqi.NeedsMDE(md) {
		return mqi.MQXQH_CURRENT_LENGTH + mqi.MQMDE_CURRENT_LENGTH
	}
	return mqi.MQXQH_CURRENT_LENGTH
}

// AppendHeader appends MQXQH, and MQMDE if it is needed, in this machine's encoding (MQENC_NATIVE). ccsid is the queue
// manager's.
func AppendHeader(dst []byte, h *Header, ccsid int32) []byte {
	return native.AppendXQH(dst, h, ccsid)
}

// ParseHeader takes the header off a message of a transmission queue. encoding is that of the message's own descriptor.
// The rest is the message as it was put; it shares data's memory. A message that does not begin with a whole header is
// refused with 2260, one whose extension is damaged with 2248.
func ParseHeader(msg []byte, encoding int32) (h Header, rest []byte, err error) {
	return mqi.Verbatim(encoding).ParseXQH(msg)
}

// Wrap makes the message that goes to a transmission queue: the descriptor it is put with, and a copy of its data
// behind the header. The caller gives the new descriptor its MsgID; its CorrelID is the message's MsgID. What it asks of reports
// is the message's, but for arrival and delivery, which are its destination's: nothing of that kind may come from here.
func Wrap(md *mqi.MD, data []byte, remoteQ, remoteQMgr string, ccsid int32) (mqi.MD, []byte) {
	hdr := AppendHeader(make([]byte, 0, HeaderLen(md)+len(data)), &Header{RemoteQName: remoteQ, RemoteQMgrName: remoteQMgr, MD: *md}, ccsid)
	out := mqi.DefaultMD()
	out.Report, out.MsgType, out.Feedback = md.Report&^mqi.MQRO_ACCEPT_UNSUP_IF_XMIT_MASK, md.MsgType, md.Feedback
	out.ReplyToQ, out.ReplyToQMgr = md.ReplyToQ, md.ReplyToQMgr
	out.Expiry, out.Priority, out.Persistence = md.Expiry, md.Priority, md.Persistence
	out.CorrelID = md.MsgID
	out.Format, out.CodedCharSetID = mqi.MQFMT_XMIT_Q_HEADER, ccsid
	out.UserIdentifier, out.AccountingToken, out.ApplIdentityData = md.UserIdentifier, md.AccountingToken, md.ApplIdentityData
	out.PutApplType, out.PutApplName, out.ApplOriginData = md.PutApplType, md.PutApplName, md.ApplOriginData
	out.PutDate, out.PutTime = md.PutDate, md.PutTime
	return out, append(hdr, data...)
}

// DeadLetter is what MQDLH says. Encoding, CodedCharSetID and Format describe the data behind it.
type DeadLetter = mqi.DLH

// AppendDeadLetter appends MQDLH in this machine's encoding.
func AppendDeadLetter(dst []byte, d *DeadLetter) []byte {
	return native.AppendDLH(dst, d)
}

// Bury makes the dead-letter message of md: the descriptor it is put with, and the header to put in front of its data.
// d says why and where to; what describes the data is taken from md.
func Bury(md *mqi.MD, d DeadLetter, ccsid int32) (mqi.MD, []byte) {
	d.Encoding, d.CodedCharSetID, d.Format = md.Encoding, md.CodedCharSetID, md.Format
	out := *md
	out.Encoding, out.CodedCharSetID, out.Format = mqi.MQENC_NATIVE, ccsid, mqi.MQFMT_DEAD_LETTER_HEADER
	return out, AppendDeadLetter(nil, &d)
}

// ParseDeadLetter takes MQDLH off a message of the dead-letter queue. encoding is that of its descriptor. A message that
// does not begin with a whole MQDLH is refused with 2141.
func ParseDeadLetter(msg []byte, encoding int32) (d DeadLetter, rest []byte, err error) {
	return mqi.Verbatim(encoding).ParseDLH(msg)
}

// Exhume is the inverse of Bury: the descriptor and the data of the message as it was. It also reads a header that an
// application, or a channel with CONVERT(YES), has written in EBCDIC.
func Exhume(md *mqi.MD, msg []byte) (mqi.MD, DeadLetter, []byte, error) {
	d, rest, err := ParseDeadLetter(msg, md.Encoding)
	if bytes.HasPrefix(msg, ebcdicDLH) {
		d, rest, err = mqi.ParseDLH(msg, mqi.Coding{Encoding: md.Encoding, CCSID: md.CodedCharSetID})
	}
	if err != nil {
		return mqi.MD{}, d, nil, err
	}
	out := *md
	if out.Encoding, out.Format = d.Encoding, d.Format; d.CodedCharSetID != mqi.MQCCSI_INHERIT {
		out.CodedCharSetID = d.CodedCharSetID
	}
	return out, d, rest, nil
}

// ebcdicDLH is "DLH " in EBCDIC.
var ebcdicDLH = []byte{0xC4, 0xD3, 0xC8, 0x40}
