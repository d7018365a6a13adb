// Package tracer handles a trace message of dspmqrte on one queue manager, for channels and intra-group queuing.
package tracer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/channel/lookonly"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
)

// AdministratorOrigin is the ApplOriginData of the trace messages of dspmqrte. Only those learn of subscriptions: any application
// can put a message in their format, but it needs SETALL authority to set that field.
const AdministratorOrigin = "QDTR"

// step is a trace message on one queue manager.
type step struct {
	ctx           context.Context
	m             *qmgr.Manager
	c, own        *qmgr.Conn
	options       int32
	alternateUser string
	md            mqi.MD
	added         int  // the bytes that a publication's copy has beyond its body and transmission header
	padding       *int // the bytes of maxPadding that are left for all copies
}

// Step completes hop with what the queue or topic resolves to, and adds it to the trace. It forwards the trace if the queue
// is remote, and follows each copy of a publication. A returning report stays as it is.
//
// c has the authority with which the real message would be put. own, if it is not nil, has the queue manager's, for what c would not put:
// the copies of a publication, and the inquiry that follows a probe.
func Step(ctx context.Context, m *qmgr.Manager, c, own *qmgr.Conn, od *mqi.OD, options int32, md mqi.MD, t route.Trace,
	hop route.Hop) route.Trace {
	if t.Returning() {
		return t
	}
	s := &step{ctx, m, c, own, options, od.AlternateUserID, md, 0, new(maxPadding)}
	if isProbe(&md) && od.ObjectName == lookonly.CommandQueue {
		s.useOwnAuthority()
	}
	if od.ObjectType == mqi.MQOT_TOPIC { // an open would create the topic
		hop.QMgr = m.Name()
		return t.With(s.publish(od, t, hop))
	}
	return t.With(s.run(od, t, hop))
}

func (s *step) useOwnAuthority() {
	if s.own != nil {
		s.c, s.options, s.alternateUser = s.own, s.options&^mqi.MQOO_ALTERNATE_USER_AUTHORITY, ""
	}
}

func (s *step) run(od *mqi.OD, t route.Trace, hop route.Hop) route.Hop {
	hop.QMgr, hop.Queue, od.AlternateUserID = s.m.Name(), od.ObjectName, s.alternateUser
	named := *od
	var h qmgr.Handle
	err := s.c.ProbeRoute(func() (err error) {
		h, err = s.c.Open(s.ctx, od, s.options|mqi.MQOO_RESOLVE_LOCAL_Q|mqi.MQOO_BIND_ON_OPEN)
		return err
	})
	if why := mover.Reason(err); why != 0 {
		hop.Error = describe(why)
		return hop
	}
	defer s.c.Close(s.ctx, h, mqi.MQCO_NONE)
	hop.Queue = cmp.Or(od.ResolvedQName, hop.Queue)
	showsCopies := s.md.ApplOriginData == AdministratorOrigin
	defs := s.m.Definitions(hop.Queue, objdef.ClassQueue)
	if showsCopies && len(defs) > 0 && defs[0].Kind == "QLOCAL" {
		hop.Instances, hop.StreamQ = s.instancesOf(named), strings.TrimSpace(defs[0].Get("STREAMQ"))
	}
	switch {
	case showsCopies && len(defs) > 0 && defs[0].Get("TARGTYPE") == "TOPIC":
		return s.publish(od, t, hop)
	case len(defs) > 0 && defs[0].Get("PUT") == "DISABLED":
		hop.Error = describe(mqi.MQRC_PUT_INHIBITED)
	case od.UnknownDestCount == 0 && s.exceeds(t.Size, hop.Queue):
		hop.Error = describe(mqi.MQRC_MSG_TOO_BIG_FOR_Q)
	case isProbe(&s.md) && od.UnknownDestCount == 0 && Path{Queue: hop.Queue}.Congested(s.m):
		// The command that follows could pause the channel.
		hop.Error = "it has gets disabled, or is at least half full"
	case od.UnknownDestCount == 0 && s.isFull(hop.Queue):
		hop.Error = describe(mqi.MQRC_Q_FULL)
	case showsCopies && od.UnknownDestCount == 0 && hop.Queue == qmgr.PublicationQueue && t.Topic != "":
		hop = s.receive(t, hop)
	case showsCopies && od.UnknownDestCount == 0 && len(defs) > 0 && defs[0].Get("GET") == "DISABLED":
		hop.Notes = append(hop.Notes, "messages wait here, because the queue has GET(DISABLED)")
	case od.UnknownDestCount == 0: // the queue is local
		hop.HasRoom = isProbe(&s.md)
	case t.Before+len(t.Hops)+1 >= route.MaxHops:
		hop.Error = fmt.Sprintf("no end after %d hops; the route is probably a loop", route.MaxHops)
	default:
		hop = s.forward(h, od, t, hop)
	}
	hop.Class, hop.Storage = s.classOf(hop.Queue)
	return hop
}

