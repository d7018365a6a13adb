package qmgr

import (
	"context"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/instrument/statistics"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr/catalog"
)

// settable are the attributes MQSET changes, with the reason for a wrong value.
var settable = map[int32]mqi.RC{
	mqi.MQIA_INHIBIT_GET:          mqi.MQRC_INHIBIT_VALUE_ERROR,
	mqi.MQIA_INHIBIT_PUT:          mqi.MQRC_INHIBIT_VALUE_ERROR,
	mqi.MQIA_DIST_LISTS:           mqi.MQRC_SELECTOR_ERROR,
	mqi.MQIA_TRIGGER_CONTROL:      mqi.MQRC_TRIGGER_CONTROL_ERROR,
	mqi.MQIA_TRIGGER_DEPTH:        mqi.MQRC_TRIGGER_DEPTH_ERROR,
	mqi.MQIA_TRIGGER_MSG_PRIORITY: mqi.MQRC_TRIGGER_MSG_PRIORITY_ERR,
	mqi.MQIA_TRIGGER_TYPE:         mqi.MQRC_TRIGGER_TYPE_ERROR,
	mqi.MQCA_TRIGGER_DATA:         mqi.MQRC_SELECTOR_ERROR,
}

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
	values, rc := settings(h.res.path[0].Def(), selectors, ints, chars)
	if rc != 0 {
		return fail(rc)
	}
	err = c.m.changeQueue(c.withActor(ctx, "MQSET"), c.who, h.res.path[0].Name, values)
	c.handleDone(statistics.Set, h, h.objType, err)
	return err
}

// setting is one attribute with its canonical value.
type setting struct{ key, val string }

// settings checks selectors and values against the definition's attributes.
func settings(d *Def, selectors, ints []int32, chars []byte) ([]setting, mqi.RC) {
	var out []setting
	for _, sel := range selectors {
		bad, ok := settable[sel]
		a := attrOf(d, sel)
		if !ok || a == nil || d.Kind != "QLOCAL" && sel != mqi.MQIA_INHIBIT_GET && sel != mqi.MQIA_INHIBIT_PUT {
			return nil, mqi.MQRC_SELECTOR_ERROR
		}
		if sel >= mqi.MQCA_FIRST {
			n := charLength(a, sel)
			if len(chars) < n {
				return nil, mqi.MQRC_CHAR_ATTR_LENGTH_ERROR
			}
			out = append(out, setting{a.Name, strings.TrimRight(string(chars[:n]), " \x00")})
			chars = chars[n:]
			continue
		}
		if len(ints) == 0 {
			return nil, mqi.MQRC_INT_ATTR_COUNT_ERROR
		}
		val, ok := canonicalInt(a, ints[0])
		if !ok {
			return nil, bad
		}
		out = append(out, setting{a.Name, val})
		ints = ints[1:]
	}
	return out, 0
}

func attrOf(d *Def, sel int32) *attr.Attr {
	for i := range d.Schema.Attrs {
		if a := &d.Schema.Attrs[i]; a.ID == sel && a.PCF != "" && a.Alter == attr.Yes {
			return a
		}
	}
	return nil
}

// canonicalInt is the text of a number as the attribute's canonical value.
func canonicalInt(a *attr.Attr, n int32) (string, bool) {
	switch a.Type {
	case attr.TFlag:
		return map[int32]string{0: "NO", 1: "YES"}[n], n == 0 || n == 1
	case attr.TEnum:
		e, ok := a.EnumByNum(n)
		if !ok {
			return "", false
		}
		return e.Word, true
	}
	return strconv.Itoa(int(n)), int64(n) >= a.Min && int64(n) <= a.Max
}

// changeQueue changes some attributes of a queue.
func (m *Manager) changeQueue(ctx context.Context, id auth.Identity, name string, values []setting) error {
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
	for _, v := range values {
		d.Set(v.key, v.val)
	}
	if catalog.IsStored(d) {
		m.attribute(ctx, change, id)
	}
	change.Put(o, d)
	return changeError("MQSET", name, change.Commit(ctx))
}
