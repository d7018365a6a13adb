package qmgr

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/record"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
)

// This file applies the rules of package record to publications.

// versioned reports whether retained publications need versions. They still do once the last neighbor has left, since it may return.
func (subs *Subscriptions) versioned() bool {
	if subs.m.distributing() {
		subs.retain.KeepRecords()
	}
	return subs.retain.KeepsRecords() && subs.m.opt.Distributor != nil
}

// version returns nil if the publication has none.
func (p *publication) version() *record.Version {
	if p.record == nil {
		return nil
	}
	return &p.record.Version
}

// nextVersion returns the version of a local publication or a global clear.
func (p *publication) nextVersion(now int64, cleared bool) record.Version {
	var held *record.Record
	held, p.compared, _ = p.m.subs.retain.Held(p.topic) // an unreadable one is simply replaced
	v := record.Successor(held, p.m.opt.Name, now, cleared)
	v.Stamp = p.m.opt.Distributor.Stamp(v.Stamp)
	return v
}

// assignVersion makes a local publication follow the one that it replaces.
func (p *publication) assignVersion() {
	v := p.nextVersion(p.head.PutNanos, false)
	v.Informed = p.hasNetworkSubscriber()
	p.record = p.m.subs.retain.RecordOf(p.head, &v)
	p.record.Local = p.opts&mqi.MQPMO_SCOPE_QMGR != 0
}

// hasNetworkSubscriber reports whether a local subscription takes the topic's publications from other queue managers.
func (p *publication) hasNetworkSubscriber() bool {
	return slices.ContainsFunc(p.m.subs.tree.Match(nil, p.topic), func(s *pubsub.Sub) bool {
		return s.Type != pubsub.SubProxy && s.Scope != "QMGR"
	})
}

// compareWithRetained applies record.Receive to a received publication. It reports whether anything remains to be put.
func (p *publication) compareWithRetained(r *RemotePublication, work *uow) (publish bool, err error) {
	if p.opts&mqi.MQPMO_RETAIN == 0 {
		return true, nil
	}
	subs, a, sent := &p.m.subs, p.arrival, r.version
	subs.retain.KeepRecords()
	if sent == nil { // an earlier release has passed it on
		sent = &record.Version{Mark: record.Mark{Stamp: p.head.PutNanos}}
		if !p.retained { // the path of a replay begins where it was stored
			sent.Origin = a.origin
		}
	}
	p.record = subs.retain.RecordOf(p.head, sent)
	p.record.Body = r.flags&forwardRemoved == 0
	if a.held { // its put has retained it
		a.superseded = true
		return true, nil
	}
	held, err := p.heldIn(work)
	if err != nil {
		return false, err
	}
	if sent.Cleared && held != nil && held.Body && p.isPrivate(held) {
		a.passesClear = true
		return !p.staysLocal(), nil
	}
	in := record.Arrival{Record: *p.record, Replay: p.retained, Persistent: p.persistent(), Own: sent.Origin == p.m.opt.Name}
	out := record.Receive(held, in)
	a.superseded, a.afterReplay, a.deliveredUpTo = out.Next == nil, out.AfterReplay, max(a.deliveredUpTo, out.DeliveredUpTo)
	a.replaced, a.restores = out.Replaced, out.Restores
	if out.Next == nil {
		return out.Forward, nil
	}
	a.clearsBody = out.Next.Cleared && held != nil && held.Body
	p.record = out.Next
	if p.record.Body {
		return true, nil
	}
	for _, f := range a.route(p.topic, subs.InterestedPeers(p.topic)) {
		p.owed = append(p.owed, f.Peer)
	}
	p.stageRecord(work)
	return false, nil
}

// heldIn returns the record of p's topic as a unit of work sees it, or nil.
func (p *publication) heldIn(work *uow) (held *record.Record, err error) {
	for _, c := range slices.Backward(work.retained) {
		if c.Topic == p.topic {
			p.compared = c.Compared
			return c.Record, nil
		}
	}
	held, p.compared, err = p.m.subs.retain.Held(p.topic)
	return held, err
}

// stageRecord makes a unit of work replace the topic's retained publication by p's record, without a body.
func (p *publication) stageRecord(u *uow) {
	r := *p.record
	r.Body = false
	change := &retain.Change{Topic: p.topic, Record: &r, Compared: p.compared, Publication: p, Seen: p.m.subs.retain.Subscriptions()}
	u.retained = append(u.retained, change)
}

// inTransit reports whether a received publication is wanted only by other queue managers.
func (p *publication) inTransit() bool {
	return p.arrival != nil && !p.hasNetworkSubscriber() && !p.staysLocal() && len(p.m.subs.InterestedPeers(p.topic)) > 0
}

// Serial returns the number in the newest SUBID. Later subscriptions have higher ones.
func (subs *Subscriptions) Serial() uint64 { return subs.serial.Load() }

// existedAt reports whether the subscription was created by the time that Serial returned a number other than 0.
func (st *subState) existedAt(serial uint64) bool {
	if serial == 0 {
		return false
	}
	d := st.obj.Def()
	if d == nil {
		return false
	}
	n, ok := subSerial(d)
	return ok && n <= serial
}
