package executor

import (
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// define runs DEFINE for every kind of object.
func (x *Request) define() *attr.Reply {
	c := x.c
	replace, ignoreState := command.Yes(c, "REPLACE"), command.Yes(c, "IGNSTATE")
	base, r := x.baseDef()
	if r != nil {
		return r
	}
	o, r := x.latchOne(objdef.ClassOf(c.Kind), c.Name)
	if r != nil {
		return r
	}
	old := o.Def()
	switch {
	case old == nil:
	case !replace && ignoreState:
		c.MarkAllRead() // the reply says that they were not applied
		return command.Done("AMQ8984I", "queue "+c.Name+" already exists and was not changed.")
	case !replace:
		return x.alreadyExists()
	case old.Kind != c.Kind:
		return command.WrongType(c.Name, old.Kind, c.Kind)
	}
	d := base.Clone()
	x.applyParams(d)
	if old != nil {
		x.keepFixed(d, old)
		x.keepSecrets(d, old)
	}
	if r := x.check(d, old, o); r != nil {
		return r
	}
	now := x.m.Clock().Now()
	if old == nil {
		d.StampCreated(now)
	} else {
		d.Set("CRDATE", old.Get("CRDATE"))
		d.Set("CRTIME", old.Get("CRTIME"))
		if d.Kind == "QLOCAL" { // a dynamic queue stays dynamic
			d.Set("DEFTYPE", old.Get("DEFTYPE"))
		}
		d.StampAltered(now)
	}
	if r := x.put(o, old, d); r != nil {
		return r
	}
	return x.Submit(x.Success(c.Name))
}

// put adds a new or changed definition to the command's change.
func (x *Request) put(o *qmgr.Object, old, d *objdef.Def) *attr.Reply {
	switch d.Kind {
	case "TOPIC":
		return x.putTopic(o, old, d)
	case "SUB":
		return x.putSub(o, old, d)
	}
	x.change.Put(o, d)
	return nil
}

// alreadyExists is the refusal of DEFINE without REPLACE.
func (x *Request) alreadyExists() *attr.Reply {
	if objdef.IsChannel(x.c.Kind) {
		return command.Failed(mqi.MQRCCF_CHANNEL_ALREADY_EXISTS, command.MsgChannelExists, x.c.Name)
	}
	if x.c.Kind == "SUB" {
		return command.Failed(mqi.MQRCCF_SUB_ALREADY_EXISTS, command.MsgExists, x.c.Name)
	}
	return command.Failed(mqi.MQRCCF_OBJECT_ALREADY_EXISTS, command.MsgExists, x.c.Name)
}

func (x *Request) notFound(name string) *attr.Reply {
	return command.NotFoundOf(objdef.ClassOf(x.c.Kind), name)
}

// baseDef returns the values that a DEFINE starts from: those of the LIKE object, else of the SYSTEM.DEFAULT object, else of
// the attribute tables.
func (x *Request) baseDef() (*objdef.Def, *attr.Reply) {
	c := x.c
	d, err := objdef.New(c.Kind, c.Name)
	if err != nil {
		return nil, command.Failed(mqi.MQRC_UNEXPECTED_ERROR, command.MsgUnexpected, err.Error())
	}
	from, isLike := c.Get("LIKE")
	if !isLike || from == "" {
		from, isLike = objdef.TemplateOf(c.Kind), false
	}
	if from == "" || from == c.Name && !isLike {
		return d, nil
	}
	o, err := x.await(objdef.ClassOf(c.Kind), from)
	if err != nil {
		return nil, command.Interrupted(err)
	}
	if o == nil || o.Def().Kind != c.Kind {
		switch {
		case !isLike:
			return d, nil
		case o == nil:
			return nil, command.NotFoundOf(objdef.ClassOf(c.Kind), from)
		}
		return nil, command.Failed(mqi.MQRCCF_LIKE_OBJECT_WRONG_TYPE, command.MsgWrongType, from, string(o.Def().Kind), string(c.Kind))
	}
	src := o.Def()
	for _, i := range src.AppendSet(make([]int, 0, 32)) {
		if a := &d.Schema.Attrs[i]; a.Define == attr.Yes && !a.Positional {
			d.SetVal(i, src.Val(i))
		}
	}
	d.Set("QSGDISP", "QMGR") // a disposition is not inherited
	if !isLike && c.Kind == "TOPIC" {
		d.Set("TOPICSTR", "")
	}
	d.Fix()
	return d, nil
}

// applyParams writes the parameters of a DEFINE or ALTER into a definition that is not in effect yet.
func (x *Request) applyParams(d *objdef.Def) {
	for i := range x.c.Params {
		p := &x.c.Params[i]
		if p.Attr == nil || !p.HasValue || p.Attr.Positional {
			continue
		}
		use := p.Attr.Alter
		if x.c.Verb == "DEFINE" {
			use = p.Attr.Define
		}
		if use != attr.Yes {
			continue
		}
		v := p.Val
		if p.Attr.Hidden && v != "" {
			v = x.storedSecret(d, p.Attr.Name, v)
		} else if p.Key == "SSLCRYP" {
			v = auth.MaskHardwarePassword(v)
		}
		d.Set(p.Key, v)
		x.c.MarkRead(p.Key)
	}
	d.FixNPMClass()
}

// keepSecrets copies into a replacement the passwords that the command omits, as an export does. A password is not kept for another
// server or user, because the command's author could then have it sent to a server of their choice.
func (x *Request) keepSecrets(d, old *objdef.Def) {
	for _, key := range []string{"CONNAME", "LDAPUSER", "USERID", "SECCOMM"} {
		if d.Get(key) != old.Get(key) {
			return
		}
	}
	for i := range d.Schema.Attrs {
		if a := &d.Schema.Attrs[i]; a.Hidden && d.Val(i) == "" && !x.c.Has(a.Name) {
			d.SetVal(i, old.Val(i))
		}
	}
}

// keepFixed copies into a replacement the attributes that cannot change, unless the command names them. A topic or a
// subscription keeps its topic string. A subscription also keeps its destination, which has no default.
func (x *Request) keepFixed(d, old *objdef.Def) {
	var keys []string
	switch d.Kind {
	case "TOPIC":
		keys = []string{"TOPICSTR"}
	case "SUB":
		for _, f := range subFixed {
			keys = append(keys, f.key)
		}
		if !x.c.Has("DEST") && !x.c.Has("DESTCLAS") {
			keys = append(keys, "DEST", "DESTQMGR")
		}
		switch {
		case old.SubExtra().Group:
			keys = append(keys, subGroup...)
		case !x.c.Has("DESTCORL") && d.Name != qmgr.TemplateSub:
			d.Set("DESTCORL", old.Get("SUBID")) // as when it was new; 48 zeros, when they are given, keep the publisher's
		}
	}
	for _, k := range keys {
		if !x.c.Has(k) {
			d.Set(k, old.Get(k))
		}
	}
}

// alter runs ALTER for every kind of object but the queue manager.
func (x *Request) alter() *attr.Reply {
	o, r := x.existing()
	if r == nil {
		o, r = x.latchOne(o.Class, o.Name)
	}
	if r == nil {
		r = x.checkLatched(o)
	}
	if r != nil {
		return r
	}
	old := o.Def()
	if v := x.c.Peek("TRPTYPE"); v != "" && old.Kind == "LISTENER" && command.ParamOf(x.c, "TRPTYPE") != old.Get("TRPTYPE") {
		return command.Failed(mqi.MQRCCF_OBJECT_WRONG_TYPE, command.MsgWrongType, o.Name, "LISTENER TRPTYPE("+old.Get("TRPTYPE")+")", "LISTENER TRPTYPE("+v+")")
	}
	if r := x.putAltered(o); r != nil {
		return r
	}
	if x.c.Has("FORCE") {
		x.change.OnCommit(func() { x.m.Connections().Invalidate(o) })
	}
	return x.Submit(x.Success(o.Name))
}

// alterQmgr runs ALTER QMGR.
func (x *Request) alterQmgr() *attr.Reply {
	x.c.MarkRead("FORCE") // open handles never refuse this command, so there is nothing to force
	o, r := x.latchOne(objdef.ClassQmgr, objdef.QmgrName)
	if r == nil {
		r = x.putAltered(o)
	}
	if r != nil {
		return r
	}
	return x.Submit(x.Success(x.m.Name()))
}

// putAltered applies the command to a latched object, checks the result and adds it to the change.
func (x *Request) putAltered(o *qmgr.Object) *attr.Reply {
	old := o.Def()
	d := old.Clone()
	x.applyParams(d)
	if r := x.check(d, old, o); r != nil {
		return r
	}
	d.StampAltered(x.m.Clock().Now())
	return x.put(o, old, d)
}

// existing finds the object of an ALTER or DELETE, and checks its kind.
func (x *Request) existing() (*qmgr.Object, *attr.Reply) {
	name, class := x.c.Name, objdef.ClassOf(x.c.Kind)
	if x.c.Object == "SUB" {
		var r *attr.Reply
		if name, r = x.SubName(); r != nil {
			return nil, r
		}
	}
	if table, ok := x.c.Get("CHLTABLE"); ok && x.c.Verb == "DELETE" {
		if class = objdef.ClassChannel; table == "CLNTTBL" {
			class = objdef.ClassClntconn
		}
		return x.Find(class, name)
	}
	o, err := x.await(class, name)
	if err == nil && o == nil && x.c.Kind == "CHANNEL" { // without a type, the name can also be a client-connection channel's
		o, err = x.await(objdef.ClassClntconn, name)
	}
	switch {
	case err != nil:
		return nil, command.Interrupted(err)
	case o == nil:
		return nil, x.notFound(name)
	}
	return o, x.checkLatched(o)
}

// checkLatched checks that an object exists and is of the command's kind. Until it was latched, another command could delete
// or replace it.
func (x *Request) checkLatched(o *qmgr.Object) *attr.Reply {
	for _, key := range []string{"CHLTYPE", "AUTHTYPE", "TYPE"} { // they make up the kind
		x.c.MarkRead(key)
	}
	switch d := o.Def(); {
	case d == nil:
		return x.notFound(o.Name)
	case !objdef.KindFits(x.c.Kind, d.Kind):
		return command.WrongType(o.Name, d.Kind, x.c.Kind)
	}
	return nil
}

// delete runs DELETE for every kind of object.
func (x *Request) delete() *attr.Reply {
	if r := x.refuseDisposition(); r != nil {
		return r
	}
	ignoreState := command.Yes(x.c, "IGNSTATE")
	o, r := x.existing()
	if r != nil {
		if ignoreState && (r.RC == mqi.MQRC_UNKNOWN_OBJECT_NAME || r.RC == mqi.MQRCCF_CHANNEL_NOT_FOUND) {
			x.c.MarkAllRead() // there is nothing to apply them to
			return x.Success(x.c.Name)
		}
		return r
	}
	keys := []qmgr.Key{o.Key()}
	if o.Class == objdef.ClassSub && objdef.ManagedQueue(o.Def()) != "" {
		keys = append(keys, qmgr.Key{Class: objdef.ClassQueue, Name: objdef.ManagedQueue(o.Def())})
	}
	if command.ParamOf(x.c, "AUTHREC") != "NO" {
		keys = append(keys, x.m.Catalog().AuthorityKeys(o.Key())...)
	}
	objects, r := x.Latch(keys...)
	if r != nil {
		return r
	}
	o = objects[0]
	if r := x.checkLatched(o); r != nil {
		return r
	}
	purge, given := x.c.Get("PURGE")
	x.change.Purge = given && purge != "NO"
	if r := x.checkDelete(o); r != nil {
		return r
	}
	for _, object := range objects {
		x.change.Drop(object)
	}
	return x.Submit(x.Success(o.Name))
}

// checkDelete refuses to delete an object that is in use.
func (x *Request) checkDelete(o *qmgr.Object) *attr.Reply {
	if o.Class == objdef.ClassChannel {
		if r := x.checkChannelType(o); r != nil {
			return r
		}
	}
	if r := x.aloneIfBusy(o); r != nil {
		return r
	}
	if r := x.RunChecks(o.Class, o.Def(), nil); r != nil {
		return r
	}
	switch o.Class {
	case objdef.ClassQueue:
		return x.checkDeleteQueue(o)
	case objdef.ClassSub:
		if s := x.stateful(o).Subscription(); s != nil && s.Conn() != "" {
			return command.Failed(mqi.MQRC_SUBSCRIPTION_IN_USE, command.MsgInUse, qmgr.ShownSub(o.Name),
				"ACTCONN of DISPLAY SBSTATUS is the connection that has it open.")
		}
	case objdef.ClassChannel:
		if x.isActive(o) {
			return command.Failed(mqi.MQRCCF_CHANNEL_IN_USE, command.MsgChannelInUse, o.Name)
		}
	case objdef.ClassListener, objdef.ClassService:
		if x.isActive(o) {
			return command.Failed(mqi.MQRCCF_OBJECT_IN_USE, command.MsgInUse, o.Name, "Stop it first.")
		}
	}
	return nil
}

// checkDeleteQueue also keeps applications from opening the queue until the change ends.
func (x *Request) checkDeleteQueue(o *qmgr.Object) *attr.Reply {
	inUse := queueInUse(mqi.MQRC_OBJECT_IN_USE, o.Name, o.Queue != nil)
	if x.openVia(o.Name) {
		return inUse
	}
	if o.Queue == nil {
		return nil
	}
	o.RefuseOpens(x.change)
	if use := x.useOf(o); use.Open || use.Uncommitted {
		return inUse
	}
	if !x.change.Purge && x.holdsMessages(o) {
		return command.Failed(mqi.MQRC_Q_NOT_EMPTY, command.MsgNotEmpty, o.Name)
	}
	return nil
}
