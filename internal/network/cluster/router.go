package cluster

import (
	"context"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

const (
	// localOptions need a local instance.
	localOptions = mqi.MQOO_INPUT_AS_Q_DEF | mqi.MQOO_INPUT_SHARED | mqi.MQOO_INPUT_EXCLUSIVE | mqi.MQOO_BROWSE | mqi.MQOO_SET

	firstSyncWait = 10 * time.Second
	queryWait     = 2 * time.Second
	missMemory    = time.Second
)

// Resolve implements qmgr.Router.
func (s *Service) Resolve(ctx context.Context, req qmgr.RouteRequest) (qmgr.Route, mqi.RC) {
	if req.Local.Queue == commandQueue && req.Options&mqi.MQOO_OUTPUT != 0 {
		req.Local.CorrelID = origin(req.Channel, req.Partner)
		return fixedRoute(req.Local), 0
	}
	if req.Options&localOptions != 0 || !req.Unknown && !isLocalInstance(&req) {
		return nil, 0
	}
	v := s.view.Load()
	if req.MayWait && v.changes != s.changes.Load() {
		v = s.awaitCurrent(&req)
	}
	if len(v.members) == 0 {
		return nil, 0
	}
	arrived := req.Partner != "" && v.receivesOn(req.Channel)
	direct := req.ObjectQMgrName == "" || req.ObjectQMgrName == s.qm.Name()
	if arrived && (!req.Unknown || direct && req.Named == nil) {
		return nil, 0 // another member chose this one; if the queue is unusable, Reroute decides
	}
	route, rc := s.open(&req)
	if route == nil && rc == 0 && req.Reason != 0 && req.MayWait && !arrived {
		return s.openUnknown(ctx, &req)
	}
	return route, rc
}

// awaitCurrent returns the view with all local changes. The repository's update may itself wait for the end of a pause of all puts.
func (s *Service) awaitCurrent(req *qmgr.RouteRequest) (v *view) {
	req.Await(func() { v = s.current() })
	return v
}

// isLocalInstance reports whether the request is for output to a clustered local queue, with no queue manager named.
func isLocalInstance(req *qmgr.RouteRequest) bool {
	return req.Reason == 0 && req.QMgrName == "" && req.Options&mqi.MQOO_OUTPUT != 0 &&
		req.Last != nil && req.Last.Kind == "QLOCAL" && clustered(req.Last)
}

// choiceFor returns the choice for a queue name and a queue manager name.
func (s *Service) choiceFor(queue, qmgrName string) choice {
	switch {
	case qmgrName == "" || qmgrName == s.qm.Name():
		d := s.definition(objdef.ClassQueue, queue)
		return choice{targetKey: targetKey{kind: queueTarget, name: queue}, remoteOnly: d == nil, preferLocal: d != nil && s.prefersLocal(d)}
	case len(s.view.Load().named(qmgrName)) > 0:
		return choice{targetKey: targetKey{kind: memberTarget, name: qmgrName}}
	}
	return choice{targetKey: targetKey{kind: aliasTarget, name: qmgrName}, remoteOnly: true}
}

func (s *Service) prefersLocal(queue *objdef.Def) bool {
	if queue.Get("CLWLUSEQ") == "QMGR" {
		queue = s.qm.QmgrDef()
	}
	return queue.Get("CLWLUSEQ") != "ANY"
}

// open returns the route for a request, or nothing if the cluster has no part in it.
func (s *Service) open(req *qmgr.RouteRequest) (qmgr.Route, mqi.RC) {
	r := &route{s: s, choice: s.choiceFor(req.QName, req.QMgrName), queue: req.QName, explain: req.Explain}
	r.peek = req.Explain != nil
	look := r.choice
	look.peek = true
	d, ok := s.choose(look)
	if ok && !req.Unknown { // a local queue that is not advertised wins
		look.fixed.qmgr = s.qm.Name()
		_, ok = s.choose(look)
	}
	if !ok {
		return nil, 0
	}
	instance := queueRecord.decode(d.record)
	if r.binding = bindingOf(req, instance); r.kind == memberTarget {
		r.binding = bound
	}
	if r.binding == bound && req.Options&mqi.MQOO_OUTPUT != 0 {
		r.explainChoice()
		if r.explain != nil && r.kind == queueTarget {
			r.explain("cluster: with DEFBIND(OPEN), all messages of one handle go to the instance that its MQOPEN chose; DEFBIND(NOTFIXED) spreads them")
		}
		if d, ok = s.choose(r.choice); !ok || d.sender == nil && req.Reason == 0 {
			return nil, 0
		}
		if d.putDisabled && req.Unknown {
			return nil, mqi.MQRC_CLUSTER_PUT_INHIBITED
		}
		r.fixed, instance = d, queueRecord.decode(d.record)
	}
	if r.opened = d; r.kind == queueTarget {
		r.def = standIn(req, instance)
	} else if req.Named == nil && req.Options&mqi.MQOO_INQUIRE != 0 {
		return r, r.inquireAtMember(req)
	}
	return r, 0
}

// inquireAtMember lets MQINQ see the instance of a clustered queue on a named member.
func (r *route) inquireAtMember(req *qmgr.RouteRequest) mqi.RC {
	d, ok := r.s.choose(choice{targetKey: targetKey{kind: queueTarget, name: req.QName}, fixed: destination{qmgr: req.QMgrName}, peek: true})
	if !ok {
		return mqi.MQRC_OPTION_NOT_VALID_FOR_TYPE
	}
	r.def = standIn(req, queueRecord.decode(d.record))
	return 0
}

func bindingOf(req *qmgr.RouteRequest, instance attributes) binding {
	word := instance["DEFBIND"]
	switch {
	case req.Options&mqi.MQOO_BIND_ON_OPEN != 0:
		return bound
	case req.Options&mqi.MQOO_BIND_NOT_FIXED != 0:
		return unbound
	case req.Options&mqi.MQOO_BIND_ON_GROUP != 0:
		return grouped
	case req.Named != nil:
		word = req.Named.Get("DEFBIND")
	}
	return defaultBindings[word]
}

var defaultBindings = map[string]binding{"OPEN": bound, "NOTFIXED": unbound, "GROUP": grouped}

// standIn returns the definition that supplies the defaults of a handle: the local instance, or what a remote one advertises.
func standIn(req *qmgr.RouteRequest, instance attributes) *objdef.Def {
	if !req.Unknown {
		return req.Last
	}
	d, _ := objdef.New("QREMOTE", req.QName) // the kind is in the tables
	d.Set("TYPE", "QCLUSTER")
	for keyword, value := range instance {
		d.Set(keyword, value)
	}
	return d
}

// openUnknown asks the full repositories before it gives up on a name.
func (s *Service) openUnknown(ctx context.Context, req *qmgr.RouteRequest) (qmgr.Route, mqi.RC) {
	name := s.choiceFor(req.QName, req.QMgrName).name
	if strings.HasPrefix(name, "SYSTEM.") {
		return nil, 0
	}
	if req.Explain == nil && !s.misses.has(name, s.now()) { // a dry run sends no query
		req.Await(func() { s.catchUp(ctx) })
		s.misses.add(name, s.now().Add(missMemory))
	}
	route, rc := s.open(req)
	if route == nil && rc == 0 && !s.view.Load().synced() {
		rc = mqi.MQRC_CLUSTER_RESOLUTION_ERROR
	}
	return route, rc
}

// catchUp waits until the local copy is as new as that of a reachable full repository in each cluster.
func (s *Service) catchUp(ctx context.Context) {
	if !s.view.Load().synced() {
		s.await(ctx, firstSyncWait, (*view).synced)
		return
	}
	var query uint64
	s.report(s.update(func(r *repository) error {
		query = s.queries.Add(1)
		for cluster := range s.view.Load().awaiting(query) {
			r.step(cluster, repos.Query{Number: query})
		}
		return nil
	}))
	s.await(ctx, queryWait, func(v *view) bool { return len(v.awaiting(query)) == 0 })
}

// awaiting returns the clusters in which a reachable full repository has yet to answer a query.
func (v *view) awaiting(query uint64) map[string]bool {
	clusters := map[string]bool{}
	for _, m := range v.members {
		if c := v.clusters[m.cluster]; m.Full && !c.own.Full && c.answered < query && v.reachable(m) {
			clusters[m.cluster] = true
		}
	}
	return clusters
}
