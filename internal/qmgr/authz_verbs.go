package qmgr

import (
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/auth/access"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// The authorities that verbs need.

// openAuths says which authority an open option needs over the object that was named.
var openAuths = [...]struct {
	options int32
	auth    auth.Auth
}{
	{mqi.MQOO_INPUT_AS_Q_DEF | mqi.MQOO_INPUT_SHARED | mqi.MQOO_INPUT_EXCLUSIVE, auth.Get},
	{mqi.MQOO_BROWSE, auth.Browse},
	{mqi.MQOO_OUTPUT, auth.Put},
	{mqi.MQOO_INQUIRE, auth.Inquire},
	{mqi.MQOO_SET, auth.Set},
	{mqi.MQOO_PASS_IDENTITY_CONTEXT, auth.PassID},
	{mqi.MQOO_PASS_ALL_CONTEXT, auth.PassAll},
	{mqi.MQOO_SET_IDENTITY_CONTEXT, auth.SetID},
	{mqi.MQOO_SET_ALL_CONTEXT, auth.SetAll},
}

// acting is the identity whose authority counts: with an alternate user its own, once the connection's user is found to
// have the right to act for others.
func (c *Conn) acting(op string, alternate bool, user string, e mqi.Event) (*auth.Identity, error) {
	if !alternate {
		return &c.who, nil
	}
	if err := c.require(op, &c.who, access.Need{Type: "QMGR", Name: objdef.SelfProfile, Auth: auth.AltUser}, e); err != nil {
		return nil, err
	}
	id := c.m.access.ContextIdentity(user)
	id.Admin, id.Origin = id.Admin && c.who.Admin, c.who.Origin
	return id, nil
}

// mayAll reports whether an open needs no check: an administrator's own. One who acts for somebody else is checked as that
// user, so that a server that replies for its clients does not lend them its authority.
func (c *Conn) mayAll(options int32, alternate string) bool {
	if !c.who.Admin || options&mqi.MQOO_ALTERNATE_USER_AUTHORITY == 0 {
		return c.who.Admin
	}
	return c.m.access.LocalAccount(strings.TrimRight(alternate, " \x00")).Admin
}

// require refuses an identity that lacks an authority. It waits for unknown groups only if the user's own records are not enough.
func (c *Conn) require(op string, id *auth.Identity, n access.Need, e mqi.Event) error {
	lacks, by := c.m.access.AwaitMissing(c.lookupContext(), id, &n)
	if lacks == 0 {
		c.dry.granted(id.User, n, by)
		return nil
	}
	return deny(c, &access.Denial{Op: op, Need: n, Lacks: lacks, By: by, User: id.User, Event: e, Unproven: id.Unproven,
		GroupsUnknown: id.GroupsUnknown})
}

// mayConnect checks MQCONN.
func (c *Conn) mayConnect() error {
	if c.opt.topicClient != nil {
		return nil
	}
	e := c.event(0)
	e.Qualifier = mqi.MQRQ_CONN_NOT_AUTHORIZED
	return c.require("MQCONN", &c.who, access.Need{Type: "QMGR", Name: objdef.SelfProfile, Auth: auth.Connect}, e)
}

// openEvent is the event of a refused MQOPEN or MQPUT1.
func (c *Conn) openEvent(h *handle, od *mqi.OD) mqi.Event {
	e := c.event(0)
	e.Qualifier, e.Options = mqi.MQRQ_OPEN_NOT_AUTHORIZED, h.opts
	e.ObjectQMgr, e.ObjectType = od.ObjectQMgrName, od.ObjectType
	switch od.ObjectType {
	case mqi.MQOT_Q:
		e.QName = od.ObjectName
	case mqi.MQOT_PROCESS:
		e.Process = od.ObjectName
	}
	return e
}

// mayOpen checks the options of an open over one object, and those that need a right over the queue manager too. The creator
// of the object (made, nil when that does not count) needs only the latter, also as an alternate user.
func (c *Conn) mayOpen(op string, h *handle, od *mqi.OD, objType, name string, more auth.Auth, made *maker) error {
	if c.mayAll(h.opts, od.AlternateUserID) {
		return nil
	}
	e := c.openEvent(h, od)
	id, err := c.acting(op, h.opts&mqi.MQOO_ALTERNATE_USER_AUTHORITY != 0, od.AlternateUserID, e)
	if err != nil {
		return err
	}
	n := access.Need{Type: objType, Name: name, Auth: more}
	for _, o := range openAuths {
		if h.opts&o.options != 0 {
			n.Auth |= o.auth
		}
	}
	if !made.by(id.User) {
		if err := c.require(op, id, n, e); err != nil {
			return err
		}
	}
	return c.require(op, id, access.Need{Type: "QMGR", Name: objdef.SelfProfile, Auth: n.Auth & (auth.SetAll | auth.SetID)}, e)
}

// mayOpenQueue checks the open of a queue, by the definition that was named: whoever may use an alias need not have
// rights over its target. A queue that is named with another queue manager counts as its transmission queue, unless a
// record for that queue manager (RQMNAME) says something of whoever it is for.
// The creator of a dynamic queue has full authority over it.
func (c *Conn) mayOpenQueue(op string, h *handle, od *mqi.OD, r *resolved) error {
	switch {
	case c.mayAll(h.opts, od.AlternateUserID):
		return nil
	case r.model != nil:
		return c.mayOpen(op, h, od, "QUEUE", r.model.Name, auth.Display, nil)
	case r.remote && od.ObjectQMgrName != "" && od.ObjectQMgrName != c.m.opt.Name:
		if c.m.checksQmgrName(r, od.ObjectQMgrName, c.opener(h, od, "RQMNAME", od.ObjectQMgrName)) {
			return c.mayOpen(op, h, od, "RQMNAME", od.ObjectQMgrName, 0, nil)
		}
		return c.mayOpen(op, h, od, "QUEUE", r.base.Name, 0, nil)
	case r.path[0].standIn:
		return c.mayOpen(op, h, od, "QUEUE", c.m.standInProfile(r, c.opener(h, od, "QUEUE", r.path[0].Name)), 0, nil)
	}
	o := r.path[0]
	if c.reopensManaged(o.Name, h.opts) {
		return nil
	}
	if o.Name == policyQueue && o.Queue != nil && h.opts&openKinds == mqi.MQOO_BROWSE && o.Queue.depth() == 0 {
		if lacks, _ := c.m.access.Missing(&c.who, &access.Need{Type: "QUEUE", Name: o.Name, Auth: auth.Browse}); lacks != 0 {
			return mqi.E(op, od.ObjectName, mqi.MQRC_UNKNOWN_OBJECT_NAME)
		}
	}
	return c.mayOpen(op, h, od, "QUEUE", o.Name, 0, o.made.Load())
}

// opener returns the user whose authority an open needs. It waits for unknown groups unless the user's own records allow a put
// to the given object.
func (c *Conn) opener(h *handle, od *mqi.OD, objType, name string) *auth.Identity {
	if h.opts&mqi.MQOO_ALTERNATE_USER_AUTHORITY == 0 {
		return &c.who
	}
	id := c.m.access.ContextIdentity(od.AlternateUserID)
	c.m.access.AwaitMissing(c.lookupContext(), id, &access.Need{Type: objType, Name: name, Auth: auth.Put})
	return id
}

// standInProfile returns the name to check for a queue on another queue manager: its own if a profile grants the user
// put authority on it, otherwise that of the transmission queue. ClusterQueueAccessControl overrides this.
func (m *Manager) standInProfile(r *resolved, who *auth.Identity) string {
	have, _ := m.access.AuthRecords().Has("QUEUE", r.path[0].Name, who.User, who.Groups)
	if checksTarget(&m.opt.Access, r, have&auth.Put != 0 || who.GroupsUnknown) {
		return r.path[0].Name
	}
	return r.base.Name
}

// policyQueue would hold policies of message protection. Clients look into it at each open, with the rights of their
// application: 2035 would make them give up, and while it is empty "no such queue" says the same as an empty one.
const policyQueue = "SYSTEM.PROTECTION.POLICY.QUEUE"

// maker remembers who made a dynamic queue. It holds until the queue manager ends.
type maker struct {
	user string
	amqp bool // it is an AMQP client
}

func (k *maker) by(user string) bool { return k != nil && user != "" && k.user == user }

// requireTopic checks an authority along the tree: the nearest topic object that gives it decides, and one that does not
// leaves the question to those above. from is where it begins for topic.
func (c *Conn) requireTopic(op string, id *auth.Identity, topic, from string, a auth.Auth, e mqi.Event) error {
	if id.Admin {
		return nil
	}
	e.TopicString = topic
	path := c.m.subs.TopicPath(from)
	d := access.Denial{Op: op, Need: access.Need{Type: "TOPIC", Name: path[0], Auth: a, Topic: topic}, User: id.User, Event: e, Lacks: a,
		Unproven: id.Unproven}
	for _, name := range path {
		lacks, by := c.m.access.Missing(id, &access.Need{Type: "TOPIC", Name: name, Auth: a})
		if lacks == 0 {
			c.dry.granted(id.User, access.Need{Type: "TOPIC", Name: name, Auth: a, Topic: topic}, by)
			return nil
		}
		d.By = append(d.By, by...)
	}
	if c.m.access.CompleteGroups(c.lookupContext(), id) {
		return c.requireTopic(op, id, topic, from, a, e)
	}
	d.GroupsUnknown = id.GroupsUnknown
	return deny(c, &d)
}

// mayPublish checks the open of a topic, and of the alias that it was opened by.
func (c *Conn) mayPublish(op string, h *handle, od *mqi.OD, alias *Object, topic string) error {
	if c.mayAll(h.opts, od.AlternateUserID) {
		return nil
	}
	if c.put1.owns(h) && h.opts&(contextOptions|mqi.MQOO_ALTERNATE_USER_AUTHORITY) == 0 && c.grantsPublish(topic) {
		return nil
	}
	if alias != nil {
		if err := c.mayOpen(op, h, od, "QUEUE", alias.Name, 0, nil); err != nil {
			return err
		}
	}
	e := c.openEvent(h, od)
	id, err := c.acting(op, h.opts&mqi.MQOO_ALTERNATE_USER_AUTHORITY != 0, od.AlternateUserID, e)
	if err != nil {
		return err
	}
	want := auth.Publish
	for _, o := range openAuths {
		if o.options&contextOptions != 0 && h.opts&o.options != 0 {
			want |= o.auth
		}
	}
	if err := c.requireTopic(op, id, topic, topic, want, e); err != nil {
		return err
	}
	return c.require(op, id, access.Need{Type: "QMGR", Name: objdef.SelfProfile, Auth: want & (auth.SetAll | auth.SetID)}, e)
}

// mayAll is Conn.mayAll of MQSUB.
func (s *subscribing) mayAll() bool {
	options := int32(0)
	if s.asks(mqi.MQSO_ALTERNATE_USER_AUTHORITY) {
		options = mqi.MQOO_ALTERNATE_USER_AUTHORITY
	}
	return s.c.mayAll(options, s.sd.AlternateUserID)
}

// maySubscribe checks MQSUB: the right over the topic, and to put to the queue that the application chose.
func (s *subscribing) maySubscribe(filter string, scheme pubsub.Scheme, a auth.Auth) error {
	c := s.c
	if s.mayAll() {
		return nil
	}
	e := c.event(0)
	e.Qualifier, e.Options, e.ObjectType = mqi.MQRQ_SUB_NOT_AUTHORIZED, s.sd.Options, mqi.MQOT_TOPIC
	id, err := c.acting("MQSUB", s.asks(mqi.MQSO_ALTERNATE_USER_AUTHORITY), s.sd.AlternateUserID, e)
	if err != nil {
		return err
	}
	if err := c.requireTopic("MQSUB", id, filter, pubsub.AboveWildcard(filter, scheme), a, e); err != nil {
		return err
	}
	if s.asks(mqi.MQSO_MANAGED) || s.hobj == 0 {
		return nil
	}
	c.mu.Lock()
	h := c.handles[s.hobj]
	c.mu.Unlock()
	if h == nil || h.res == nil || len(h.res.path) == 0 || h.res.path[0].Class != ClassQueue {
		return nil // refused by what looks at the handle
	}
	n := access.Need{Type: "QUEUE", Name: h.res.path[0].Name, Auth: auth.Put}
	if s.asks(mqi.MQSO_SET_IDENTITY_CONTEXT) {
		n.Auth |= auth.SetID
	}
	e.Qualifier, e.QName = mqi.MQRQ_SUB_DEST_NOT_AUTHORIZED, n.Name
	if !h.res.path[0].made.Load().by(id.User) {
		if err := c.require("MQSUB", id, n, e); err != nil {
			return err
		}
	}
	return c.require("MQSUB", id, access.Need{Type: "QMGR", Name: objdef.SelfProfile, Auth: n.Auth & auth.SetID}, e)
}

// mayUseDest checks MQSO_RESUME and MQSO_ALTER of a subscription whose queue somebody chose and whose handle goes back to the
// application: its publications are put in the application's name from now on, and it gets and browses them. Who gives a handle
// of his own has shown that he may put there (maySubscribe), and managed queues belong to their subscription.
func (s *subscribing) mayUseDest(d *Def) error {
	c := s.c
	if s.mayAll() || d.Get("DESTCLAS") == "MANAGED" || s.hobj != 0 {
		return nil
	}
	e := c.event(0)
	e.Qualifier, e.Options, e.ObjectType = mqi.MQRQ_SUB_DEST_NOT_AUTHORIZED, s.sd.Options, mqi.MQOT_Q
	id, err := c.acting("MQSUB", s.asks(mqi.MQSO_ALTERNATE_USER_AUTHORITY), s.sd.AlternateUserID, e)
	if err != nil {
		return err
	}
	c.m.access.CompleteGroups(c.lookupContext(), id)
	n, made, outage := c.m.reportNeed(d.Get("DEST"), d.Get("DESTQMGR"), id)
	if outage != 0 {
		return mqi.E("MQSUB", d.Get("DEST"), outage)
	}
	if n == nil || made.by(id.User) {
		return nil // nobody can put there: resumedQueue says so; or it is his own
	}
	if o := c.m.Lookup(ClassQueue, n.Name); n.Type == "QUEUE" && n.Name == d.Get("DEST") && o != nil && o.Queue != nil {
		n.Auth |= auth.Get | auth.Browse // resumedQueue opens it
	}
	e.QName = d.Get("DEST")
	return c.require("MQSUB", id, *n, e)
}

// mayDelete checks MQCLOSE with MQCO_DELETE or MQCO_DELETE_PURGE.
func (c *Conn) mayDelete(h *handle) error {
	if c.who.Admin || h.creator || h.queue.obj.made.Load().by(c.who.User) {
		return nil
	}
	e := c.event(0)
	e.Qualifier, e.QName, e.ObjectType = mqi.MQRQ_CLOSE_NOT_AUTHORIZED, h.name, mqi.MQOT_Q
	return c.require("MQCLOSE", &c.who, access.Need{Type: "QUEUE", Name: h.queue.obj.Name, Auth: auth.Delete}, e)
}
