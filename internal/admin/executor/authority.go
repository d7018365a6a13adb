package executor

import (
	"cmp"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// The authority checks for users who are not administrators.

const msgRejected = "AMQ8985E"

// needs lists what a command needs under its rule.
func (x *Request) needs(rule access.Rule) []access.Need {
	c := x.c
	switch rule.Scope {
	case access.Listed:
		return nil // Request.List leaves out what the user may not display
	case access.Topic:
		if x.clearsGlobally() {
			return append(x.topicNeeds(rule.Auth), x.topicNeeds(auth.Publish)...)
		}
		return x.topicNeeds(rule.Auth)
	case access.QueueManager:
		return []access.Need{{Type: "QMGR", Name: objdef.SelfProfile, Auth: rule.Auth}}
	}
	class := objdef.ClassOf(attr.Kind(c.Object))
	if class == objdef.ClassChannel && (c.Kind == "CHANNEL(CLNTCONN)" || command.ParamOf(c, "CHLTYPE") == "CLNTCONN") {
		class = objdef.ClassClntconn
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
	if _, deleted := x.switching.pending(qmgr.Key{Class: class, Name: c.Name}); !deleted && x.m.Lookup(class, c.Name) != nil {
		list = append(list, access.Need{Type: t, Name: c.Name, Auth: auth.Change})
	}
	return list
}

// topicNeeds returns the authority over a topic that a command on a subscription or a topic string needs.
func (x *Request) topicNeeds(a auth.Auth) []access.Need {
	topic, scheme := x.c.Name, pubsub.SchemeTopic
	if x.c.Object == "TOPICSTR" && x.clearSelection().Characters {
		topic, scheme = strings.ReplaceAll(topic, "%%", "%"), pubsub.SchemeChar
	}
	if x.c.Object == "SUB" {
		name := x.c.Name
		if x.c.Verb != "DEFINE" {
			name, _ = x.SubName() // the command reports a missing one
		}
		topic = ""
		if o := x.m.Lookup(objdef.ClassSub, name); o != nil {
			d := o.Def()
			topic, scheme = d.SubExtra().Topic, qmgr.SubScheme(d)
		} else if x.c.Verb == "DEFINE" {
			return nil // maySub checks it, once LIKE and TOPICOBJ have been resolved
		}
	}
	return []access.Need{{Type: "TOPIC", Auth: a, Topic: pubsub.AboveWildcard(topic, scheme)}}
}

// mayTarget checks the attributes of a definition that direct the queue manager to another object, program or user.
func (x *Request) mayTarget(d, old *objdef.Def) *attr.Reply {
	if x.id.Admin {
		return nil
	}
	for _, alternatives := range x.m.Access().TargetNeeds(x.id.User, d, old, x.awaitEarlier) {
		// Only records count here: having created a dynamic queue of the target's name does not.
		if !slices.ContainsFunc(alternatives, func(n access.Need) bool { lacks, _ := x.ungranted(&x.id, &n); return lacks == 0 }) {
			lacks, by := x.ungranted(&x.id, &alternatives[0])
			return x.deniedTo(x.id.User, &alternatives[0], lacks, by)
		}
	}
	return nil
}

// ungranted returns what a user lacks under the authority records, as the earlier commands leave them.
func (x *Request) ungranted(who *auth.Identity, n *access.Need) (lacks auth.Auth, by []string) {
	k := qmgr.Key{Class: objdef.ClassAuthrec, Name: "*"}
	if who == &x.id {
		k = ownAuthority(n.Type, n.Name)
	}
	x.awaitEarlier(k.Class, k.Name)
	return x.m.Access().Missing(who, n)
}

// missing returns what the command's user lacks. The creator of a dynamic queue has every authority over it.
func (x *Request) missing(n *access.Need) (lacks auth.Auth, by []string) {
	lacks, by = x.ungranted(&x.id, n)
	if lacks != 0 && n.Type == "QUEUE" && !x.id.Unproven {
		x.awaitEarlier(objdef.ClassQueue, n.Name)
		if o := x.m.Lookup(objdef.ClassQueue, n.Name); o != nil && o.CreatedBy(x.id.User) {
			return 0, nil
		}
	}
	return lacks, by
}

// maySub checks the definition of a subscription. The user needs CTRL over its topic, and ALTUSR over the queue manager to name
// another SUBUSER. That user must be allowed to put to the destination and, if the command sets PUBACCT or PUBAPPID, to set
// the identity context, as with MQSUB.
func (x *Request) maySub(d, old *objdef.Def, topic string) *attr.Reply {
	if x.id.Admin {
		return nil
	}
	if old == nil {
		if r := x.requireNeed(&access.Need{Type: "TOPIC", Auth: auth.Control, Topic: pubsub.AboveWildcard(topic, qmgr.SubScheme(d))}); r != nil {
			return r
		}
	}
	user := x.subUser(d, old)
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
		who = x.m.Access().ContextIdentity(user)
		who.Admin = false // naming an administrator grants nothing
	}
	if d.Get("DESTCLAS") == "MANAGED" {
		return nil
	}
	x.m.Access().CompleteGroups(x.ctx, who)
	n, isCreator := x.destNeed(d, who)
	if n == nil { // the destination cannot be resolved yet
		n = &access.Need{Type: "RQMNAME", Name: d.Get("DESTQMGR"), Auth: auth.Put}
	}
	needs := []access.Need{*n}
	if identity {
		needs[0].Auth |= auth.SetID
		needs = append(needs, access.Need{Type: "QMGR", Name: objdef.SelfProfile, Auth: auth.SetID})
	}
	if isCreator {
		needs = needs[1:]
	}
	for i := range needs {
		if lacks, by := x.ungranted(who, &needs[i]); lacks != 0 {
			return x.deniedTo(who.User, &needs[i], lacks, by)
		}
	}
	return nil
}

// destNeed is Manager.PutNeed for the destination of a subscription, as the earlier commands leave it.
func (x *Request) destNeed(d *objdef.Def, who *auth.Identity) (need *access.Need, isCreator bool) {
	dest := d.Get("DEST")
	var queue *objdef.Def
	if x.hasLocalDest(d) {
		queue = x.expected(objdef.ClassQueue, dest)
	}
	switch {
	case queue == nil || queue.Kind != "QLOCAL" || !objdef.Blank(queue.Get("CLUSTER")+queue.Get("CLUSNL")):
		x.awaitEarlier(objdef.ClassQueue, "*")
	case x.m.Lookup(objdef.ClassQueue, dest) == nil: // it is being created
		return &access.Need{Type: "QUEUE", Name: dest, Auth: auth.Put}, false
	}
	return x.m.PutNeed(dest, d.Get("DESTQMGR"), who)
}

// setsIdentity reports whether a definition chooses the identity context of publications. It does so with new values, or by
// taking an operator's values to another destination or user (same is false). Values from MQSUB are the application's own.
func setsIdentity(d, old *objdef.Def, same bool) bool {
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

// subUser returns SUBUSER: the one that the command gives or inherits, else the present one, else the command's user.
func (x *Request) subUser(d, old *objdef.Def) string {
	switch v := d.Get("SUBUSER"); {
	case !objdef.Blank(v):
		return v
	case old != nil:
		return old.Get("SUBUSER")
	}
	return x.id.User
}

// authorized returns a refusal if the user lacks what the command needs.
func (x *Request) authorized() *attr.Reply {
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

// Require returns a refusal if the user lacks an authority over an object, otherwise nil.
func (x *Request) Require(objType, name string, a auth.Auth) *attr.Reply {
	if x.id.Admin {
		return nil
	}
	return x.requireNeed(&access.Need{Type: objType, Name: name, Auth: a})
}

func (x *Request) requireNeed(n *access.Need) *attr.Reply {
	lacks, by := x.lacking(n)
	if lacks == 0 {
		return nil
	}
	return x.denied(n, lacks, by)
}

// lacking is missing, but also takes a topic string, for which any topic object at or above it is enough.
func (x *Request) lacking(n *access.Need) (lacks auth.Auth, by []string) {
	if n.Topic == "" && (n.Type != "TOPIC" || n.Name != "") {
		return x.missing(n)
	}
	x.awaitEarlier(objdef.ClassTopic, "*")
	for _, name := range x.topicPath(n.Topic) {
		n.Name = name
		l, b := x.ungranted(&x.id, n)
		if l == 0 {
			return 0, nil
		}
		lacks, by = l, append(by, b...)
	}
	return lacks, by
}

func (x *Request) denied(n *access.Need, lacks auth.Auth, by []string) *attr.Reply {
	return x.deniedTo(x.id.User, n, lacks, by)
}

// deniedTo logs and refuses a command because of what a user lacks.
func (x *Request) deniedTo(user string, n *access.Need, lacks auth.Auth, by []string) *attr.Reply {
	if err := cmp.Or(x.interrupted, x.script.awaitAll(x.ctx)); err != nil { // earlier commands may change the event queue
		return command.Interrupted(err)
	}
	e := mqi.Event{Qualifier: mqi.MQRQ_CMD_NOT_AUTHORIZED}
	if x.c.Spec != nil {
		e.Command = x.c.Spec.PCFNum
	}
	x.m.Access().Deny(&access.Denial{Op: x.c.Verb + " " + x.c.Object, Need: *n, Lacks: lacks, By: by, User: user, Event: e})
	return command.Failed(mqi.MQRC_NOT_AUTHORIZED, command.MsgNotAuthorized, user)
}

// List is Manager.List without the objects that the user may not display.
func (x *Request) List(pattern string, classes ...objdef.Class) []*qmgr.Object {
	all := x.m.List(pattern, classes...)
	if x.id.Admin {
		return all
	}
	out := all[:0]
	for _, o := range all {
		if x.maySee(o) {
			out = append(out, o)
		} else {
			x.hidden = append(x.hidden, o)
		}
	}
	return out
}

func (x *Request) maySee(o *qmgr.Object) bool {
	d := o.Def()
	switch {
	case d == nil:
		return false // deleted meanwhile
	case o.Class == objdef.ClassQmgr, o.Class == objdef.ClassCFStruct:
		return true // the command's rule has required DSP on the queue manager
	case o.Class == objdef.ClassSub:
		for _, name := range x.m.Subscriptions().TopicPath(pubsub.AboveWildcard(d.SubExtra().Topic, qmgr.SubScheme(d))) {
			if l, _ := x.m.Access().Missing(&x.id, &access.Need{Type: "TOPIC", Name: name, Auth: auth.Display}); l == 0 {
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

// refuseIfHidden turns "not found" into MQRC_NOT_AUTHORIZED if DISPLAY has left out every object.
func (x *Request) refuseIfHidden(r *attr.Reply) *attr.Reply {
	if r == nil || !r.Failed() || len(x.hidden) == 0 || x.c.Verb != "DISPLAY" {
		return r
	}
	o := x.hidden[0]
	n := access.Need{Type: objdef.AuthTypeOf(o.Class), Name: o.Name, Auth: auth.Display}
	if strings.HasSuffix(x.c.Name, "*") {
		n.Name = x.c.Name
	}
	_, by := x.m.Access().Missing(&x.id, &n)
	return x.denied(&n, auth.Display, by)
}
