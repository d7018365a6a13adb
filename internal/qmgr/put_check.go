package qmgr

import (
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// roKnown are the report options there are. The masks say what happens to the others.
const roKnown = mqi.MQRO_EXCEPTION_WITH_FULL_DATA | mqi.MQRO_EXPIRATION_WITH_FULL_DATA | mqi.MQRO_COA_WITH_FULL_DATA |
	mqi.MQRO_COD_WITH_FULL_DATA | mqi.MQRO_PAN | mqi.MQRO_NAN | mqi.MQRO_ACTIVITY | mqi.MQRO_PASS_MSG_ID |
	mqi.MQRO_PASS_CORREL_ID | mqi.MQRO_DISCARD_MSG | mqi.MQRO_PASS_DISCARD_AND_EXPIRY

// acctUnixNumericID is the type of an accounting token that holds a numeric user id (last byte of the token).
const acctUnixNumericID = 6

const mfKnown = mqi.MQMF_SEGMENTATION_ALLOWED | mqi.MQMF_SEGMENT | mqi.MQMF_LAST_SEGMENT | mqi.MQMF_MSG_IN_GROUP |
	mqi.MQMF_LAST_MSG_IN_GROUP

// maxOffset is the highest MQMD.Offset, and where a logical message ends at the latest.
const maxOffset = 999999999

// checkPutMD checks a message descriptor for a put. A priority above the highest stays in the field, with a warning:
// it counts as the highest. remote says that the message is for another queue manager.
func checkPutMD(md *mqi.MD, remote bool) (warn, fail mqi.RC) {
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

// checkReport refuses what is unknown of some options; others are accepted, and a third kind is when another queue manager, which may
// know them, is to get the message.
func checkReport(r int32, remote bool) (warn, fail mqi.RC) {
	for _, base := range [...][2]int32{
		{mqi.MQRO_EXCEPTION, mqi.MQRO_EXCEPTION_WITH_FULL_DATA}, {mqi.MQRO_EXPIRATION, mqi.MQRO_EXPIRATION_WITH_FULL_DATA},
		{mqi.MQRO_COA, mqi.MQRO_COA_WITH_FULL_DATA}, {mqi.MQRO_COD, mqi.MQRO_COD_WITH_FULL_DATA},
	} {
		if r&base[1] != 0 && r&base[0] == 0 {
			return 0, mqi.MQRC_REPORT_OPTIONS_ERROR
		}
	}
	switch unknown := r &^ roKnown; {
	case unknown == 0:
		return 0, 0
	case unknown&mqi.MQRO_REJECT_UNSUP_MASK != 0, unknown&mqi.MQRO_ACCEPT_UNSUP_IF_XMIT_MASK != 0 && !remote:
		return 0, mqi.MQRC_REPORT_OPTIONS_ERROR
	}
	return mqi.MQRC_UNKNOWN_REPORT_OPTION, 0
}

// checkV2 checks the fields of version 2 for a message of n bytes, and completes OriginalLength. remote says that the message is for
// another queue manager.
func checkV2(md *mqi.MD, n int, remote bool) mqi.RC {
	if md.Version < 2 {
		return 0
	}
	unknown := md.MsgFlags &^ mfKnown
	switch {
	case unknown&mqi.MQMF_REJECT_UNSUP_MASK != 0, unknown&mqi.MQMF_ACCEPT_UNSUP_IF_XMIT_MASK != 0 && !remote:
		return mqi.MQRC_MSG_FLAGS_ERROR
	case md.MsgSeqNumber < 1 || md.MsgSeqNumber > 999999999:
		return mqi.MQRC_MSG_SEQ_NUMBER_ERROR
	case md.Offset < 0 || md.Offset > maxOffset:
		return mqi.MQRC_OFFSET_ERROR
	case !originalLength(md, n):
		return mqi.MQRC_ORIGINAL_LENGTH_ERROR
	case n == 0 && md.MsgFlags&segmentFlags == mqi.MQMF_SEGMENT && md.MsgType != mqi.MQMT_REPORT: // a report need not have data
		return mqi.MQRC_SEGMENT_LENGTH_ZERO
	case md.MsgFlags&segmentFlags != 0 && int64(md.Offset)+int64(n) > maxOffset:
		return mqi.MQRC_OFFSET_ERROR
	}
	return 0
}

// originalLength completes OriginalLength, which says something of segments only: how long they are, and in reports on them how long
// the segment was that the report tells about.
func originalLength(md *mqi.MD, n int) bool {
	switch seg := md.MsgFlags & segmentFlags; {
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
		*f.s = cut(*f.s, f.n)
	}
}

// cut shortens a text to n bytes at most, between characters.
func cut(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n]
}

// setContext gives the message its identity and origin context, after checking that the handle may have them so.
func (c *Conn) setContext(h *handle, md *mqi.MD, pmo *mqi.PMO) mqi.RC {
	const (
		setAll   = mqi.MQOO_SET_ALL_CONTEXT
		setID    = setAll | mqi.MQOO_SET_IDENTITY_CONTEXT
		passAll  = setAll | mqi.MQOO_PASS_ALL_CONTEXT
		passID   = setID | passAll | mqi.MQOO_PASS_IDENTITY_CONTEXT
		contexts = putContexts
	)
	given := *md
	c.identityContext(md)
	c.originContext(md)
	switch pmo.Options & contexts {
	case mqi.MQPMO_NO_CONTEXT:
		copyIdentity(md, &mqi.MD{})
		copyOrigin(md, &mqi.MD{})
	case mqi.MQPMO_SET_IDENTITY_CONTEXT:
		if h.opts&setID == 0 {
			return mqi.MQRC_NOT_OPEN_FOR_SET_IDENT
		}
		copyIdentity(md, &given)
	case mqi.MQPMO_SET_ALL_CONTEXT:
		if h.opts&setAll == 0 {
			return mqi.MQRC_NOT_OPEN_FOR_SET_ALL
		}
		copyIdentity(md, &given)
		copyOrigin(md, &given)
	case mqi.MQPMO_PASS_IDENTITY_CONTEXT, mqi.MQPMO_PASS_ALL_CONTEXT:
		all := pmo.Options&mqi.MQPMO_PASS_ALL_CONTEXT != 0
		switch {
		case all && h.opts&passAll == 0:
			return mqi.MQRC_NOT_OPEN_FOR_PASS_ALL
		case !all && h.opts&passID == 0:
			return mqi.MQRC_NOT_OPEN_FOR_PASS_IDENT
		}
		from, rc := c.passed(Handle(pmo.Context))
		if rc != 0 {
			return rc
		}
		copyIdentity(md, from)
		if all {
			copyOrigin(md, from)
		}
	}
	return 0
}

// passed returns the context saved by another handle of the connection.
func (c *Conn) passed(n Handle) (*mqi.MD, mqi.RC) {
	c.mu.Lock()
	h := c.handles[n]
	c.mu.Unlock()
	switch {
	case h == nil || h.opts&mqi.MQOO_SAVE_ALL_CONTEXT == 0:
		return nil, mqi.MQRC_CONTEXT_HANDLE_ERROR
	case h.saved == nil || !h.saved.valid:
		return nil, mqi.MQRC_CONTEXT_NOT_AVAILABLE
	}
	return &h.saved.md, 0
}

// UnknownUser stands in messages for a user whose name is too long for the descriptor, as in the vendor's product. Cut to its
// first 12 characters such a name might be somebody else's. It is the name of nobody: there are no rights for it.
const UnknownUser = auth.UnknownUser

// contextUser is a user's name as messages carry it.
func contextUser(user string) string {
	if len(user) > mqi.MQ_USER_ID_LENGTH {
		return UnknownUser
	}
	return user
}

func (c *Conn) identityContext(md *mqi.MD) {
	md.UserIdentifier = contextUser(c.who.User)
	md.AccountingToken = mqi.Account{}
	if c.who.UID >= 0 {
		if c.token == (mqi.Account{}) {
			uid := strconv.Itoa(c.who.UID)
			c.token[0] = byte(len(uid))
			copy(c.token[1:], uid)
			c.token[31] = acctUnixNumericID
		}
		md.AccountingToken = c.token
	}
	md.ApplIdentityData = ""
}

func (c *Conn) originContext(md *mqi.MD) {
	md.PutApplType = c.opt.ApplType
	md.PutApplName = cut(c.opt.ApplName, mqi.MQ_PUT_APPL_NAME_LENGTH)
	md.PutDate, md.PutTime = c.m.stamps.Of(c.m.opt.Clock.Now())
	md.ApplOriginData = ""
}

func copyIdentity(to, from *mqi.MD) {
	to.UserIdentifier, to.AccountingToken, to.ApplIdentityData = from.UserIdentifier, from.AccountingToken,
		from.ApplIdentityData
}

func copyOrigin(to, from *mqi.MD) {
	to.PutApplType, to.PutApplName, to.PutDate, to.PutTime, to.ApplOriginData = from.PutApplType, from.PutApplName,
		from.PutDate, from.PutTime, from.ApplOriginData
}

const (
	putKnown = mqi.MQPMO_SYNCPOINT | mqi.MQPMO_NO_SYNCPOINT | mqi.MQPMO_DEFAULT_CONTEXT | mqi.MQPMO_NEW_MSG_ID |
		mqi.MQPMO_NEW_CORREL_ID | mqi.MQPMO_PASS_IDENTITY_CONTEXT | mqi.MQPMO_PASS_ALL_CONTEXT |
		mqi.MQPMO_SET_IDENTITY_CONTEXT | mqi.MQPMO_SET_ALL_CONTEXT | mqi.MQPMO_ALTERNATE_USER_AUTHORITY |
		mqi.MQPMO_FAIL_IF_QUIESCING | mqi.MQPMO_NO_CONTEXT | mqi.MQPMO_LOGICAL_ORDER | mqi.MQPMO_ASYNC_RESPONSE |
		mqi.MQPMO_SYNC_RESPONSE | mqi.MQPMO_RESOLVE_LOCAL_Q | mqi.MQPMO_WARN_IF_NO_SUBS_MATCHED |
		mqi.MQPMO_RETAIN | mqi.MQPMO_MD_FOR_OUTPUT_ONLY | mqi.MQPMO_SCOPE_QMGR | mqi.MQPMO_SUPPRESS_REPLYTO |
		mqi.MQPMO_NOT_OWN_SUBS

	putContexts = mqi.MQPMO_DEFAULT_CONTEXT | mqi.MQPMO_NO_CONTEXT | mqi.MQPMO_PASS_IDENTITY_CONTEXT |
		mqi.MQPMO_PASS_ALL_CONTEXT | mqi.MQPMO_SET_IDENTITY_CONTEXT | mqi.MQPMO_SET_ALL_CONTEXT
)

// checkPutOptions checks MQPMO_* for themselves and against the handle.
func (c *Conn) checkPutOptions(op string, h *handle, pmo *mqi.PMO) mqi.RC {
	o := pmo.Options
	switch {
	case pmo.Version < 1 || pmo.Version > 3:
		return mqi.MQRC_PMO_ERROR
	case o&^putKnown != 0,
		bits(o&(mqi.MQPMO_SYNCPOINT|mqi.MQPMO_NO_SYNCPOINT)) > 1,
		bits(o&(mqi.MQPMO_ASYNC_RESPONSE|mqi.MQPMO_SYNC_RESPONSE)) > 1,
		bits(o&putContexts) > 1,
		op == "MQPUT" && o&mqi.MQPMO_ALTERNATE_USER_AUTHORITY != 0, // that is for who opens
		op == "MQPUT1" && o&mqi.MQPMO_LOGICAL_ORDER != 0,
		o&mqi.MQPMO_RETAIN != 0 && h.topic == nil:
		return mqi.MQRC_OPTIONS_ERROR
	case pmo.Version >= 3 && (pmo.Action < mqi.MQACTP_NEW || pmo.Action > mqi.MQACTP_REPORT):
		return mqi.MQRC_ACTION_ERROR
	case h.opts&mqi.MQOO_OUTPUT == 0:
		return mqi.MQRC_NOT_OPEN_FOR_OUTPUT
	case h.queue == nil && h.topic == nil && h.list == nil:
		return mqi.MQRC_HOBJ_ERROR
	case h.checkRecords(pmo) != 0:
		return h.checkRecords(pmo)
	case o&mqi.MQPMO_FAIL_IF_QUIESCING != 0 && c.quiescing() != 0:
		return c.quiescing()
	}
	return 0
}

// putAllowed checks PUT(DISABLED) of every definition in the path.
func (r *resolved) putAllowed() mqi.RC {
	for _, o := range r.path {
		inhibited := false
		if o.Queue != nil {
			inhibited = o.Queue.cfg.Load().putInhibited
		} else if !o.standIn {
			inhibited = o.Def().Get("PUT") == "DISABLED"
		}
		if inhibited {
			return mqi.MQRC_PUT_INHIBITED
		}
	}
	return 0
}

// checkLength compares with MAXMSGL of the queue and the queue manager. On a transmission queue room is left for the
// header. limit is not 0 when the message must be cut into segments of at most that length.
func (c *Conn) checkLength(h *handle, md *mqi.MD, n int) (limit int, rc mqi.RC) {
	room := min(h.queue.cfg.Load().maxMsgL, math.MaxInt32)
	rc = mqi.MQRC_MSG_TOO_BIG_FOR_Q
	if all := c.m.limits().maxMsgL; all < room {
		room, rc = all, mqi.MQRC_MSG_TOO_BIG_FOR_Q_MGR
	}
	if h.res.remote {
		room -= xmitq.HeaderLen(md)
	}
	switch {
	case n <= room:
		return 0, 0
	case md.Version >= 2 && md.MsgFlags&mqi.MQMF_SEGMENTATION_ALLOWED != 0 && room >= segmentUnit:
		return room, 0
	}
	return 0, rc
}
