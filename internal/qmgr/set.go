package qmgr

import (
	"context"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/attrvalue"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
	"github.com/qmgrd/qmgrd/internal/qmgr/instrument/statistics"
)

// Set changes attributes of an open queue (MQSET): all of them, durably, or none.
func (c *Conn) Set(ctx context.Context, n Handle, selectors, ints []int32, chars []byte) error {
	if err := c.begin("MQSET", ""); err != nil {
		return err
	}
	defer c.verb.Unlock()
	h, err := c.handle("MQSET", n)
	if err != nil {
		return err
	}
	fail := func(rc mqi.RC) error { return mqi.E("MQSET", h.name, rc) }
	switch {
	case h.objType != mqi.MQOT_Q:
		return fail(mqi.MQRC_HOBJ_ERROR)
	case h.opts&mqi.MQOO_SET == 0:
		return fail(mqi.MQRC_NOT_OPEN_FOR_SET)
	case len(selectors) > maxSelectors:
		return fail(mqi.MQRC_SELECTOR_LIMIT_EXCEEDED)
	case h.check() != 0:
		return fail(h.check())
	case h.queue != nil && h.queue.lost() != 0:
		return fail(h.queue.lost())
	}
	values, rc := attrvalue.Settings(h.res.path[0].Def(), selectors, ints, chars)
	if rc != 0 {
		return fail(rc)
	}
	if changelog.ActorOf(ctx).Origin == "" { // a channel names the user who has started or stopped it
		ctx = c.withActor(ctx, "MQSET")
	}
	err = c.m.changeQueue(ctx, c.who, h.res.path[0].Name, values)
	c.handleDone(statistics.Set, h, h.objType, err)
	return err
}

// changeQueue changes some attributes of a queue.
func (m *Manager) changeQueue(ctx context.Context, id auth.Identity, name string, values attrvalue.Values) error {
	change := m.catalog.Begin()
	defer change.End()
	objects, err := change.Latch(ctx, Key{Class: ClassQueue, Name: name})
	if err != nil {
		return mqi.Wrap("MQSET", name, mqi.MQRC_CONNECTION_BROKEN, err)
	}
	o := objects[0]
	if o.Def() == nil {
		return mqi.E("MQSET", name, mqi.MQRC_Q_DELETED)
	}
	d := o.Def().Clone()
	for keyword, value := range values {
		d.Set(keyword, value)
	}
	if catalog.IsStored(d) {
		m.attribute(ctx, change, id)
	}
	change.Put(o, d)
	return changeError("MQSET", name, change.Commit(ctx))
}
