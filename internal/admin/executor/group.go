package executor

import (
	"cmp"
	"context"
	"errors"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// Compose returns the definition that a DEFINE or ALTER describes, checked but not stored. A nil base stands for the defaults.
func (x *Request) Compose(base *objdef.Def) (d *objdef.Def, refusal *attr.Reply) {
	if base == nil {
		if base, refusal = x.baseDef(); refusal != nil {
			return nil, refusal
		}
		base.StampCreated(x.m.Clock().Now())
	}
	d = base.Clone()
	x.applyParams(d)
	d.StampAltered(x.m.Clock().Now())
	x.fromGroup = true
	class := objdef.ClassOf(d.Kind)
	o := cmp.Or(x.m.Lookup(class, d.Name), &qmgr.Object{})
	if old := o.Def(); old != nil && old.Kind != d.Kind {
		return nil, command.WrongType(d.Name, old.Kind, d.Kind)
	}
	return d, x.check(d, o.Def(), o)
}

// Replicate changes a local object to follow the group. choose is called with the object latched. It returns the new
// definition, nil to delete the object, or its argument to change nothing.
func (e Executor) Replicate(ctx context.Context, k qmgr.Key, choose func(current *objdef.Def) *objdef.Def) error {
	x := e.newRequest(ctx, nil, auth.System(e.m.User()))
	x.fromGroup, x.noCommand = true, true
	defer x.change.End()
	objects, err := x.change.Latch(ctx, k)
	if err != nil {
		return err
	}
	o := objects[0]
	reply := x.start(func(x *Request) *attr.Reply { return x.replicate(o, choose(o.Def())) }).Wait(ctx)
	if reply.Failed() {
		return errors.New(reply.Msgs[0].Text())
	}
	return nil
}

// replicate applies the local rules only to copies. The group has already accepted a shared definition.
func (x *Request) replicate(o *qmgr.Object, next *objdef.Def) (refusal *attr.Reply) {
	old := o.Def()
	if next == old {
		return command.Done("")
	}
	either := cmp.Or(next, old)
	x.c = &attr.Command{Verb: "DEFINE", Kind: either.Kind, Name: o.Name}
	switch {
	case either.Get("QSGDISP") != "COPY":
	case next == nil:
		refusal = x.checkDelete(o)
	case old != nil && old.Kind != next.Kind:
		refusal = command.WrongType(o.Name, old.Kind, next.Kind)
	default:
		refusal = x.check(next, old, o)
	}
	if refusal == nil && next == nil {
		x.change.Drop(o)
	} else if refusal == nil {
		refusal = x.put(o, old, next)
	}
	if refusal != nil {
		return refusal
	}
	return x.Submit(command.Done(""))
}

// Unregistered wraps a definition for DISPLAY. It returns nil if the user may not display it.
func (x *Request) Unregistered(d *objdef.Def) *qmgr.Object {
	o := x.m.DetachedObject(d)
	if !x.id.Admin && !x.maySee(o) {
		return nil
	}
	return o
}

// GroupRefusal turns an error of the queue-sharing group into a reply. It returns nil for nil.
func GroupRefusal(name string, err error) *attr.Reply {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, backend.ErrInUse):
		return command.Failed(mqi.MQRC_OBJECT_IN_USE, command.MsgInUse, name, "On each member, "+listHandles(name, true))
	case errors.Is(err, backend.ErrNotEmpty):
		return command.Failed(mqi.MQRC_Q_NOT_EMPTY, command.MsgNotEmpty, name)
	}
	return command.Conflict(cmp.Or(backend.Reason(err), mqi.MQRCCF_COMMAND_FAILED), name, err.Error())
}
