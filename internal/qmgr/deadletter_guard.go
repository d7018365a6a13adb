package qmgr

import (
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/auth/retrymark"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/xmitq"
)

// maxNestedLetters limits the dead-letter headers that a put examines. A message with more is marked.
const maxNestedLetters = 16

// markForeignLetter marks a dead letter if the connection's user has neither GET nor PUT on its destination. It examines every nested
// header, because each retry uncovers the next one.
func (c *Conn) markForeignLetter(head *msghead.Head, body []byte) {
	if head.MD.Format != mqi.MQFMT_DEAD_LETTER_HEADER || c.who.Admin || c.has(trustedWithAddresses) && c.opt.Partner == "" || c.onlyMoves {
		return
	}
	md := head.MD
	for depth := 0; md.Format == mqi.MQFMT_DEAD_LETTER_HEADER; depth++ {
		inner, letter, data, err := xmitq.Exhume(&md, body)
		if err != nil { // a retry cannot read it either
			return
		}
		if depth == maxNestedLetters || !c.mayUseDestination(letter.DestQName, letter.DestQMgrName) {
			retrymark.Set(&head.MD)
			return
		}
		md, body = inner, data
	}
}

// markUncheckedLetter marks what a restricted channel dead-letters for a name that cannot be resolved, unless its user has PUT for that
// name. The open has failed before the check of authority, so a retry would otherwise deliver the letter once the name is defined.
func (c *Conn) markUncheckedLetter(md *mqi.MD, to mover.Destination) {
	if !c.isRestrictedChannel() || to.Topic != "" {
		return
	}
	if _, rc := c.m.resolveTarget(to.QMgr, to.Queue); rc != 0 && !c.m.hasAnyAuthority(&c.who, to.Queue, to.QMgr, auth.Put) {
		retrymark.Set(md)
	}
}

// mayUseDestination reports whether the connection's user has GET or PUT on a queue. A consumer may have reached it through an alias or
// a subscription, and so has it open without an authority record for its name.
func (c *Conn) mayUseDestination(qName, qmName string) (may bool) {
	if c.m.isOwnName(qmName) {
		c.eachHandle(func(h *handle) { may = may || h.input && h.queue != nil && h.queue.obj.Name == qName })
	}
	return may || c.m.hasAnyAuthority(&c.who, qName, qmName, auth.Get|auth.Put)
}

// isOwnName reports whether the name of a queue manager in a message means this one.
func (m *Manager) isOwnName(qmName string) bool { return qmName == "" || qmName == m.opt.Name }

// hasAnyAuthority reports whether a user has created a queue, or has one of the wanted authorities for it. Names that cannot be resolved
// are checked as they are, because they may be defined later.
func (m *Manager) hasAnyAuthority(who *auth.Identity, qName, qmName string, wanted auth.Auth) bool {
	need, isCreator := m.PutNeed(qName, qmName, who)
	switch {
	case isCreator:
		return true
	case need == nil && m.isOwnName(qmName):
		need = &access.Need{Type: "QUEUE", Name: qName}
	case need == nil:
		need = &access.Need{Type: "RQMNAME", Name: qmName}
	}
	need.Auth = wanted
	lacks, _ := m.access.Missing(who, need)
	return lacks != wanted
}
