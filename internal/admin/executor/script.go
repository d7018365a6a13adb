package executor

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
)

// Script runs the commands of one user in order. It has the effect of running them one after another, but lets those that only
// change definitions overlap, so that they share a sync.
//
// The rule: a command waits for the earlier ones before it reads anything that they change. That includes its user's authority.
// A command that reads or changes more than definitions runs alone; if it finds that out late, it is started again.
//
// script_sub.go has the one exception: a new subscription does not wait for its queue and topic object to be created.
type Script struct {
	executor Executor
	id       auth.Identity

	flying   []*Request            // submitted, oldest first. Elements are never overwritten, because publishers read them
	changing map[qmgr.Key]*Request // the last of those that changes each key
}

// runAgain is what a handler returns, before it has changed anything, to be started again after the earlier commands.
var runAgain = &attr.Reply{}

// NewScript begins a script.
func (e Executor) NewScript(id auth.Identity) *Script {
	return &Script{executor: e, id: id, changing: map[qmgr.Key]*Request{}}
}

// Submit implements mqsc.Executor.
func (s *Script) Submit(ctx context.Context, c *attr.Command) mqsc.Pending {
	for len(s.flying) > 0 && s.flying[0].completed.Load() {
		s.forgetOldest()
	}
	for {
		x := s.executor.newRequest(ctx, c, s.id)
		x.script = s
		p := x.start((*Request).run)
		if x.submitted {
			s.remember(x)
		}
		if p.reply != runAgain {
			return p
		}
		if err := s.awaitAll(ctx); err != nil {
			return &pending{x, command.Interrupted(err)}
		}
	}
}

// remember adds a submitted command, under every key by which a later one could read what it changes.
func (s *Script) remember(x *Request) {
	for _, t := range x.change.Transitions() {
		x.changes = append(x.changes, t.Object.Key(), qmgr.Key{Class: t.Object.Class, Name: "*"})
		for _, d := range []*objdef.Def{t.Old, t.New} {
			if k, ok := catalog.Mention(d); ok {
				x.changes = append(x.changes, k)
			}
		}
		if x.holdsUpSubscriptions(t) {
			x.changes = append(x.changes, subscriptionRules)
		}
		if t.Object.Class == objdef.ClassAuthrec && !s.id.Admin {
			x.noteAuthorityChange(access.RecordOf(cmp.Or(t.New, t.Old)))
		}
	}
	for _, k := range x.changes {
		s.changing[k] = x
	}
	s.flying = append(s.flying, x)
}

// noteAuthorityChange makes later commands wait for a record that applies to their user.
func (x *Request) noteAuthorityChange(r auth.Record) {
	switch applies, widely := x.m.Access().AppliesTo(&x.id, r); {
	case widely:
		x.alone = true
	case applies:
		x.changes = append(x.changes, ownAuthority(r.Type, r.Profile))
	}
}

// ownAuthority is the key of what the script's user may do with an object.
func ownAuthority(objType, name string) qmgr.Key {
	return qmgr.Key{Class: "own authority", Name: objType + objdef.KeySep + name}
}

func (s *Script) forgetOldest() {
	oldest := s.flying[0]
	for _, k := range oldest.changes {
		if s.changing[k] == oldest {
			delete(s.changing, k)
		}
	}
	if s.flying = s.flying[1:]; len(s.flying) == 0 {
		s.flying = nil
	}
}

// The following methods accept a nil Script, which stands for a single command. Their errors are those of the context.

// awaitAll completes the commands in flight, in order.
func (s *Script) awaitAll(ctx context.Context) error {
	for s != nil && len(s.flying) > 0 {
		if interrupted, is := errors.AsType[catalog.InterruptedError](s.flying[0].change.Wait(ctx)); is {
			return interrupted.Cause
		}
		s.forgetOldest()
	}
	return nil
}

// awaitChanges is awaitAll if a command in flight changes one of the objects.
func (s *Script) awaitChanges(ctx context.Context, keys ...qmgr.Key) error {
	if s == nil || !slices.ContainsFunc(keys, func(k qmgr.Key) bool { return s.changing[k] != nil }) {
		return nil
	}
	return s.awaitAll(ctx)
}

// admit returns when a command may start. Its own object is then up to date.
func (s *Script) admit(x *Request) error {
	if s == nil {
		return nil
	}
	if len(s.flying) > 0 && (s.flying[len(s.flying)-1].alone || !x.mayOverlap()) {
		if err := s.awaitAll(x.ctx); err != nil {
			return err
		}
	}
	x.alone = !x.mayOverlap() // the earlier command may have been ALTER QMGR
	own := x.ownKey()
	if x.c.Object == "CHANNEL" { // without a type, the name can also be a client-connection channel's
		return s.awaitChanges(x.ctx, own, qmgr.Key{Class: objdef.ClassClntconn, Name: x.c.Name})
	}
	return s.awaitChanges(x.ctx, own)
}

func (x *Request) mayOverlap() bool {
	switch c := x.c; {
	case x.handler != nil:
		return x.handler.SelfContained
	case c.Object == "QMGR", c.Verb != "DEFINE" && c.Verb != "ALTER" && c.Verb != "DELETE":
		return false
	case c.Object == "SUB": // it can have an event queue as its destination
		return c.Name != "" && c.Peek("SUBID") == "" && (c.Verb == "DELETE" || !x.raisesEvents())
	}
	return true
}

// RunAlone is called by a command that turns out to read or change more than definitions, before it has changed anything. If it
// returns a reply, the handler must return that.
func (x *Request) RunAlone() *attr.Reply {
	if x.alone = true; x.script != nil && len(x.script.flying) > 0 {
		return runAgain
	}
	return nil
}

// awaitEarlier lets the command read an object, or with the name "*" a class, as the earlier commands leave it. It may hold latches,
// because a submitted change needs no more. If the context ends, the command goes on with what it reads, but Submit refuses it.
func (x *Request) awaitEarlier(class objdef.Class, name string) {
	x.interrupted = cmp.Or(x.interrupted, x.script.awaitChanges(x.ctx, qmgr.Key{Class: class, Name: name}))
}
