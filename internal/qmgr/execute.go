package qmgr

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/changelog"
	"github.com/qmgrd/qmgrd/internal/command"
	"github.com/qmgrd/qmgrd/internal/instrument/events"
	"github.com/qmgrd/qmgrd/internal/invariants"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/obs"
	"github.com/qmgrd/qmgrd/internal/store"
)

// Pending is a command that was accepted. Its reply comes from Wait; the change takes effect whether anybody waits or not.
type Pending struct {
	m     *Manager
	objs  []*Object     // latched until the outcome is known
	ready chan struct{} // closed when ticket or reply is set

	ticket store.Ticket // nil for a command that changes nothing durable
	unit   *unit
	cmd    *exec // the command; nil for the queue manager's own changes

	once     sync.Once
	reply    *attr.Reply
	released atomic.Bool
	over     bool // finished, or handed to the store: nothing is left to do for who began it
}

// unit is one change on its way: what goes to the store, and what happens in memory on either outcome.
type unit struct {
	tx   store.Tx
	swap []func() // in order, after it is durable; no lock is held
	undo []func() // in reverse order, when it is refused
	ok   *attr.Reply

	changes []change // for configuration events
	source  events.Source
	actor   changelog.Actor
}

func (u *unit) onSwap(f func()) { u.swap = append(u.swap, f) }
func (u *unit) onUndo(f func()) { u.undo = append(u.undo, f) }

// exec is one command in execution.
type exec struct {
	m   *Manager
	ctx context.Context
	c   *attr.Command
	id  auth.Identity
	p   *Pending

	handler *Command  // supplied by another package, or nil
	unseen  []*Object // what DISPLAY left out, for lack of authority
	replica bool      // the change comes from the queue-sharing group

	nameWarnings []attr.Message // found before the command runs, so that later commands of a script do not affect them

	warnings []string // for the reply of a command that succeeds
	eventID  mqi.ID   // see eventSource
}

// Execute runs a command to its end.
func (m *Manager) Execute(ctx context.Context, c *attr.Command, id auth.Identity) *attr.Reply {
	return m.Submit(ctx, c, id).Wait(ctx)
}

// Submit checks a command and hands its change to the store. Commands that change nothing are complete when it
// returns. A command that meets an object whose change is under way completes that one first.
func (m *Manager) Submit(ctx context.Context, c *attr.Command, id auth.Identity) *Pending {
	p := newPending(m)
	defer p.end()
	x := &exec{m: m, ctx: ctx, c: c, id: id, p: p}
	p.cmd = x
	if r := x.run(); r != nil {
		p.finish(r)
	}
	return p
}

// run returns the reply, or nil when a unit was submitted.
func (x *exec) run() *attr.Reply {
	if m := x.m; m.state.Load() >= stateQuiescing || !m.leased() {
		return command.Failed(mqi.MQRC_Q_MGR_QUIESCING, command.MsgQuiescing, m.opt.Name)
	}
	if r := x.refuseForeign(); r != nil {
		return r
	}
	if r := x.expandInserts(); r != nil {
		return r
	}
	x.handler = x.registered()
	if r := x.authorized(); r != nil {
		return r
	}
	x.nameWarnings = x.m.access.CaseWarnings(x.c)
	if s := x.m.scratch; s != nil {
		if r := s.intercept(x); r != nil {
			return r
		}
	} else if x.m.opt.Sharing != nil {
		if r := x.m.sharing().Intercept(&Request{x}); r != nil {
			return r
		}
	}
	return x.runHandler()
}

func (x *exec) runHandler() *attr.Reply {
	if x.handler != nil {
		return x.hidden(x.handler.Run(&Request{x}))
	}
	return x.builtin()
}

// builtin runs the core's own handler.
func (x *exec) builtin() *attr.Reply {
	if h, ok := handlers[x.c.Verb+" "+x.c.Object]; ok {
		return h(x)
	}
	switch x.c.Verb {
	case "DEFINE":
		return x.define()
	case "ALTER":
		return x.alter()
	case "DELETE":
		return x.delete()
	}
	return x.notBuilt()
}

// newPending begins a change. Whoever latches objects for it defers end.
func newPending(m *Manager) *Pending { return &Pending{m: m, ready: make(chan struct{})} }

// newUnit is what p is to do when it is submitted.
func (p *Pending) newUnit(ok *attr.Reply) *unit {
	p.unit = &unit{ok: ok}
	return p.unit
}

// end is for what ends without finish or submit, by a panic: the objects are not to be latched for ever.
func (p *Pending) end() {
	switch {
	case p.over:
	case p.ticket != nil:
		p.m.settling.add(p)
	default:
		if p.unit != nil {
			p.unit.cancel()
		}
		p.finish(command.Failed(mqi.MQRC_UNEXPECTED_ERROR, command.MsgUnexpected, "internal error"))
	}
}

// finish ends a command that has nothing for the store.
func (p *Pending) finish(r *attr.Reply) {
	p.over = true
	p.once.Do(func() {
		p.reply = r
		defer p.m.commandDone(p)
		defer close(p.ready)
		p.m.release(p)
	})
}

