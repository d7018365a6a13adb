package qmgr

import (
	"context"
	"time"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
)

// createDynamic creates a queue from a model. The creator of a permanent one gets an authority record for it.
func (m *Manager) createDynamic(ctx context.Context, model *Def, name, deftype string, id auth.Identity) (*Object, error) {
	d, err := dynamicDef(model, name, deftype, m.opt.Clock.Now())
	if err != nil {
		return nil, mqi.Wrap("MQOPEN", name, mqi.MQRC_UNEXPECTED_ERROR, err)
	}
	change := m.catalog.Begin()
	defer change.End()
	keys := []Key{{Class: ClassQueue, Name: name}}
	if catalog.IsStored(d) {
		m.attribute(ctx, change, id)
		if !id.Admin && id.User != "" {
			keys = append(keys, Key{Class: ClassAuthrec, Name: objdef.AuthrecKey("QUEUE", name, "PRINCIPAL", id.User)})
		}
	}
	objects, err := change.Latch(ctx, keys...)
	if err != nil {
		return nil, mqi.Wrap("MQOPEN", name, mqi.MQRC_CONNECTION_BROKEN, err)
	}
	queue := objects[0]
	if queue.Def() != nil {
		return nil, mqi.E("MQOPEN", name, mqi.MQRC_OBJECT_ALREADY_EXISTS)
	}
	change.Put(queue, d)
	for _, record := range objects[1:] {
		all, _ := objdef.ExpandAuths("QUEUE", []string{"ALL"})
		if err := SetAuthority(change, record, all, nil); err != nil {
			return nil, mqi.Wrap("MQOPEN", name, mqi.MQRC_UNEXPECTED_ERROR, err)
		}
	}
	if err := change.Commit(ctx); err != nil {
		return nil, changeError("MQOPEN", name, err)
	}
	return queue, nil
}

// dynamicDef returns a QLOCAL definition with the values of a model.
func dynamicDef(model *Def, name, deftype string, now time.Time) (*Def, error) {
	d, err := objdef.New("QLOCAL", name)
	if err != nil {
		return nil, err
	}
	for i := range model.Schema.Attrs {
		a := &model.Schema.Attrs[i]
		if a.Define == attr.Yes && !a.Positional {
			d.Set(a.Name, model.Val(i))
		}
	}
	d.Set("DEFTYPE", deftype)
	d.Set("QSGDISP", "QMGR")
	if deftype == "SHAREDYN" {
		d.Set("QSGDISP", "SHARED")
	}
	d.StampCreated(now)
	d.Fix()
	return d, nil
}

// deleteQueueObject deletes a dynamic queue with its messages and its authority records.
func (m *Manager) deleteQueueObject(ctx context.Context, o *Object) error {
	change := m.catalog.Begin()
	defer change.End()
	keys := []Key{o.Key()}
	if catalog.IsStored(o.Def()) {
		m.attribute(ctx, change, auth.Identity{})
		keys = append(keys, m.catalog.AuthorityKeys(o.Key())...)
	}
	objects, err := change.Latch(ctx, keys...)
	if err != nil {
		return mqi.Wrap("MQCLOSE", o.Name, mqi.MQRC_CONNECTION_BROKEN, err)
	}
	if objects[0] != o {
		return mqi.E("MQCLOSE", o.Name, mqi.MQRC_UNKNOWN_OBJECT_NAME)
	}
	o.RefuseOpens(change)
	if q := o.Queue; q.shared != nil {
		q.under(func() { change.Purge = !q.shared.keep })
	}
	for _, object := range objects {
		change.Drop(object)
	}
	// The handle is closed already, so the call needs the outcome even if its caller has gone.
	return changeError("MQCLOSE", o.Name, change.Commit(context.WithoutCancel(ctx)))
}
