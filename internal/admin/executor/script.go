package executor

import (
	"context"
	"errors"
	"slices"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
)

// Script runs the commands of one user in order. It has the effect of running them one after another, but lets some overlap
// so that they share a sync.
//
// The rule: a command runs alone, unless it reads and changes nothing but its own definition. Commands that overlap name
// different objects, and take effect in their order. A command that finds that it needs more is started again, alone.
//
// Subscriptions read many definitions, so they overlap only with each other, and only while they put no message.
type Script struct {
	executor Executor
	id       auth.Identity

	lane    lane                 // of the commands in flight
	flying  []*Request           // submitted, oldest first
	latched map[qmgr.Key]bool    // by those
	classes map[objdef.Class]int // how many of these each class has
}

// lane is a set of commands that may overlap each other.
type lane uint8

const (
	alone lane = iota
	ownDefinition
	newSubscription     // is in the topic tree at once, so later ones count it
	alteredSubscription // puts no message
)

// runAgain is what a handler returns, before it has changed anything, to be started again after the earlier commands.
var runAgain = &attr.Reply{}

// NewScript begins a script.
func (e Executor) NewScript(id auth.Identity) *Script {
	return &Script{executor: e, id: id, latched: map[qmgr.Key]bool{}, classes: map[objdef.Class]int{}}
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
			s.lane, s.flying = x.lane, append(s.flying, x)
			for _, k := range x.latched {
				s.latched[k] = true
				s.classes[k.Class]++
			}
		}
		if p.reply != runAgain {
			return p
		}
		if err := s.awaitAll(ctx); err != nil {
			return &pending{x, command.Interrupted(err)}
		}
	}
}

func (s *Script) forgetOldest() {
	for _, k := range s.flying[0].latched {
		delete(s.latched, k)
		s.classes[k.Class]--
	}
	s.flying[0], s.flying = nil, s.flying[1:]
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
	if s == nil || !slices.ContainsFunc(keys, func(k qmgr.Key) bool { return s.latched[k] }) {
		return nil
	}
	return s.awaitAll(ctx)
}

// admit returns when a command may start.
func (s *Script) admit(x *Request) error {
	if s == nil {
		return nil
	}
	if x.lane = x.chooseLane(); x.lane != alone && x.lane == s.lane {
		return nil
	}
	if err := s.awaitAll(x.ctx); err != nil {
		return err
	}
	x.lane = x.chooseLane() // it depends on definitions, which are now up to date
	return nil
}

func (x *Request) chooseLane() lane {
	c := x.c
	switch {
	case !x.id.Admin, x.registry.Group != nil: // the checks read authority records, or the group's state
		return alone
	case x.handler != nil && x.handler.SelfContained:
		return ownDefinition
	case x.handler != nil, c.Object == "QMGR", c.Verb != "DEFINE" && c.Verb != "ALTER" && c.Verb != "DELETE":
		return alone
	case c.Object != "SUB":
		return ownDefinition
	case c.Peek("SUBID") != "":
		return alone
	case c.Verb == "DELETE":
		return ownDefinition
	case x.raisesEvents(): // a subscription can have an event queue as its destination
		return alone
	}
	if o, _ := x.await(objdef.ClassSub, c.Name); o != nil { // if the context has ended, the handler reports that
		return alteredSubscription
	}
	return newSubscription
}

// runAlone is called by a command that turns out to read or change more than its own definition. If it returns a reply, the
// handler must return that.
func (x *Request) runAlone() *attr.Reply {
	if x.lane = alone; x.script != nil && len(x.script.flying) > 0 {
		return runAgain
	}
	return nil
}

// awaitEarlier lets the command read an object, or with the name "*" a class, as the earlier commands leave it. The command
// must hold no latch. If the context ends, its handler reports that.
func (x *Request) awaitEarlier(class objdef.Class, name string) {
	if s := x.script; s != nil && (s.latched[qmgr.Key{Class: class, Name: name}] || name == "*" && s.classes[class] > 0) {
		_ = s.awaitAll(x.ctx)
	}
}