func (s *step) forward(h qmgr.Handle, od *mqi.OD, t route.Trace, hop route.Hop) route.Hop {
	md, pmo := s.md, mqi.DefaultPMO()
	pmo.Options = mqi.MQPMO_RESOLVE_LOCAL_Q
	if s.options&mqi.MQOO_SET_ALL_CONTEXT != 0 {
		pmo.Options |= mqi.MQPMO_SET_ALL_CONTEXT
	}
	t.Passed = append(slices.Clip(t.Passed), s.m.Name())
	hop.Forwarded = true
	hop.Class, hop.Storage = s.classOf(hop.Queue)
	data, ok := s.padded(t.With(hop), od)
	if !ok {
		hop.Forwarded, hop.Parted = false, true
		return hop
	}
	err := s.c.ProbeRoute(func() error { return s.c.Put(s.ctx, h, &md, &pmo, data) })
	if why := mover.Reason(err); why != 0 {
		hop.Forwarded, hop.Error = false, describe(why)
	}
	hop.Queue = cmp.Or(pmo.ResolvedQName, hop.Queue) // intra-group queuing is chosen only now
	return hop
}

// instancesOf returns the instances of a cluster queue that take turns. It uses no turn.
func (s *step) instancesOf(od mqi.OD) []string {
	var run qmgr.DryRun
	_ = run.Put(s.ctx, s.m, auth.System(s.c.Identity().User), &od, new(mqi.DefaultMD()), nil) // the trace's own put reports errors
	return route.Eligible(run.Routing)
}

// exceeds reports whether a message is too long for a local queue.
func (s *step) exceeds(size int, queue string) bool {
	defs := s.m.Definitions(queue, objdef.ClassQueue)
	return size > 0 && len(defs) > 0 && size > int(defs[0].Int("MAXMSGL"))
}

// isFull reports whether a local queue has reached MAXDEPTH.
func (s *step) isFull(queue string) bool {
	o := s.m.Lookup(qmgr.ClassQueue, queue)
	if o == nil || o.Queue == nil {
		return false
	}
	d := o.Def()
	return d != nil && int64(o.Queue.CurrentDepth()) >= d.Int("MAXDEPTH")
}

// classOf returns the NPMCLASS of a local queue, and its Hop.Storage. A shared queue keeps nonpersistent messages whatever its
// class is.
func (s *step) classOf(queue string) (class, storage string) {
	switch defs := s.m.Definitions(queue, objdef.ClassQueue); {
	case len(defs) == 0:
		return "", ""
	case qmgr.IsShared(defs[0]):
		return "", route.Shared
	case defs[0].Get("DEFTYPE") == "TEMPDYN":
		return defs[0].Get("NPMCLASS"), route.Temporary
	default:
		return defs[0].Get("NPMCLASS"), ""
	}
}

func describe(rc mqi.RC) string { return fmt.Sprintf("reason %d (%s)", rc, rc.Name()) }
