package qmgr

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/attr"
	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/command"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// The authorities that commands need of somebody who is no administrator.

const msgRejected = "AMQ8985E"

// needs lists what a command needs under its rule.
func (x *exec) needs(rule access.Rule) []access.Need {
	c := x.c
	switch rule.Scope {
	case access.Listed:
		return nil // what may not be seen is left out
	case access.Topic:
		return x.topicNeeds(rule.Auth)
	case access.QueueManager:
		return []access.Need{{Type: "QMGR", Name: objdef.SelfProfile, Auth: rule.Auth}}
	}
	class := objdef.ClassOf(attr.Kind(c.Object))
	if class == ClassChannel && (c.Kind == "CHANNEL(CLNTCONN)" || command.ParamOf(c, "CHLTYPE") == "CLNTCONN") {
		class = ClassClntconn
	}
	t := objdef.AuthTypeOf(class)
	if rule.Scope == access.Object {
		if c.Verb == "DELETE" && command.Yes(c, "PURGE") {
			rule.Auth |= auth.Clear
		}
		return []access.Need{{Type: t, Name: c.Name, Auth: rule.Auth}}
	}
	list := []access.Need{{Type: t, Name: objdef.ClassProfile, Auth: rule.Auth}}
	if like := command.ParamOf(c, "LIKE"); !objdef.Blank(like) {
		list = append(list, access.Need{Type: t, Name: like, Auth: auth.Display})
	}
	if x.m.Lookup(class, c.Name) != nil {
		list = append(list, access.Need{Type: t, Name: c.Name, Auth: auth.Change})
	}
	return list
}

// topicNeeds are the needs of commands on subscriptions and topic strings: over the topic.
func (x *exec) topicNeeds(a auth.Auth) []access.Need {
	topic, scheme := x.c.Name, pubsub.SchemeTopic
	if x.c.Object == "SUB" {
		name := x.c.Name
		if x.c.Verb != "DEFINE" {
			name, _ = x.subName() // the command reports a missing one
		}
		d := accessHost{x.m}.Def(ClassSub, name)
		if topic = ""; d != nil {
			topic, scheme = d.SubExtra().Topic, subScheme(d)
		} else if x.c.Verb == "DEFINE" {
			return nil // checked when LIKE and TOPICOBJ have said what the topic is: maySub
		}
	}
	return []access.Need{{Type: "TOPIC", Auth: a, Topic: pubsub.AboveWildcard(topic, scheme)}}
}

// mayTarget checks the attributes of a definition that direct the queue manager to another object, program or user.
func (x *exec) mayTarget(d, old *Def) *attr.Reply {
	if x.id.Admin {
		return nil
	}
	for _, alternatives := range x.m.access.TargetNeeds(x.id.User, d, old) {
		// Only records count here: having created a dynamic queue of the target's name does not.
		if !slices.ContainsFunc(alternatives, func(n access.Need) bool { lacks, _ := x.m.access.Missing(&x.id, &n); return lacks == 0 }) {
			lacks, by := x.m.access.Missing(&x.id, &alternatives[0])
			return x.deniedTo(x.id.User, &alternatives[0], lacks, by)
		}
	}
	return nil
}

// missing is what the command's user lacks. The creator of a dynamic queue lacks nothing over it.
func (x *exec) missing(n *access.Need) (lacks auth.Auth, by []string) {
	lacks, by = x.m.access.Missing(&x.id, n)
	if lacks != 0 && n.Type == "QUEUE" && !x.id.Unproven {
		if o := x.m.Lookup(ClassQueue, n.Name); o != nil && o.made.Load().by(x.id.User) {
			return 0, nil
		}
	}
	return lacks, by
}

// maySub checks the definition of a subscription by somebody who is no administrator: CTRL over its topic; to have its
// publications put in another user's name the right to act for others, over the queue manager; and that user must be allowed to
// put to the queue, with an identity context that the command chooses (PUBACCT, PUBAPPID) to set that too, as by MQSUB.
func (x *exec) maySub(d, old *Def, topic string) *attr.Reply {
	if x.id.Admin {
		return nil
	}
	if old == nil {
		if r := x.requireNeed(&access.Need{Type: "TOPIC", Auth: auth.Control, Topic: pubsub.AboveWildcard(topic, subScheme(d))}); r != nil {
			return r
		}
	}
	user := x.subUser(old)
	same := old != nil && user == old.Get("SUBUSER")
	for _, k := range []string{"DEST", "DESTQMGR", "DESTCLAS"} {
		same = same && d.Get(k) == old.Get(k)
	}
	identity := setsIdentity(d, old, same)
	if same && !identity {
		return nil
	}
	who := &x.id
	if user != x.id.User {
		if r := x.requireNeed(&access.Need{Type: "QMGR", Name: objdef.SelfProfile, Auth: auth.AltUser}); r != nil {
			return r
		}
		who = x.m.access.ContextIdentity(user)
		who.Admin = false // an administrator's name gives nobody his rights
	}
	if d.Get("DESTCLAS") == "MANAGED" {
		return nil
	}
	x.m.access.CompleteGroups(x.ctx, who)
	n, made, _ := x.m.reportNeed(d.Get("DEST"), d.Get("DESTQMGR"), who)
	if n == nil { // nobody knows yet where that leads
		n = &access.Need{Type: "RQMNAME", Name: d.Get("DESTQMGR"), Auth: auth.Put}
	}
	needs := []access.Need{*n}
	if identity {
		needs[0].Auth |= auth.SetID
		needs = append(needs, access.Need{Type: "QMGR", Name: objdef.SelfProfile, Auth: auth.SetID})
	}
	if made.by(who.User) {
		needs = needs[1:]
	}
	for i := range needs {
		if lacks, by := x.m.access.Missing(who, &needs[i]); lacks != 0 {
			return x.deniedTo(who.User, &needs[i], lacks, by)
		}
	}
	return nil
}

