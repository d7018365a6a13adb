package cluster

import (
	"context"
	"fmt"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/channel"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mdcheck"
)

// binding says whether a waiting message may be reallocated. It is stored in ApplOriginData of the outer descriptor.
type binding string

const (
	bound             binding = "BIND"
	unbound           binding = "FREE"
	grouped           binding = "GRUP" // only with the rest of its group or logical message
	repositoryTraffic binding = "REPO"
)

const (
	// maxHops limits how often an unbound message is passed on because its queue is unusable on arrival.
	maxHops = 8
)

// fixedRoute sends every message the same way.
type fixedRoute qmgr.Hop

func (r fixedRoute) Opened() (qmgr.Hop, *objdef.Def)             { return qmgr.Hop(r), nil }
func (r fixedRoute) Choose(qmgr.RouteMessage) (qmgr.Hop, mqi.RC) { return qmgr.Hop(r), 0 }

// route implements qmgr.Route for a handle whose name resolves in a cluster.
type route struct {
	choice
	s       *Service
	queue   string
	binding binding
	def     *objdef.Def
	opened  destination
	group   destination  // of the group being put in logical order
	explain func(string) // see qmgr.RouteRequest.Explain
}

// explainChoice lists the candidates for a dry run.
func (r *route) explainChoice() {
	if r.explain != nil {
		for _, line := range r.s.describeChoice(r.s.view.Load(), r.queue, r.choice) {
			r.explain("cluster: " + line)
		}
	}
}

func (r *route) Opened() (qmgr.Hop, *objdef.Def) {
	if r.binding == bound {
		return r.hop(r.opened, bound), r.def
	}
	hop := r.hop(r.opened, unbound)
	hop.NextQMgr = ""
	return hop, r.def
}

func (r *route) Choose(m qmgr.RouteMessage) (qmgr.Hop, mqi.RC) {
	b := r.bindingFor(m.MD)
	if b != bound {
		r.explainChoice()
	}
	d, ok := r.pick(m, b)
	switch {
	case !ok:
		return qmgr.Hop{}, mqi.MQRC_NO_DESTINATIONS_AVAILABLE
	case d.putDisabled && d.sender != nil:
		return qmgr.Hop{}, mqi.MQRC_PUT_INHIBITED
	}
	return r.hop(d, b), 0
}

// bindingFor keeps segments together whatever the handle's binding is.
func (r *route) bindingFor(md *mqi.MD) binding {
	together := int32(mdcheck.SegmentFlags | mqi.MQMF_SEGMENTATION_ALLOWED)
	if r.binding == grouped {
		together |= mdcheck.GroupFlags
	}
	switch {
	case r.binding == bound:
		return bound
	case md.Version >= 2 && md.MsgFlags&together != 0:
		return grouped
	}
	return unbound
}

func (r *route) pick(m qmgr.RouteMessage, b binding) (d destination, ok bool) {
	c := r.choice
	switch {
	case b != grouped:
	case m.Logical && m.Continues:
		c.fixed = r.group
	case !m.Logical && !m.MD.GroupID.IsZero() && m.MD.MsgFlags&(mdcheck.GroupFlags|mdcheck.SegmentFlags) != 0:
		if m.MD.MsgSeqNumber > 1 || m.MD.Offset > 0 {
			c.fixed = r.group // the group's first message may have had its GroupId generated
		}
		return r.s.chooseForGroup(c, m.MD.GroupID)
	}
	if d, ok = r.s.choose(c); ok && b == grouped {
		r.group = d
	}
	return d, ok
}

func (r *route) hop(d destination, b binding) qmgr.Hop {
	if d.sender == nil {
		return qmgr.Hop{Queue: r.queue, QName: r.queue, NextQMgr: d.qmgr}
	}
	return qmgr.Hop{Queue: d.sender.queue(), Remote: true, QName: r.queue, QMgrName: r.address(d, b), NextQMgr: d.qmgr,
		CorrelID: d.sender.correlID, Tag: string(b)}
}

// address returns RemoteQMgrName for the transmission header. A blank one tells the receiver that any instance will do.
func (k targetKey) address(d destination, b binding) string {
	switch {
	case k.kind == aliasTarget:
		return k.name
	case b == unbound:
		return ""
	}
	return d.qmgr
}

// Arrived implements channel.Cluster.
func (s *Service) Arrived(*channel.Message) {}

// Reroute passes an unbound message on to another instance if the local one is unusable. It implements channel.Cluster.
// BackoutCount, which the final put resets, counts the hops.
func (s *Service) Reroute(ctx context.Context, c *qmgr.Conn, m *channel.Message, why mqi.RC, fast bool) bool {
	unusable := why == mqi.MQRC_PUT_INHIBITED || why == mqi.MQRC_UNKNOWN_OBJECT_NAME || why == mqi.MQRC_Q_DELETED
	if !unusable || m.RemoteQMgrName != "" || uint32(m.MD.BackoutCount) >= maxHops {
		return false
	}
	d, ok := s.choose(choice{targetKey: targetKey{kind: queueTarget, name: m.RemoteQName}, remoteOnly: true})
	if !ok || d.putDisabled {
		return false
	}
	header := m.Header
	header.MD.BackoutCount++
	if err := s.transmit(&session{Conn: c, ctx: ctx, noSyncpoint: fast}, d.sender, unbound, &header, m.Body); err != nil {
		s.warn("a message for queue %s cannot be passed on to %s: %v", m.RemoteQName, d.qmgr, err)
		return false
	}
	s.counters.reallocated.Add(1)
	return true
}

// Explain says which instance the next message would go to, and which step rules out each of the others. It implements
// channel.Cluster.
func (s *Service) Explain(queue, qmgrName string) []string {
	v := s.current()
	req := s.qm.TraceName(qmgrName, queue)
	if !req.Unknown && !isLocalInstance(&req) {
		return nil
	}
	return s.describeChoice(v, req.QName, s.choiceFor(req.QName, req.QMgrName))
}

// describeChoice returns a line for each candidate. It uses no turn.
func (s *Service) describeChoice(v *view, queue string, c choice) (lines []string) {
	c.peek = true
	s.chooser.mu.Lock()
	defer s.chooser.mu.Unlock()
	s.chooser.choose(v, c)
	for _, candidate := range s.chooser.candidates {
		way, verdict := "channel "+candidate.Channel, "chosen"
		if candidate.Local {
			way = "local"
		}
		if candidate.RuledOut != "" {
			verdict = "ruled out: " + string(candidate.RuledOut)
		}
		lines = append(lines, fmt.Sprintf("%s on %s (%s): %s", queue, candidate.QMgr, way, verdict))
	}
	return lines
}
