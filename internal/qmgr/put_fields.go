package qmgr

import (
	"strconv"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/mdcheck"
)

// The fields of a message that the queue manager fills in.

// fillHead starts the header of a new message from the caller's descriptor, sets its context and checks it.
func (c *Conn) fillHead(head *msghead.Head, h *handle, md *mqi.MD, pmo *mqi.PMO, now time.Time) (warn, fail mqi.RC) {
	*head = msghead.Head{MD: *md}
	if h.topic == nil { // the copies of a publication get theirs when they are made
		head.Serial = c.serialForPut()
	}
	if pmo.Options&mqi.MQPMO_MD_FOR_OUTPUT_ONLY != 0 {
		head.MD = mqi.DefaultMD()
		head.MD.Version = md.Version
	}
	if rc := c.setContext(h, &head.MD, pmo, now); rc != 0 {
		return 0, rc
	}
	return mdcheck.ForPut(&head.MD, h.res.remote)
}

// defaults are DEFPRTY and DEFPSIST, which the first definition in the path decides.
func (r *resolved) defaults() (priority int32, persistent bool) {
	if q := r.path[0].Queue; q != nil {
		cfg := q.cfg.Load()
		return int32(cfg.defPrty), cfg.defPersist
	}
	d := r.first()
	return int32(objdef.NumAttr(d, "DEFPRTY", 0)), d.Get("DEFPSIST") == "YES"
}

// complete fills in the identifiers, the defaults of the queue and the time of expiry.
func (c *Conn) complete(h *handle, head *msghead.Head, pmo *mqi.PMO, now time.Time) {
	md := &head.MD
	priority, persistent := h.res.defaults()
	if pmo.Options&mqi.MQPMO_NEW_MSG_ID != 0 || md.MsgID.IsZero() {
		md.MsgID = c.m.newID("AMQ ")
	}
	if pmo.Options&mqi.MQPMO_NEW_CORREL_ID != 0 {
		md.CorrelID = c.m.newID("AMQ ")
	}
	if md.Priority == mqi.MQPRI_PRIORITY_AS_Q_DEF {
		md.Priority = priority
	}
	if md.Persistence == mqi.MQPER_PERSISTENCE_AS_Q_DEF {
		md.Persistence = mqi.MQPER_NOT_PERSISTENT
		if persistent {
			md.Persistence = mqi.MQPER_PERSISTENT
		}
	}
	c.characters(md)
	c.replyTo(md)
	c.place(md)
	md.BackoutCount = 0
	head.PutNanos = now.UnixNano()
	head.Expire = msghead.ExpiryAt(now, md.Expiry)
}

// characters fills the character set of the data, where it is said to be the queue manager's or that of the descriptor.
func (c *Conn) characters(md *mqi.MD) {
	if md.CodedCharSetID == mqi.MQCCSI_Q_MGR || md.CodedCharSetID == mqi.MQCCSI_INHERIT {
		md.CodedCharSetID = c.m.ccsid()
	}
}

// deliverAt is the place in the delivery order that a priority stands for: one above the highest stays in the descriptor, and
// counts as the highest.
func deliverAt(priority int32) uint8 { return uint8(max(0, min(priority, 9))) }

// memberFlags adds to the flag of a last one that it is one: the copy that is sent says both.
func memberFlags(f int32) int32 {
	if f&mqi.MQMF_LAST_MSG_IN_GROUP != 0 {
		f |= mqi.MQMF_MSG_IN_GROUP
	}
	if f&mqi.MQMF_LAST_SEGMENT != 0 {
		f |= mqi.MQMF_SEGMENT
	}
	return f
}

// place fills where in a group and a logical message this one stands. One in no group has number 1, one that is no segment offset 0.
func (c *Conn) place(md *mqi.MD) {
	if md.Version < 2 {
		md.GroupID, md.MsgSeqNumber, md.Offset, md.MsgFlags, md.OriginalLength = mqi.ID{}, 1, 0, 0, -1
		return
	}
	md.MsgFlags = memberFlags(md.MsgFlags)
	inGroup, segment := md.MsgFlags&mqi.MQMF_MSG_IN_GROUP != 0, md.MsgFlags&mqi.MQMF_SEGMENT != 0
	switch {
	case !inGroup && !segment && md.MsgFlags&mqi.MQMF_SEGMENTATION_ALLOWED == 0:
		md.GroupID = mqi.ID{}
	case md.GroupID.IsZero():
		md.GroupID = c.m.newID("AMQ ")
	}
	if !inGroup {
		md.MsgSeqNumber = 1
	}
	if !segment {
		md.Offset = 0
	}
}

// replyTo fills ReplyToQMgr, through a reply-to alias when ReplyToQ names a remote definition.
func (c *Conn) replyTo(md *mqi.MD) {
	if md.ReplyToQMgr != "" {
		return
	}
	md.ReplyToQMgr = c.m.opt.Name
	if md.ReplyToQ == "" {
		return
	}
	if o := c.m.Lookup(ClassQueue, md.ReplyToQ); o != nil && o.Def().Kind == "QREMOTE" {
		if d := o.Def(); d.Get("RNAME") != "" {
			md.ReplyToQ = d.Get("RNAME")
			if q := d.Get("RQMNAME"); q != "" {
				md.ReplyToQMgr = q
			}
		}
	}
}

// output copies to the caller what a put returns. The character set stays as the caller gave it.
func output(to, from *mqi.MD) {
	to.MsgID, to.CorrelID = from.MsgID, from.CorrelID
	to.Priority, to.Persistence = from.Priority, from.Persistence
	to.UserIdentifier, to.AccountingToken, to.ApplIdentityData = from.UserIdentifier, from.AccountingToken,
		from.ApplIdentityData
	to.PutApplType, to.PutApplName, to.PutDate, to.PutTime, to.ApplOriginData = from.PutApplType, from.PutApplName,
		from.PutDate, from.PutTime, from.ApplOriginData
	if to.Version >= 2 {
		// MsgFlags stay as the application set them.
		to.GroupID, to.MsgSeqNumber, to.Offset = from.GroupID, from.MsgSeqNumber, from.Offset
	}
}

// acctUnixNumericID is the type of an accounting token that holds a numeric user id (last byte of the token).
const acctUnixNumericID = 6

// setContext gives the message its identity and origin context, after checking that the handle may have them so.
func (c *Conn) setContext(h *handle, md *mqi.MD, pmo *mqi.PMO, now time.Time) mqi.RC {
	const (
		setAll   = mqi.MQOO_SET_ALL_CONTEXT
		setID    = setAll | mqi.MQOO_SET_IDENTITY_CONTEXT
		passAll  = setAll | mqi.MQOO_PASS_ALL_CONTEXT
		passID   = setID | passAll | mqi.MQOO_PASS_IDENTITY_CONTEXT
		contexts = putContexts
	)
	given := *md
	c.identityContext(md)
	c.originContext(md, now)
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

func (c *Conn) originContext(md *mqi.MD, now time.Time) {
	md.PutApplType = c.opt.ApplType
	md.PutApplName = mqi.Cut(c.opt.ApplName, mqi.MQ_PUT_APPL_NAME_LENGTH)
	md.PutDate, md.PutTime = c.m.stamps.Of(now)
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