// setsIdentity reports whether a definition chooses the identity context of publications: by values that the subscription has not
// had, or that an operator gave it and that go along to another queue or user (same: they don't). What MQSUB has given is its
// application's own.
func setsIdentity(d, old *Def, same bool) bool {
	for k, none := range map[string]string{"PUBACCT": "0", "PUBAPPID": " "} {
		v := d.Get(k)
		switch {
		case strings.Trim(v, none) == "":
		case old == nil, v != old.Get(k), !same && old.Get("SUBTYPE") != "API":
			return true
		}
	}
	return false
}

// subUser is whose name a subscription gets its publications in: the one given, the one it has, or who defines it.
func (x *exec) subUser(old *Def) string {
	v, given := x.c.Get("SUBUSER")
	switch {
	case given && !objdef.Blank(v):
		return v
	case old != nil:
		return old.Get("SUBUSER")
	}
	return x.id.User
}

// authorized refuses somebody who is no administrator and lacks what the command needs.
func (x *exec) authorized() *attr.Reply {
	if x.id.Admin {
		return nil
	}
	rule, _ := access.CommandRule(x.c.Verb, x.c.Object)
	if rule.Scope == access.Administrator {
		r := x.denied(&access.Need{Type: "QMGR", Name: objdef.SelfProfile}, 0, nil)
		r.Msgs = append(r.Msgs, attr.Message{ID: msgRejected, Inserts: []string{"only an administrator can run " + x.c.Verb + " " + x.c.Object}})
		return r
	}
	list := x.needs(rule)
	for i := range list {
		if r := x.requireNeed(&list[i]); r != nil {
			return r
		}
	}
	return nil
}

func (x *exec) requireNeed(n *access.Need) *attr.Reply {
	var lacks auth.Auth
	var by []string
	if n.Topic != "" || n.Type == "TOPIC" && n.Name == "" {
		for _, name := range x.m.topicPath(n.Topic) {
			n.Name = name
			l, b := x.m.access.Missing(&x.id, n)
			if l == 0 {
				return nil
			}
			lacks, by = l, append(by, b...)
		}
	} else {
		lacks, by = x.missing(n)
	}
	if lacks == 0 {
		return nil
	}
	return x.denied(n, lacks, by)
}

func (x *exec) denied(n *access.Need, lacks auth.Auth, by []string) *attr.Reply {
	return x.deniedTo(x.id.User, n, lacks, by)
}

// deniedTo refuses a command for what a user lacks in whose name it would work.
func (x *exec) deniedTo(user string, n *access.Need, lacks auth.Auth, by []string) *attr.Reply {
	e := mqi.Event{Qualifier: mqi.MQRQ_CMD_NOT_AUTHORIZED}
	if x.c.Spec != nil {
		e.Command = x.c.Spec.PCFNum
	}
	x.m.access.Deny(&access.Denial{Op: x.c.Verb + " " + x.c.Object, Need: *n, Lacks: lacks, By: by, User: user, Event: e})
	return command.Failed(mqi.MQRC_NOT_AUTHORIZED, command.MsgNotAuthorized, user)
}

// list is Manager.list without what the user may not see. x.unseen counts that.
func (x *exec) list(pattern string, classes ...Class) []*Object {
	all := x.m.List(pattern, classes...)
	if x.id.Admin {
		return all
	}
	out := all[:0]
	for _, o := range all {
		if x.maySee(o) {
			out = append(out, o)
		} else {
			x.unseen = append(x.unseen, o)
		}
	}
	return out
}

func (x *exec) maySee(o *Object) bool {
	d := o.Def()
	switch {
	case d == nil:
		return false // deleted meanwhile
	case o.Class == ClassQmgr, o.Class == ClassCFStruct:
		return true // the command's rule has required DSP on the queue manager
	case o.Class == ClassSub:
		for _, name := range x.m.topicPath(pubsub.AboveWildcard(d.SubExtra().Topic, subScheme(d))) {
			if l, _ := x.m.access.Missing(&x.id, &access.Need{Type: "TOPIC", Name: name, Auth: auth.Display}); l == 0 {
				return true
			}
		}
		return false
	}
	t := objdef.AuthTypeOf(o.Class)
	if t == "" {
		return false
	}
	l, _ := x.missing(&access.Need{Type: t, Name: o.Name, Auth: auth.Display})
	return l == 0
}

// hidden answers a DISPLAY that found nothing because all of it was left out: 2035, as when there was one object only.
func (x *exec) hidden(r *attr.Reply) *attr.Reply {
	if r == nil || !r.Failed() || len(x.unseen) == 0 || x.c.Verb != "DISPLAY" {
		return r
	}
	o := x.unseen[0]
	n := access.Need{Type: objdef.AuthTypeOf(o.Class), Name: o.Name, Auth: auth.Display}
	if strings.HasSuffix(x.c.Name, "*") {
		n.Name = x.c.Name
	}
	_, by := x.m.access.Missing(&x.id, &n)
	return x.denied(&n, auth.Display, by)
}
