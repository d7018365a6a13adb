package qmgr

import (
	"strconv"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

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
