package qmgr

import (
	"cmp"
	"context"
	"errors"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/command"
	"github.com/qmgrd/qmgrd/internal/objdef"
)

// publish passes a unit's change of a shared definition to the group. It reports whether there is one.
func (x *exec) publish(u *unit) (shared bool, refusal *attr.Reply) {
	if x.m.opt.Sharing == nil || x.replica {
		return false, nil
	}
	for _, c := range u.changes {
		if IsShared(c.old) || IsShared(c.now) {
			purge := x.c != nil && x.purge()
			if q := c.o.Queue; x.c == nil && c.now == nil && q != nil {
				q.under(func() { purge = !q.shared.keep })
			}
			return true, x.m.sharing().Publish(c.old, c.now, purge)
		}
	}
	return false, nil
}

// awaitMembers delays a user's change of a shared definition until it is in effect on all members.
func (x *exec) awaitMembers() {
	if (x.c != nil || x.id.User != "") && x.p.settle(x.ctx) == nil {
		x.m.sharing().AwaitMembers(x.ctx)
	}
}

// Proceed runs a command as if the group had not intercepted it.
func (r *Request) Proceed() *attr.Reply { return r.x.runHandler() }

// Compose returns the definition that a DEFINE or ALTER describes, checked but not stored. A nil base stands for the defaults.
func (r *Request) Compose(base *Def) (d *Def, refusal *attr.Reply) {
	x, by := r.x, attrAlter
	if base == nil {
		if base, refusal = x.baseDef(); refusal != nil {
			return nil, refusal
		}
		base.StampCreated(x.m.opt.Clock.Now())
	}
	if x.c.Verb == "DEFINE" {
		by = attrDefine
	}
	d = base.Clone()
	x.apply(d, by)
	d.StampAltered(x.m.opt.Clock.Now())
	x.replica = true
	class := objdef.ClassOf(d.Kind)
	o := cmp.Or(x.m.Lookup(class, d.Name), &Object{Class: class, Name: d.Name})
	if old := o.Def(); old != nil && old.Kind != d.Kind {
		return nil, command.WrongType(d.Name, old.Kind, d.Kind)
	}
	return d, x.check(d, o.Def(), o)
}

// Replicate changes a local object to follow the group. choose is called with the object latched. It returns the new
// definition, nil to delete the object, or its argument to change nothing.
func (m *Manager) Replicate(ctx context.Context, k Key, choose func(current *Def) *Def) error {
	p := newPending(m)
	defer p.end()
	objects, err := m.latch(ctx, p, key{k.Class, k.Name})
	if err != nil {
		return err
	}
	x := &exec{m: m, ctx: ctx, p: p, id: auth.System(m.opt.User), replica: true}
	if reply := x.replicate(objects[0], choose(objects[0].Def())); reply != nil {
		p.finish(reply)
	}
	if reply := p.Wait(ctx); reply.Failed() {
		return errors.New(attr.MessageText(reply.Msgs[0].ID, reply.Msgs[0].Inserts...))
	}
	return nil
}

// replicate applies the local rules only to copies. The group has already accepted a shared definition.
func (x *exec) replicate(o *Object, next *Def) (refusal *attr.Reply) {
	old := o.Def()
	if next == old {
		return command.Done("")
	}
	either := cmp.Or(next, old)
	x.c = &attr.Command{Verb: "DEFINE", Kind: either.Kind, Name: o.Name}
	u := x.p.newUnit(command.Done(""))
	switch {
	case either.Get("QSGDISP") != "COPY":
	case next == nil:
		refusal = x.checkDelete(u, o)
	case old != nil && old.Kind != next.Kind:
		refusal = command.WrongType(o.Name, old.Kind, next.Kind)
	default:
		refusal = x.check(next, old, o)
	}
	if refusal == nil && next == nil {
		x.m.dropObject(u, o)
	} else if refusal == nil {
		refusal = x.store(u, o, old, next)
	}
	if refusal != nil {
		u.cancel()
		return refusal
	}
	return x.submit(u)
}

// Unregistered wraps a definition for DISPLAY. It returns nil if the user may not display it.
func (r *Request) Unregistered(d *Def) *Object {
	o := &Object{Class: objdef.ClassOf(d.Kind), Name: d.Name, Queue: &Queue{m: r.x.m, queueRun: resting}}
	o.Queue.obj = o
	o.def.Store(d)
	if !r.x.id.Admin && !r.x.maySee(o) {
		return nil
	}
	return o
}
