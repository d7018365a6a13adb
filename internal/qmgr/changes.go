package qmgr

import (
	"cmp"
	"context"
	"strings"

	"github.com/qmgrd/qmgrd/internal/changelog"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// What the core tells the change log.

// actor returns who runs a command. The interface that received it has put the origin in the context, and also the user
// if the queue manager acts for one.
func (x *exec) actor() changelog.Actor {
	a := changelog.ActorOf(x.ctx)
	a.User = cmp.Or(strings.TrimSpace(a.User), strings.TrimSpace(x.id.User), x.m.opt.User)
	switch {
	case a.Origin != "":
	case x.replica:
		a.Origin = "queue-sharing group"
	case x.id.Origin == "" || x.id.Origin == "qmgr":
		a.Origin = "queue manager"
	default:
		a.Origin = x.id.Origin
	}
	return a
}

// actor returns the connection as the maker of a change by an MQI call.
func (c *Conn) actor(call string) changelog.Actor {
	return changelog.Actor{User: c.who.User, Origin: call, Application: c.opt.ApplName, Address: c.opt.ConnName, PID: c.opt.PID,
		Connection: hexOf(string(c.id[16:]))}
}

func (c *Conn) withActor(ctx context.Context, call string) context.Context {
	return changelog.WithActor(ctx, c.actor(call))
}

// LogChange records a change that the command has made outside the queue manager's own definitions.
func (r *Request) LogChange(old, next *Def) { r.x.m.opt.Changes.Definition(r.x.actor(), old, next, 0) }

// LogDiscard records that the command has discarded messages of an object.
func (r *Request) LogDiscard(kind, name string, messages int) {
	r.x.m.opt.Changes.Discarded(r.x.actor(), kind, name, messages)
}

// Actor returns who runs the command, for further commands that it causes.
func (r *Request) Actor() changelog.Actor { return r.x.actor() }

// countRetained returns how many retained publications a filter matches.
func countRetained(tree *pubsub.Tree, f *pubsub.Filter) (n int) {
	for p := (pubsub.Page{}); !p.Done(); {
		var page []pubsub.RetainedAt
		page, p = tree.RetainedMatching(f, p)
		n += len(page)
	}
	return n
}
