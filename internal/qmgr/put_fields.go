package qmgr

import (
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/mdcheck"
)

// The fields of a message that the queue manager fills in.

// fillHead starts the header of a new message from the caller's descriptor, sets its context and checks it.
func (c *Conn) fillHead(head *msghead.Head, h *handle, md *mqi.MD, pmo *mqi.PMO, now time.Time) (warn, fail mqi.RC) {
	*head = msghead.Head{MD: *md}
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
