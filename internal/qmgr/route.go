package qmgr

import (
	"cmp"
	"context"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
)

// Router extends queue name resolution. Routers are asked in order after local resolution, whether or not it succeeded,
// for each MQOPEN and for the queue manager's own puts. They are called with no lock held.
type Router interface {
	// Resolve returns a route or a failure. With neither, the result so far stands.
	Resolve(ctx context.Context, req RouteRequest) (Route, mqi.RC)
}

// RouteRequest is a queue name and what the local definitions make of it.
type RouteRequest struct {
	// QName and QMgrName are the target after aliases and remote queue definitions. QMgrName is blank if none is named.
	QName, QMgrName string
	ObjectQMgrName  string // as the caller gave it
	Options         int32  // MQOO_*
	// Named and Last are the first and the last definition passed, not counting a transmission queue; nil if none.
	Named, Last *Def
	Local       Hop    // the result of local resolution, if Reason is 0
	Reason      mqi.RC // why local resolution failed
	Unknown     bool   // no local definition covers the target, though DEFXMITQ may have given Local
	// Channel and Partner are from the caller's ConnectOptions.
	Channel, Partner string
	MayWait          bool  // Resolve may block in Await, until its context ends
	Route            Route // from an earlier router, or nil
	// Explain is set for a dry run. The router and its Route then change nothing, and pass it the reasons for their choices.
	Explain func(line string)

	conn *Conn // nil for the queue manager's own puts
}

// Await runs a wait for another queue manager or connection. A pause of all puts can begin meanwhile; the name is then resolved again.
func (req *RouteRequest) Await(wait func()) {
	if req.conn == nil {
		wait()
		return
	}
	req.conn.waitOutsideGate(wait)
}

// Route decides where the messages of one handle go. One goroutine uses it at a time.
type Route interface {
	// Opened returns the names that MQOPEN reports and the queue that counts the handle. The definition, if not nil,
	// stands for a queue elsewhere: it supplies the put defaults and answers MQINQ.
	Opened() (Hop, *Def)
	// Choose is called for each put, before the length check. It must not block.
	Choose(RouteMessage) (Hop, mqi.RC)
}

// RouteMessage is what a Route sees of a message.
type RouteMessage struct {
	MD         *mqi.MD
	Length     int // including properties
	Persistent bool
	InBranch   bool // its unit of work is an XA branch, which cannot prepare a put to a shared queue
	// Logical is MQPMO_LOGICAL_ORDER: MD has no group identifier yet, and Continues says whether a group is open.
	Logical, Continues bool
}

// Hop is the next place of a message.
type Hop struct {
	Queue           string // the local queue that takes it
	Remote          bool   // Queue is a transmission queue
	QName, QMgrName string // for the transmission header
	NextQMgr        string // if set, the queue manager that receives it, which is reported as ResolvedQMgrName
	CorrelID        mqi.ID // if not zero, the CorrelId of the stored descriptor
	Tag             string // if set, the ApplOriginData of the stored descriptor

	OnePhase *Hop // if not nil, RouteMessage.InBranch has kept the message from this hop, which it takes if the branch is never prepared
}

// stamp writes the hop's fields into a descriptor that is about to be stored. The hop may be nil.
func (h *Hop) stamp(md *mqi.MD) {
	if h == nil {
		return
	}
	md.CorrelID, md.ApplOriginData = cmp.Or(h.CorrelID, md.CorrelID), cmp.Or(h.Tag, md.ApplOriginData)
}

// routing is the state of a routed handle. Only its connection's calls use it.
type routing struct {
	route  Route
	prefix []*Object // the definitions before the hop's queue
	hop    Hop
	md     mqi.MD   // of the message being routed
	res    resolved // where hop leads
	via    handle   // takes the place of the application's handle during a put
}

// resolveRouted resolves a queue name with the local definitions and the routers. c is nil for the queue manager's own puts.
func (m *Manager) resolveRouted(ctx context.Context, c *Conn, dry *DryRun, qmName, qName string, opts int32) (*resolved, mqi.RC) {
	if m.opt.Sharing != nil && m.opt.Sharing.IsLocal(qmName, qName) {
		qmName = ""
	}
	ns := m.namespace()
	local, rc := ns.resolve(qmName, qName, opts)
	if len(m.opt.Routers) == 0 || rc == 0 && local.base == nil {
		return local, rc
	}
	req, path := ns.request(qmName, qName, opts, make([]*Object, 0, 2))
	if req.Reason = rc; rc == 0 {
		req.Local = Hop{Queue: local.base.Name, Remote: local.remote, QName: local.qName, QMgrName: local.qmName}
	}
	if c != nil {
		req.conn = c
		req.Channel, req.Partner, req.MayWait = c.opt.Channel, c.opt.Partner, !c.has(cannotWaitForRoute) || c.opt.Channel != ""
	}
	if dry != nil {
		req.Explain = func(line string) { dry.Routing = append(dry.Routing, line) }
	}
	for _, router := range m.opt.Routers {
		route, refusal := router.Resolve(ctx, req)
		if refusal != 0 {
			return nil, refusal
		}
		if route != nil {
			req.Route = route
		}
	}
	if req.Route == nil {
		return local, rc
	}
	return m.openRoute(req.Route, append([]*Object(nil), path...), local, opts)
}

