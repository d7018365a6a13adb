package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// Whose authority a report is put with. The queue manager lends its own to nobody: a message names its reply-to queue freely,
// and who may not put there does not reach it by a report either.

// putter is who answers for the reports of arrival of a message: whoever puts it, or nil for the user in the message, when
// somebody who may do anything puts it for another: the queue manager itself, a dead-letter handler. more is what he needs
// beside PUT: a report carries the identity of its message on, and another's than his own is only his to pass with PASSID.
func (c *Conn) putter(md *mqi.MD) (who *auth.Identity, more auth.Auth) {
	own := c.who.User != "" && md.UserIdentifier == contextUser(c.who.User)
	switch {
	case c.opt.Partner != "": // a channel reports with its own authority
		return &c.who, 0
	case c.has(trustedWithAddresses), c.who.Admin && !own:
		return nil, 0
	case own, md.UserIdentifier == "":
		return &c.who, 0
	}
	return &c.who, auth.PassID
}

// arrived are the reports of arrival of a message that the connection puts.
func (c *Conn) arrived(head *msghead.Head, body []byte) []*report {
	if head.MD.Report&(mqi.MQRO_COD|mqi.MQRO_EXPIRATION) != 0 {
		c.m.access.GroupLookup(head.MD.UserIdentifier) // so that the getter finds the groups cached
	}
	list := c.m.arrivalReports(head, body)
	for _, r := range list {
		r.who, r.more = c.putter(&head.MD)
	}
	return list
}

// mayPutFor checks the authority for a report, as MQOPEN of its queue for output would. A queue that cannot be put to anyway
// is none of its business. It never waits: MQRC_SECURITY_ERROR means that the answer depends on groups that are not known yet.
func (m *Manager) mayPutFor(op string, r *report) mqi.RC {
	if r.checked {
		return 0
	}
	who := r.who
	if who == nil {
		who = m.access.ContextIdentity(r.head.MD.UserIdentifier)
	}
	n, made, outage := m.reportNeed(r.queue, r.qmgr, who)
	if n == nil {
		r.checked = who.Admin
		return outage
	}
	if r.checked = r.more == 0 && made.by(who.User); r.checked {
		return 0
	}
	n.Auth |= r.more
	lacks, by := m.access.Missing(who, n)
	if r.checked = lacks == 0; r.checked {
		return 0
	}
	if who.GroupsUnknown {
		return mqi.MQRC_SECURITY_ERROR
	}
	if r.refusedBefore {
		return mqi.MQRC_NOT_AUTHORIZED
	}
	e := mqi.Event{Qualifier: mqi.MQRQ_OPEN_NOT_AUTHORIZED, Options: mqi.MQOO_OUTPUT, ObjectType: mqi.MQOT_Q, QName: r.queue,
		ObjectQMgr: r.qmgr, ApplName: m.opt.Name, ApplType: mqi.MQAT_QMGR}
	m.access.Deny(&access.Denial{Op: op, Need: *n, Lacks: lacks, By: by, User: who.User, Event: e})
	return mqi.MQRC_NOT_AUTHORIZED
}

// awaitPutFor is mayPutFor, but waits for the groups of r.who if the answer depends on them.
func (m *Manager) awaitPutFor(ctx context.Context, op string, r *report) mqi.RC {
	rc := m.mayPutFor(op, r)
	if rc == mqi.MQRC_SECURITY_ERROR && m.access.CompleteGroups(ctx, r.who) {
		return m.mayPutFor(op, r)
	}
	return rc
}

// reportNeed is the authority that a put by these names needs, and who made the queue; nil when nothing can be put there.
// outage is not 0 if the names cannot be resolved until the queue-sharing group returns. The caller must then grant nothing.
func (m *Manager) reportNeed(qName, qmName string, who *auth.Identity) (_ *access.Need, _ *maker, outage mqi.RC) {
	if who.Admin {
		return nil, nil, 0
	}
	r, rc := m.resolveTarget(qmName, qName)
	if mover.Classify(rc) == mover.Outage {
		return nil, nil, rc
	}
	if rc != 0 || r.base == nil {
		return nil, nil, 0
	}
	if r.remote && qmName != "" && qmName != m.opt.Name {
		if m.checksQmgrName(r, qmName, who) {
			return &access.Need{Type: "RQMNAME", Name: qmName, Auth: auth.Put}, nil, 0
		}
		return &access.Need{Type: "QUEUE", Name: r.base.Name, Auth: auth.Put}, nil, 0
	}
	if r.path[0].standIn {
		return &access.Need{Type: "QUEUE", Name: m.standInProfile(r, who), Auth: auth.Put}, nil, 0
	}
	return &access.Need{Type: "QUEUE", Name: r.path[0].Name, Auth: auth.Put}, r.path[0].made.Load(), 0
}

