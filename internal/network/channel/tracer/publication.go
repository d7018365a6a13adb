package tracer

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/base/obs/discard"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/route"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/qmgr/trace"
)

// Limits of one hop, which keep a report below route.MaxSize.
const (
	maxCopies = 1000
	maxNotes  = 100
)

// publish completes hop with the copies that a publication would have here. The caller has checked the authority.
func (s *step) publish(od *mqi.OD, t route.Trace, hop route.Hop) route.Hop {
	var run qmgr.DryRun
	md := mqi.DefaultMD()
	err := run.Put(s.ctx, s.m, auth.System(s.c.Identity().User), od, &md, nil)
	hop.Topic = run.Topic
	return s.follow(&run, err, t, hop)
}

// receive is publish for a publication from another queue manager.
func (s *step) receive(t route.Trace, hop route.Hop) route.Hop {
	var run qmgr.DryRun
	hop.Topic = t.Topic
	for _, q := range qmgr.NamedQueue(s.m, qmgr.PublicationQueue) {
		if q.Def.Get("GET") == "DISABLED" {
			hop.Error = "publications wait on " + q.Name + ", which has GET(DISABLED)"
			return hop
		}
		if q.OldestAge > 1 {
			hop.Notes = append(hop.Notes, fmt.Sprintf("%d publications wait here, the oldest for %d seconds; run qmgrd top", q.Depth, q.OldestAge))
		}
	}
	return s.follow(&run, run.Receive(s.m, t.Topic, t.Header), t, hop)
}

// follow adds the outcome of a dry run to hop, and sends a trace message after each copy that leaves the queue manager.
func (s *step) follow(run *qmgr.DryRun, err error, t route.Trace, hop route.Hop) route.Hop {
	if err != nil {
		hop.Error = describe(mover.Reason(err))
	}
	var puts []trace.Event
	remote := 0
	for _, e := range run.Events {
		hop.Selective = hop.Selective || e.Cause == discard.SelectorMismatch
		switch {
		case e.Op == trace.Put || e.Op == trace.DeadLetter:
			if puts = append(puts, e); e.Op == trace.Put && e.Destination != "" {
				remote++
			}
		case len(hop.Notes) >= maxNotes:
		case e.Op == trace.Exclude || e.Op == trace.Refuse: // Why may quote a selector, which is for local administrators only
			hop.Notes = append(hop.Notes, fmt.Sprintf("no copy for %s: %s", receiverOf(&e), e.Cause.Text()))
		}
	}
	if len(puts) > maxCopies {
		hop.Error, puts = fmt.Sprintf("only %d of %d copies are shown", maxCopies, len(puts)), puts[:maxCopies]
	}
	for i, e := range puts {
		c := route.Copy{Subscription: fmt.Sprintf("%.100s", e.Subscription)}
		first := route.Hop{QMgr: s.m.Name(), Queue: e.Queue}
		first.Class, first.Storage = s.classOf(e.Queue)
		switch {
		case e.Op == trace.DeadLetter:
			first.Error = "the copy would be dead-lettered with reason " + e.Reason
		case e.Destination == "" && s.exceeds(t.Size, e.Queue):
			first.Error = describe(mqi.MQRC_MSG_TOO_BIG_FOR_Q)
		case e.Destination == "":
		case remote > t.Budget:
			first.Error = "the route has too many branches"
		default:
			next := route.Trace{Before: t.Before + len(t.Hops) + 1, Budget: (t.Budget - remote) / remote, Passed: t.Passed, Size: t.Size}
			for _, f := range run.Forwards {
				if e.Destination == qmgr.PublicationQueue && f.QMgr == e.DestinationQMgr {
					next.Topic, next.Header = hop.Topic, f.Header
				}
			}
			branch := *s
			branch.useOwnAuthority()
			branch.added = max(e.Bytes-mqi.MQXQH_CURRENT_LENGTH, 0)
			digest := sha256.Sum256(fmt.Append(s.md.MsgID[:len(s.md.MsgID):len(s.md.MsgID)], i))
			copy(branch.md.MsgID[:], digest[:])
			c.ID = hex.EncodeToString(branch.md.MsgID[:])
			first = branch.run(s.destinationOf(&e).Descriptor(), next, route.Hop{})
			if named, exists := s.namedBy(e.Subscription); exists { // the dry run has already chosen an instance
				first.Instances = s.instancesOf(*named.Descriptor())
			}
		}
		c.Hops = []route.Hop{first}
		hop.Copies = append(hop.Copies, c)
	}
	return hop
}

// destinationOf returns the name by which a copy goes to another queue manager. A subscription's own name for it comes first,
// because that may be a remote queue definition with an XMITQ.
func (s *step) destinationOf(e *trace.Event) mover.Destination {
	if named, exists := s.namedBy(e.Subscription); exists {
		if target := s.m.TraceName(named.QMgr, named.Queue); target.QName == e.Destination && target.QMgrName == e.DestinationQMgr {
			return named
		}
	}
	return mover.Destination{Queue: e.Destination, QMgr: e.DestinationQMgr}
}

// namedBy returns the DEST and DESTQMGR of a subscription.
func (s *step) namedBy(subscription string) (named mover.Destination, exists bool) {
	if o := s.m.Lookup(qmgr.ClassSub, subscription); o != nil {
		if d := o.Def(); d != nil {
			return mover.Destination{Queue: d.Get("DEST"), QMgr: strings.TrimSpace(d.Get("DESTQMGR"))}, true
		}
	}
	return named, false
}

func receiverOf(e *trace.Event) string {
	switch {
	case e.DestinationQMgr != "":
		return "queue manager " + e.DestinationQMgr
	case e.Subscription != "":
		return fmt.Sprintf("subscription '%.100s'", e.Subscription)
	case e.Queue != "":
		return "queue " + e.Queue
	}
	return "any subscription"
}