// TraceName returns the target that aliases and remote queue definitions give to an output queue. Local and Reason are not set.
func (m *Manager) TraceName(qmName, qName string) RouteRequest {
	req, _ := m.namespace().request(qmName, qName, mqi.MQOO_OUTPUT, nil)
	return req
}

func (ns *namespace) request(qmName, qName string, opts int32, path []*Object) (RouteRequest, []*Object) {
	req := RouteRequest{QName: qName, QMgrName: qmName, ObjectQMgrName: qmName, Options: opts}
	if path = ns.trace(&req, path); len(path) > 0 {
		req.Named, req.Last = path[0].Def(), path[len(path)-1].Def()
	}
	return req, path
}

// trace follows aliases and remote queue definitions, updating the target in req, and appends them to path.
func (ns *namespace) trace(req *RouteRequest, path []*Object) []*Object {
	if req.QMgrName != "" && req.QMgrName != ns.qmgr {
		o := ns.queue(req.QMgrName)
		if o == nil || o.Def().Kind != "QREMOTE" || o.Def().Get("RNAME") != "" {
			req.Unknown = o == nil && validName(req.QMgrName)
			return path
		}
		if req.QMgrName = o.Def().Get("RQMNAME"); req.QMgrName != "" && req.QMgrName != ns.qmgr {
			req.Unknown = ns.lacksXmitQ(o.Def())
			return append(path, o)
		}
	}
	o := ns.queue(req.QName)
	if o != nil && o.Def().Get("TARGTYPE") == "QUEUE" {
		path, req.QName, req.QMgrName = append(path, o), o.Def().Get("TARGET"), ""
		o = ns.queue(req.QName)
	}
	if o == nil {
		req.Unknown = validName(req.QName)
		return path
	}
	if d := o.Def(); d.Get("RNAME") != "" && d.Get("RQMNAME") != ns.qmgr {
		req.QName, req.QMgrName, req.Unknown = d.Get("RNAME"), d.Get("RQMNAME"), ns.lacksXmitQ(d)
		if alias := ns.queue(req.QMgrName); alias != nil && d.Get("XMITQ") == "" && ns.leadsToRouters(alias.Def()) {
			req.QMgrName, req.Unknown = alias.Def().Get("RQMNAME"), true
			return append(path, o, alias)
		}
	}
	return append(path, o)
}

// leadsToRouters reports whether d is a queue manager alias that is blank, or whose target has no transmission queue.
func (ns *namespace) leadsToRouters(d *Def) bool {
	return d.Kind == "QREMOTE" && d.Get("RNAME") == "" && d.Get("RQMNAME") != ns.qmgr && ns.lacksXmitQ(d)
}

func (ns *namespace) lacksXmitQ(remote *Def) bool {
	return remote.Get("XMITQ") == "" && ns.queue(remote.Get("RQMNAME")) == nil
}

// openRoute returns the resolution of a routed handle. If there is a local queue, the handle stays on it, unless
// it is only for output and the route has already chosen another queue manager.
func (m *Manager) openRoute(route Route, path []*Object, local *resolved, opts int32) (*resolved, mqi.RC) {
	hop, def := route.Opened()
	path = slices.DeleteFunc(path, func(o *Object) bool { return o.Queue != nil })
	if len(path) == 0 && def != nil {
		path = []*Object{{standIn: true}}
		path[0].InitDetached(def)
	}
	rt := &routing{route: route, prefix: path}
	if rc := rt.aim(m, hop); rc != 0 {
		return nil, rc
	}
	r := &resolved{path: slices.Clone(rt.res.path), base: rt.res.base, remote: hop.Remote}
	boundElsewhere := hop.Remote && hop.NextQMgr != "" && opts&openKinds == mqi.MQOO_OUTPUT
	if local != nil && !local.remote && !boundElsewhere {
		r = local
	}
	r.routing, r.qName, r.qmName = rt, rt.res.qName, rt.res.qmName
	return r, 0
}

