package qmgr

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/backend"
)

// A subscription that is created between the put and the commit of a retained publication is late: the put has made no copy for it, and
// it finds no retained publication yet. So the commit makes its copy.

var errLateCopyRefused = &backend.Error{Reason: mqi.MQRC_PUBLICATION_FAILURE,
	Text: "a subscription that was created after the put cannot receive a retained publication, and the topic's delivery rule requires it"}

// newerCopy says that a put has given a subscription a publication, while an earlier one of the same unit of work may wait for its late
// copy. If they have the same topic, that copy is not made, because it would arrive last and pass for the current value.
type newerCopy struct {
	subscription uint64 // its subState.born
	topic        string
}

// noteNewerCopies is called with the local recipients of a publication.
func (p *putting) noteNewerCopies(recipients []*pubsub.Sub) {
	work := p.c.work
	if work == nil || len(work.retained) == 0 || !p.syncpoint() {
		return
	}
	for _, s := range recipients {
		if born := s.Owner.(*subState).born; born > work.retained[0].Seen {
			p.unit.newer = append(p.unit.newer, newerCopy{born, p.pub.topic})
		}
	}
}

// overtaken returns a function that reports whether the unit has given a subscription a publication on the topic of a change, for which
// the subscription is late.
func (u *uow) overtaken() func(*subState, *retain.Change) bool {
	given := make(map[newerCopy]bool, len(u.newer))
	for _, n := range u.newer {
		given[n] = true
	}
	last := map[string]*retain.Change{}
	for _, c := range u.retained {
		if c.Recovered { // newer is not stored, but a later retained publication shows the same
			last[c.Topic] = c
		}
	}
	return func(st *subState, c *retain.Change) bool {
		later := last[c.Topic]
		return given[newerCopy{st.born, c.Topic}] || later != nil && later.Head != nil && !st.createdAfter(later)
	}
}

// addLateCopies is the last step of a local commit that can fail before the write. A subscription that comes after it gets its copy in
// submitUnit. So do all those of prepared work: its record cannot say which copies have been made, so a restart would repeat them.
func (m *Manager) addLateCopies(u *uow) error {
	if len(u.retained) == 0 {
		return nil
	}
	if rc := m.subs.lateCopies(u, m.subs.retain.Subscriptions(), true); rc != 0 {
		return errLateCopyRefused
	}
	return nil
}

// lateCopies adds the copies for the late subscriptions up to the number newest. It returns 0 unless mayFail is set.
func (subs *Subscriptions) lateCopies(u *uow, newest uint64, mayFail bool) mqi.RC {
	var overtaken func(*subState, *retain.Change) bool
	for _, c := range u.retained {
		pub := publicationOf(c)
		if pub == nil || c.Seen == newest && !c.Recovered {
			continue
		}
		if c.Head == nil {
			pub.owed, c.Seen = append(pub.owed, subs.lateProxies(c)...), newest
			continue
		}
		if c.Recovered { // a branch's record has only USEDLQ
			useDLQ := pub.useDLQ
			pub.setDeliveryRule(new(subs.tree.ResolveAll(c.Topic)))
			pub.useDLQ = useDLQ
		}
		if overtaken == nil {
			overtaken = u.overtaken()
		}
		copies := subs.copier(u, lateCopy)
		copies.cannotFail = !mayFail
		for _, s := range subs.lateRecipients(c, pub, newest) {
			if s.Type == pubsub.SubProxy {
				pub.owed = append(pub.owed, subscriptionOf(s).Peer)
				continue
			}
			if overtaken(s.Owner.(*subState), c) {
				continue
			}
			if _, rc := copies.send(s, pub); rc != 0 {
				return rc
			}
		}
		c.Seen, c.Recovered = newest, false
	}
	return 0
}

// lateRecipients returns the late subscriptions that get a publication, with the proxy subscriptions among them.
func (subs *Subscriptions) lateRecipients(c *retain.Change, pub *publication, newest uint64) []*pubsub.Sub {
	// The final subscribers have their copies, so a late interceptor would give them a second one.
	matched := slices.DeleteFunc(withoutLate(subs.tree.Match(nil, c.Topic), newest), func(s *pubsub.Sub) bool {
		st, ok := s.Owner.(*subState)
		return ok && s.Level > retainedLevel && st.createdAfter(c)
	})
	local := lateCopy.recipients(pub, matched)
	if len(local) == 0 || local[0].Level <= retainedLevel { // the next call would take those interceptors for earlier ones
		pub.level = min(pub.level, retainedLevel)
	}
	return slices.DeleteFunc(append(local, pub.proxies...), func(s *pubsub.Sub) bool {
		st, ok := s.Owner.(*subState)
		return !ok || st.newOnly || !st.createdAfter(c)
	})
}

// withoutLate removes the subscriptions that will get their copies from lateCopies, because they are newer than seen.
// It keeps proxy subscriptions and those with MQSO_NEW_PUBLICATIONS_ONLY, because lateCopies makes no copy for them.
func withoutLate(matched []*pubsub.Sub, seen uint64) []*pubsub.Sub {
	return slices.DeleteFunc(matched, func(s *pubsub.Sub) bool {
		st, ok := s.Owner.(*subState)
		return ok && st.born > seen && !st.newOnly && s.Type != pubsub.SubProxy
	})
}

// lateProxies returns the peers whose matching proxy subscriptions are newer than a change.
func (subs *Subscriptions) lateProxies(c *retain.Change) (peers []pubsub.Peer) {
	for _, s := range subs.tree.Match(nil, c.Topic) {
		if s.Type == pubsub.SubProxy && s.Owner.(*subState).createdAfter(c) {
			peers = append(peers, subscriptionOf(s).Peer)
		}
	}
	return peers
}

func (st *subState) createdAfter(c *retain.Change) bool {
	if st.born > c.Seen {
		return true
	}
	if !c.Recovered {
		return false
	}
	d := st.obj.Def()
	if d == nil {
		return false
	}
	n, ok := subSerial(d)
	return ok && n > c.Serial
}
