package qmgr

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/auth/replymark"
	"github.com/qmgrd/qmgrd/internal/mqi"
)

// classFlow is graph.ClassFlow, which this layer does not import.
const classFlow Class = "FLOW"

// markForeignReply marks a client's message if its user has neither GET nor PUT on the reply queue. Flows reply with the queue
// manager's authority, and nothing else reads the mark.
func (c *Conn) markForeignReply(md *mqi.MD) {
	// A user who can set ApplIdentityData can also name an administrator, so its value is kept.
	if md.ReplyToQ == "" || c.who.Admin || c.has(trustedWithAddresses) || md.ApplIdentityData != "" || c.m.catalog.Count(classFlow) == 0 {
		return
	}
	queue := c.m.Lookup(ClassQueue, strings.TrimRight(md.ReplyToQ, " \x00"))
	if queue == nil || c.mayReplyTo(&c.who, queue) {
		return
	}
	passesContext := md.UserIdentifier != contextUser(c.who.User)
	if !passesContext || !c.mayReplyTo(c.m.access.ContextIdentity(md.UserIdentifier), queue) {
		md.ApplIdentityData = replymark.For(md.ReplyToQ)
	}
}

// mayReplyTo reports whether a user has created a queue, or has GET or PUT on it or on the target of an alias.
func (c *Conn) mayReplyTo(who *auth.Identity, queue *Object) bool {
	const either = auth.Get | auth.Put
	if queue.CreatedBy(who.User) {
		return true
	}
	names := []string{queue.Name}
	if d := queue.Def(); d != nil && d.Kind == "QALIAS" && d.Get("TARGTYPE") != "TOPIC" {
		names = append(names, d.Get("TARGET"))
	}
	return slices.ContainsFunc(names, func(name string) bool {
		lacks, _ := c.m.access.Missing(who, &access.Need{Type: "QUEUE", Name: name, Auth: either})
		return lacks != either
	})
}