// publishedReports leaves of the reports that a publication asks for those that its publisher may have: the copies carry the
// subscribers' identities, which must not vouch for a queue that a stranger chose.
func (c *Conn) publishedReports(head *msghead.Head) {
	const asked = mqi.MQRO_COA_WITH_FULL_DATA | mqi.MQRO_COD_WITH_FULL_DATA | mqi.MQRO_EXPIRATION_WITH_FULL_DATA |
		mqi.MQRO_EXCEPTION_WITH_FULL_DATA
	if head.MD.Report&asked == 0 || c.republishes {
		return
	}
	who, more := c.putter(&head.MD)
	if who == nil {
		who = c.m.access.ContextIdentity(head.MD.UserIdentifier)
	}
	r := &report{head: head, queue: head.MD.ReplyToQ, qmgr: head.MD.ReplyToQMgr, who: who, more: more}
	if c.m.awaitPutFor(c.lookupContext(), "report", r) != 0 {
		head.MD.Report &^= asked
	}
}

// sendReport puts a report in the unit of work. When the reply-to queue cannot take it, or is not for the user, it is
// dead-lettered or dropped: a report never fails the call that made it. One that says
// MQRO_DISCARD_MSG itself, as who asked for it wanted, is dropped at once.
func (m *Manager) sendReport(u *uow, r *report) {
	rc := m.mayPutFor("report", r)
	switch {
	case rc == 0:
		if rc = m.putAs(u, r.queue, r.qmgr, r.head, r.body); r.holdForGroup(m, u, rc) {
			return
		}
	case rc == mqi.MQRC_SECURITY_ERROR && m.holdReport(u, r), r.holdForGroup(m, u, rc):
		return
	case MayDiscard(&r.head.MD, rc):
		m.opt.Log.Warn().Str(obs.FieldAMQ, "AMQ8077W").Str("queue", r.queue).Int32("rc", int32(rc)).
			Msg("report message dropped according to its options: its user is not authorized to put it")
		u.discardMessage(discard.ReportOption, r.queue, &r.head.MD)
		return
	}
	if rc != 0 {
		m.deadLetters.disposeGenerated(u, "report message", undelivered{head: r.head, body: r.body, to: mover.Destination{Queue: r.queue, QMgr: r.qmgr},
			reason: rc, Policy: mover.Policy{Stake: r.stake(rc)}})
	}
}

// stake says whether an undeliverable report is worth the last resort. An exception report may hold all that is left of its
// message, and a persistent one may be a receipt. But a dead letter can be retried with an administrator's authority, so the user's
// own must have been checked, which is impossible for a queue that does not exist.
func (r *report) stake(refusal mqi.RC) mover.Stake {
	md := &r.head.MD
	onlyInforms := md.Feedback == mqi.MQFB_COA || md.Feedback == mqi.MQFB_COD || md.Feedback == mqi.MQFB_EXPIRATION
	authorized := r.checked && (mover.Classify(refusal) != mover.Refused || r.who != nil && r.who.Admin)
	if !authorized || onlyInforms && md.Persistence != mqi.MQPER_PERSISTENT {
		return mover.Expendable
	}
	return mover.CannotWait
}

// MayDiscard reports whether an undeliverable message is discarded instead of dead-lettered. A persistent one is kept if only
// an outage of the directory prevented its delivery.
func MayDiscard(md *mqi.MD, why mqi.RC) bool {
	return md.Report&mqi.MQRO_DISCARD_MSG != 0 && (why != mqi.MQRC_SECURITY_ERROR || md.Persistence != mqi.MQPER_PERSISTENT)
}

// PutNeed returns the authority that who needs to put to a queue, and whether who has it as the queue's creator. It returns nil
// if the names cannot be resolved.
func (m *Manager) PutNeed(qName, qmName string, who *auth.Identity) (need *access.Need, isCreator bool) {
	need, creator, _ := m.reportNeed(qName, qmName, who)
	return need, creator.by(who.User)
}
