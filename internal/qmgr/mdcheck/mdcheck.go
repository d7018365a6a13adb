// Package mdcheck checks and completes the message descriptor of a put. In its functions, remote says that the message is for
// another queue manager, which may know options that this one does not.
package mdcheck

import "github.com/qmgrd/qmgrd/internal/mqi"

const knownReports = mqi.MQRO_EXCEPTION_WITH_FULL_DATA | mqi.MQRO_EXPIRATION_WITH_FULL_DATA | mqi.MQRO_COA_WITH_FULL_DATA |
	mqi.MQRO_COD_WITH_FULL_DATA | mqi.MQRO_PAN | mqi.MQRO_NAN | mqi.MQRO_ACTIVITY | mqi.MQRO_PASS_MSG_ID |
	mqi.MQRO_PASS_CORREL_ID | mqi.MQRO_DISCARD_MSG | mqi.MQRO_PASS_DISCARD_AND_EXPIRY

const knownFlags = mqi.MQMF_SEGMENTATION_ALLOWED | mqi.MQMF_SEGMENT | mqi.MQMF_LAST_SEGMENT | mqi.MQMF_MSG_IN_GROUP |
	mqi.MQMF_LAST_MSG_IN_GROUP

// A message is in a group, or is a segment, if MQMD.MsgFlags has either of the two flags.
const (
	GroupFlags   = mqi.MQMF_MSG_IN_GROUP | mqi.MQMF_LAST_MSG_IN_GROUP
	SegmentFlags = mqi.MQMF_SEGMENT | mqi.MQMF_LAST_SEGMENT
)

// maxOffset is the highest MQMD.Offset, and the greatest length of a logical message.
const maxOffset = 999999999

// ForPut checks the fields of version 1, and cuts its texts to their lengths. A priority above 9 is kept, with a warning.
func ForPut(md *mqi.MD, remote bool) (warn, fail mqi.RC) {
	switch t := md.MsgType; {
	case t == mqi.MQMT_REQUEST, t == mqi.MQMT_REPLY, t == mqi.MQMT_REPORT, t == mqi.MQMT_DATAGRAM,
		t == mqi.MQMT_MQE_FIELDS, t == mqi.MQMT_MQE_FIELDS_FROM_MQE,
		t >= mqi.MQMT_APPL_FIRST && t <= mqi.MQMT_APPL_LAST:
	default:
		return 0, mqi.MQRC_MSG_TYPE_ERROR
	}
	switch {
	case md.Expiry != mqi.MQEI_UNLIMITED && md.Expiry <= 0:
		return 0, mqi.MQRC_EXPIRY_ERROR
	case md.Feedback < 0 || md.Feedback > mqi.MQFB_APPL_LAST:
		return 0, mqi.MQRC_FEEDBACK_ERROR
	}
	warn, fail = checkReport(md.Report, remote)
	if fail != 0 {
		return 0, fail
	}
	switch p := md.Priority; {
	case p == mqi.MQPRI_PRIORITY_AS_Q_DEF, p >= 0 && p <= 9:
	case p > 9:
		warn = mqi.MQRC_PRIORITY_EXCEEDS_MAXIMUM
	default:
		return 0, mqi.MQRC_PRIORITY_ERROR
	}
	switch md.Persistence {
	case mqi.MQPER_NOT_PERSISTENT, mqi.MQPER_PERSISTENT, mqi.MQPER_PERSISTENCE_AS_Q_DEF:
	default:
		return 0, mqi.MQRC_PERSISTENCE_ERROR
	}
	if md.ReplyToQ == "" && (md.MsgType == mqi.MQMT_REQUEST || md.Report&(mqi.MQRO_EXCEPTION|mqi.MQRO_EXPIRATION|
		mqi.MQRO_COA|mqi.MQRO_COD|mqi.MQRO_PAN|mqi.MQRO_NAN|mqi.MQRO_ACTIVITY) != 0) {
		return 0, mqi.MQRC_MISSING_REPLY_TO_Q
	}
	trimMD(md)
	return warn, 0
}