// submit hands the unit over; the command's reply is u.ok when it is durable.
func (x *exec) submit(u *unit) *attr.Reply {
	p := x.p
	p.unit = u
	u.source, u.actor = x.eventSource(), x.actor()
	shared, refusal := x.publish(u)
	if refusal != nil {
		u.cancel()
		p.finish(refusal)
		return nil
	}
	if s := x.m.scratch; s != nil {
		s.record(u.changes)
	}
	t := x.m.opt.Store.Submit(&u.tx)
	p.ticket = t
	close(p.ready)
	x.m.settling.add(p)
	p.over = true
	if shared {
		x.awaitMembers()
	}
	return nil
}

// settle returns when the outcome is known and in force, or ctx has ended.
func (p *Pending) settle(ctx context.Context) error {
	invariants.Blocking("waiting for a command")
	select {
	case <-p.ready: // also with a ctx that has ended
	default:
		select {
		case <-p.ready:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if p.ticket != nil {
		if err := p.completed(ctx); err != nil {
			return err
		}
	}
	if !p.released.Load() { // a panic has kept what ended it from that
		p.m.release(p)
	}
	return nil
}

// completed puts the store's answer in force; an error is that of ctx.
func (p *Pending) completed(ctx context.Context) error {
	err := p.ticket.Wait(ctx)
	if err != nil && ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return err
	}
	p.once.Do(func() { p.complete(err) })
	return nil
}

// complete puts the outcome of the unit in force. Once.
func (p *Pending) complete(err error) {
	u := p.unit
	defer p.m.commandDone(p)
	defer p.m.changed(u, err)
	defer p.m.release(p)
	p.unit = nil
	p.m.noteStore(&u.tx, err)
	if err == nil {
		p.reply = u.ok
		allOf(u.swap)
		for _, c := range u.changes { // while the objects are latched, so that their entries are in order
			p.m.opt.Changes.Definition(u.actor, c.old, c.now, c.messages)
		}
	} else {
		p.reply = p.m.storeFailed(err)
		u.cancel()
		p.m.opt.Log.Error().Err(err).Msg("an object change could not be stored")
	}
}

// allOf calls functions one after the other, those behind one that panics too.
func allOf(list []func()) {
	i := 0
	defer func() {
		if i < len(list) {
			allOf(list[i+1:])
		}
	}()
	for ; i < len(list); i++ {
		list[i]()
	}
}

// Wait returns the reply when the command's change is durable and in force. It may be called more than once. When
// ctx ends first, the change goes on and the reply says that its outcome is not known.
func (p *Pending) Wait(ctx context.Context) *attr.Reply {
	if err := p.settle(ctx); err != nil {
		return command.Failed(mqi.MQRC_CONNECTION_BROKEN, command.MsgUnexpected, "the wait was interrupted: "+err.Error()+"; the command may still be carried out")
	}
	if p.cmd == nil || p.reply == nil || p.reply.Failed() {
		return p.reply
	}
	return command.WithWarnings(p.reply, slices.Concat(p.cmd.c.NoEffect(), p.cmd.nameWarnings, p.cmd.stopSpaceWarnings()))
}

// storeFailed makes the reply for a change that the store refused, or did not finish.
func (m *Manager) storeFailed(err error) *attr.Reply {
	switch {
	case errors.Is(err, store.ErrFull) && obs.LacksDescriptors(err):
		return command.Failed(mqi.MQRC_RESOURCE_PROBLEM, command.MsgUnexpected, obs.NoDescriptors)
	case errors.Is(err, store.ErrFull):
		return command.Failed(mqi.MQRC_STORAGE_MEDIUM_FULL, command.MsgDiskFull, m.opt.Name)
	case errors.Is(err, store.ErrClosed):
		return command.Failed(mqi.MQRC_Q_MGR_STOPPING, command.MsgQuiescing, m.opt.Name)
	case errors.Is(err, store.ErrFailed):
		return command.Failed(mqi.MQRC_CONNECTION_BROKEN, command.MsgUnexpected, err.Error()+"; check after the next restart whether the change was applied")
	}
	return command.Failed(mqi.MQRC_RESOURCE_PROBLEM, command.MsgUnexpected, err.Error())
}

// success is the reply with the verb's own message.
func (x *exec) success(inserts ...string) *attr.Reply {
	id := ""
	if x.c.Spec != nil {
		id = x.c.Spec.Success
	}
	for i := range inserts {
		inserts[i] = shownSub(inserts[i])
	}
	reply := command.Done(id, inserts...)
	for _, text := range x.warnings {
		x.m.opt.Log.Warn().Str(obs.FieldAMQ, MsgSecurityWarning).Msg(text)
		reply.Msgs = append(reply.Msgs, attr.Message{ID: MsgSecurityWarning, Inserts: []string{text}})
	}
	return reply
}

// find returns an object once any change to it is complete, or the reply for a missing object.
func (x *exec) find(c Class, name string) (*Object, *attr.Reply) {
	o, err := x.m.settled(x.ctx, c, name)
	switch {
	case err != nil:
		return nil, command.Interrupted(err)
	case o == nil:
		return nil, command.NotFoundOf(c, name)
	}
	return o, nil
}
