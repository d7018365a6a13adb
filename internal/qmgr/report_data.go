package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// A report has the authority of the user in its message, whom a channel's partner chooses. So that a restricted channel cannot use reports
// to get its data onto other queues, its messages lose their requests for data, unless the reports return towards the partner.

const (
	reportsWithData = (mqi.MQRO_COA_WITH_FULL_DATA | mqi.MQRO_COD_WITH_FULL_DATA | mqi.MQRO_EXPIRATION_WITH_FULL_DATA |
		mqi.MQRO_EXCEPTION_WITH_FULL_DATA) &^ (mqi.MQRO_COA | mqi.MQRO_COD | mqi.MQRO_EXPIRATION | mqi.MQRO_EXCEPTION)

	// restrictedEnvelope is the ApplOriginData of a publication's envelope that has arrived over a restricted channel.
	// Its ReplyToQMgr is then the channel's partner.
	restrictedEnvelope = "MCAU"
)

// isRestrictedChannel reports whether the connection is that of a message channel that has only the authority granted to its user.
func (c *Conn) isRestrictedChannel() bool {
	return c.opt.Partner != "" && !c.who.Admin && !c.who.NoMCAUser
}

// withholdReportData makes the reports of a channel's message carry no data, if the channel's user may not put to its reply queue.
func (c *Conn) withholdReportData(md *mqi.MD) {
	if md.Report&reportsWithData == 0 || c.opt.Partner == "" || c.who.Admin {
		return
	}
	r, rc := c.m.resolveTarget(md.ReplyToQMgr, md.ReplyToQ)
	switch {
	case rc != 0 && !c.m.isOwnName(md.ReplyToQMgr): // a queue manager further on may have a route
	case rc == 0 && r.remote && (c.who.NoMCAUser || c.m.leadsTowards(r, c.opt.Partner)):
	case !c.m.hasAnyAuthority(&c.who, md.ReplyToQ, md.ReplyToQMgr, auth.Put):
		md.Report &^= reportsWithData
	}
}

// leadsTowards reports whether a remote queue is on a partner, or is reached through the same transmission queue.
func (m *Manager) leadsTowards(remote *resolved, partner string) bool {
	if remote.qmName == partner {
		return true
	}
	back, rc := m.resolveTarget(partner, remote.qName)
	return rc == 0 && back.remote && back.base == remote.base
}

// markRestrictedEnvelope records in a publication's envelope that a restricted channel has put it, because the publication's own report
// options are inside.
func (c *Conn) markRestrictedEnvelope(md *mqi.MD, to *resolved) {
	if c.isRestrictedChannel() && !to.remote && to.qName == PublicationQueue {
		md.ApplOriginData, md.ReplyToQMgr = restrictedEnvelope, c.opt.Partner
	}
}

// WithholdReportData makes the reports of a publication carry no data if a restricted channel has put its envelope, unless they return
// towards that channel's partner.
func (m *Manager) WithholdReportData(p *RemotePublication, envelope *mqi.MD) {
	md := &p.head.MD
	if md.Report&reportsWithData == 0 || envelope.ApplOriginData != restrictedEnvelope {
		return
	}
	r, rc := m.resolveTarget(md.ReplyToQMgr, md.ReplyToQ)
	if rc != 0 || !r.remote || !m.leadsTowards(r, envelope.ReplyToQMgr) {
		md.Report &^= reportsWithData
	}
}