// checkReport applies the masks that say which unknown report options are accepted.
func checkReport(r int32, remote bool) (warn, fail mqi.RC) {
	for _, base := range [...][2]int32{
		{mqi.MQRO_EXCEPTION, mqi.MQRO_EXCEPTION_WITH_FULL_DATA}, {mqi.MQRO_EXPIRATION, mqi.MQRO_EXPIRATION_WITH_FULL_DATA},
		{mqi.MQRO_COA, mqi.MQRO_COA_WITH_FULL_DATA}, {mqi.MQRO_COD, mqi.MQRO_COD_WITH_FULL_DATA},
	} {
		if r&base[1] != 0 && r&base[0] == 0 {
			return 0, mqi.MQRC_REPORT_OPTIONS_ERROR
		}
	}
	switch unknown := r &^ knownReports; {
	case unknown == 0:
		return 0, 0
	case unknown&mqi.MQRO_REJECT_UNSUP_MASK != 0, unknown&mqi.MQRO_ACCEPT_UNSUP_IF_XMIT_MASK != 0 && !remote:
		return 0, mqi.MQRC_REPORT_OPTIONS_ERROR
	}
	return mqi.MQRC_UNKNOWN_REPORT_OPTION, 0
}

// Version2 checks the fields of version 2 for a message of n bytes, and completes OriginalLength.
func Version2(md *mqi.MD, n int, remote bool) mqi.RC {
	if md.Version < 2 {
		return 0
	}
	unknown := md.MsgFlags &^ knownFlags
	switch {
	case unknown&mqi.MQMF_REJECT_UNSUP_MASK != 0, unknown&mqi.MQMF_ACCEPT_UNSUP_IF_XMIT_MASK != 0 && !remote:
		return mqi.MQRC_MSG_FLAGS_ERROR
	case md.MsgSeqNumber < 1 || md.MsgSeqNumber > 999999999:
		return mqi.MQRC_MSG_SEQ_NUMBER_ERROR
	case md.Offset < 0 || md.Offset > maxOffset:
		return mqi.MQRC_OFFSET_ERROR
	case !originalLength(md, n):
		return mqi.MQRC_ORIGINAL_LENGTH_ERROR
	case n == 0 && md.MsgFlags&SegmentFlags == mqi.MQMF_SEGMENT && md.MsgType != mqi.MQMT_REPORT: // a report need not have data
		return mqi.MQRC_SEGMENT_LENGTH_ZERO
	case md.MsgFlags&SegmentFlags != 0 && int64(md.Offset)+int64(n) > maxOffset:
		return mqi.MQRC_OFFSET_ERROR
	}
	return 0
}

// originalLength sets OriginalLength to the length of a segment. For a report on a segment, it checks the given value.
func originalLength(md *mqi.MD, n int) bool {
	switch seg := md.MsgFlags & SegmentFlags; {
	case seg == 0:
		md.OriginalLength = mqi.MQOL_UNDEFINED
	case md.MsgType != mqi.MQMT_REPORT:
		md.OriginalLength = int32(n)
	case seg == mqi.MQMF_SEGMENT && md.OriginalLength == 0:
		return false
	default:
		return int64(md.OriginalLength) >= int64(n)
	}
	return true
}

// trimMD cuts character fields to the lengths of the structure.
func trimMD(md *mqi.MD) {
	for _, f := range [...]struct {
		s *string
		n int
	}{
		{&md.Format, 8}, {&md.ReplyToQ, 48}, {&md.ReplyToQMgr, 48}, {&md.UserIdentifier, 12}, {&md.ApplIdentityData, 32},
		{&md.PutApplName, 28}, {&md.PutDate, 8}, {&md.PutTime, 8}, {&md.ApplOriginData, 4},
	} {
		*f.s = mqi.Cut(*f.s, f.n)
	}
}

// TakeExtension moves the fields of an MQMDE before the data into a descriptor of version 1, and returns the data after it.
func TakeExtension(md *mqi.MD, body []byte) ([]byte, mqi.RC) {
	if md.Version >= 2 || md.Format != mqi.MQFMT_MD_EXTENSION {
		return body, 0
	}
	e, rest, err := mqi.ParseMDE(body, mqi.Coding{Encoding: md.Encoding, CCSID: mqi.OrDefaultCCSID(md.CodedCharSetID)})
	if err != nil || e.CodedCharSetID <= 0 && e.CodedCharSetID != mqi.MQCCSI_INHERIT {
		return body, mqi.MQRC_MDE_ERROR
	}
	md.Version = 2
	md.GroupID, md.MsgSeqNumber, md.Offset, md.MsgFlags, md.OriginalLength = e.GroupID, e.MsgSeqNumber, e.Offset, e.MsgFlags,
		e.OriginalLength
	if md.Format = e.Format; e.Encoding != 0 {
		md.Encoding = e.Encoding
	}
	if e.CodedCharSetID > 0 {
		md.CodedCharSetID = e.CodedCharSetID
	}
	return rest, 0
}
