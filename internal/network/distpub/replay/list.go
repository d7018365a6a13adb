package replay

import (
	"cmp"
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
)

// maxWildcards limits the patterns with which each record without a body is compared. Beyond it, all that the peer wants are sent.
const maxWildcards = 16

// list returns the publications that a started job has yet to send, without their bodies.
func (s *Service) list(j *job) []pubsub.RetainedAt {
	retained, tree := s.m.Subscriptions().Retained(), s.m.Topics()
	j.UpTo = cmp.Or(j.UpTo, retained.Last())
	retained.Await(j.UpTo)
	found := map[pubsub.RetainedRef]pubsub.RetainedAt{}
	add := func(at pubsub.RetainedAt) {
		if n := retain.Number(at.Ref); n > j.After && n <= j.UpTo && !(j.Nonpersistent && retain.Persistent(at.Ref)) {
			found[at.Ref] = at
		}
	}
	topics, patterns := j.topics, j.Patterns
	if j.topics = nil; topics == nil && patterns == nil {
		patterns = s.network.Wanted(j.Peer)
	}
	for topic := range topics {
		if at, ok := tree.Retained(topic); ok && !j.Removed {
			add(at)
		}
	}
	var filters []*pubsub.Filter
	for _, pattern := range patterns {
		if filter, err := pubsub.ParseFilter(pattern.Topic, pattern.Scheme); err == nil { // patterns are checked when they arrive
			filters = append(filters, filter)
		}
	}
	if !j.Removed {
		for _, filter := range filters {
			for at := range tree.AllRetained(filter) {
				add(at)
			}
		}
	}
	for _, removed := range s.listRemoved(j, topics, filters) {
		add(removed.RetainedAt)
	}
	return slices.SortedFunc(maps.Values(found), func(a, b pubsub.RetainedAt) int { return cmp.Compare(a.Ref, b.Ref) })
}

// listRemoved returns a job's records without a body. A job for everything includes the global clears that the peer has no interest in.
func (s *Service) listRemoved(j *job, topics map[string]bool, filters []*pubsub.Filter) (list []retain.Removed) {
	if j.Values || j.Nonpersistent { // in the second case, the peer's records have survived its restart
		return nil
	}
	retained, everything := s.m.Subscriptions().Retained(), topics == nil && j.Patterns == nil
	for topic := range topics {
		list = append(list, retained.RemovedOn(topic)...)
	}
	var wildcards []*pubsub.Filter
	for _, f := range filters {
		if topic, ok := f.Literal(); ok {
			list = append(list, retained.RemovedOn(topic)...)
		} else {
			wildcards = append(wildcards, f)
		}
	}
	if !everything && len(wildcards) == 0 {
		return list
	}
	if j.pass == nil {
		j.pass = s.newPass(j) // before the listing, because a body that goes during it may be missed
	}
	matching := slices.DeleteFunc(retained.RemovedAfter(j.After), func(r retain.Removed) bool {
		matches := func(f *pubsub.Filter) bool { return f.Match(r.Topic) }
		wanted := everything && r.Cleared || len(wildcards) > maxWildcards || slices.ContainsFunc(wildcards, matches)
		return !wanted || r.Serial < j.Since
	})
	if j.pass != nil && len(matching) > 0 {
		matching = s.leaveOutSent(j, matching, wildcards)
	}
	return append(list, matching...)
}