// aim points rt.res at a hop.
func (rt *routing) aim(m *Manager, hop Hop) mqi.RC {
	o := m.Lookup(ClassQueue, hop.Queue)
	switch {
	case hop.Remote && o == nil:
		return mqi.MQRC_UNKNOWN_XMIT_Q
	case hop.Remote:
		if rc := isXmitQ(o, mqi.MQRC_XMIT_Q_TYPE_ERROR, mqi.MQRC_XMIT_Q_USAGE_ERROR); rc != 0 {
			return rc
		}
	case o == nil || o.Queue == nil:
		return mqi.MQRC_Q_DELETED
	}
	rt.hop = hop
	rt.res = resolved{path: append(append(rt.res.path[:0], rt.prefix...), o), base: o, remote: hop.Remote,
		qName: hop.QName, qmName: cmp.Or(hop.NextQMgr, hop.QMgrName), hop: &rt.hop}
	return 0
}

// choose points rt.res at the hop for a message.
func (rt *routing) choose(m *Manager, msg RouteMessage) mqi.RC {
	rt.md = *msg.MD // a copy, so that the descriptors of local puts stay off the heap
	hop, rc := rt.route.Choose(RouteMessage{&rt.md, msg.Length, msg.Persistent, msg.InBranch, msg.Logical, msg.Continues})
	if rc != 0 {
		return rc
	}
	return rt.aim(m, hop)
}

// routed returns the handle through which a put on a routed handle continues.
func (p *putting) routed() (*handle, mqi.RC) {
	c, h, md, pmo := p.c, p.h, p.md, p.pmo
	rt := h.res.routing
	props, _, rc := c.propsToPut(pmo)
	if rc = cmp.Or(h.check(), rc); rc != 0 {
		return nil, rc
	}
	if p.due != 0 { // a delayed message is routed when it is due
		hop, _ := rt.route.Opened()
		rc = rt.aim(c.m, hop)
	} else {
		_, persistent := h.res.defaults()
		if md.Persistence != mqi.MQPER_PERSISTENCE_AS_Q_DEF {
			persistent = md.Persistence == mqi.MQPER_PERSISTENT
		}
		rc = rt.choose(c.m, RouteMessage{MD: md, Length: lengthWithProps(md, p.body, props), Persistent: persistent, InBranch: p.inBranch(),
			Logical: pmo.Options&mqi.MQPMO_LOGICAL_ORDER != 0, Continues: h.putGroup.Inside()})
	}
	if rc != 0 {
		return nil, rc
	}
	via := &rt.via
	via.conn, via.opts, via.name, via.objType = c, h.opts, h.name, h.objType
	via.res, via.queue = &rt.res, rt.res.base.Queue
	return via, 0
}

// lengthWithProps is the length of a message once its properties are in an MQRFH2.
func lengthWithProps(md *mqi.MD, body []byte, props []mqi.Property) int {
	if len(props) > 0 {
		scratch := *md
		scratch.CodedCharSetID = mqi.OrDefaultCCSID(scratch.CodedCharSetID)
		if joined, err := mqi.JoinProps(&scratch, body, props); err == nil {
			return len(joined)
		}
	}
	return len(body)
}

// resolveMessage finds where one of the queue manager's own puts goes as part of u.
func (m *Manager) resolveMessage(u *uow, qmName, qName string, head *msghead.Head, body []byte) (*resolved, mqi.RC) {
	r, rc := m.resolveRouted(m.ctx, nil, u.dry, qmName, qName, mqi.MQOO_OUTPUT)
	if rc != 0 || r.routing == nil {
		return r, rc
	}
	props, _ := mqi.DecodeProps(head.Props) // envelope reports properties that cannot be sent
	return &r.routing.res, r.routing.choose(m, RouteMessage{MD: &head.MD, Length: lengthWithProps(&head.MD, body, props),
		Persistent: head.MD.Persistence == mqi.MQPER_PERSISTENT, InBranch: u.inBranch})
}

// resolveTarget resolves a queue name for output without choosing among several destinations.
func (m *Manager) resolveTarget(qmName, qName string) (*resolved, mqi.RC) {
	return m.resolveRouted(m.ctx, nil, nil, qmName, qName, mqi.MQOO_OUTPUT|mqi.MQOO_BIND_NOT_FIXED)
}

// IsRouted reports whether a router knows a queue that has no local definition.
func (m *Manager) IsRouted(qName string) bool {
	r, rc := m.resolveTarget("", qName)
	return rc == 0 && r.routing != nil
}
