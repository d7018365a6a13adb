package replay

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/record"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr"
	"github.com/qmgrd/qmgrd/internal/qmgr/mover"
	"github.com/qmgrd/qmgrd/internal/store"
)

const (
	// The pause for a peer whose transmission queue has no space doubles from firstPause to maxPause.
	firstPause = 2 * time.Millisecond
	maxPause   = time.Second
	// maxListed is the number of listed publications, of all peers, above which further jobs wait.
	maxListed = 1 << 21
	// maxIdleSenders limits the senders without jobs. They are kept because they know their messages that are still queued.
	maxIdleSenders = 2000
	// maxWildcards limits the patterns with which each record without a body is compared. Beyond it, all that the peer wants are sent.
	maxWildcards = 16
)

// sender works through the jobs of one peer.
type sender struct {
	*qmgr.Replayer
	list   []pubsub.RetainedAt // what is left of the first job, in order; nil until it has been listed
	pause  time.Duration
	resume time.Time
	singly int // publications to send one at a time, to find one that is unreadable
}

// Run sends a part for each peer in turn, until ctx ends.
func (s *Service) Run(ctx context.Context) {
	for ctx.Err() == nil {
		var timer <-chan time.Time
		switch wait, pending := s.round(); {
		case pending && wait <= 0:
			continue
		case pending:
			timer = s.m.Clock().After(wait)
		}
		select {
		case <-timer:
		case <-s.wake:
		case <-ctx.Done():
		}
	}
}

// round reports whether there were jobs, and the time until one can go on.
func (s *Service) round() (wait time.Duration, pending bool) {
	retained := s.m.Subscriptions().Retained()
	last := retained.Last() // a change has its jobs before it has a number
	delayed := s.releaseDelayed()
	peers, clock := s.Peers(), s.m.Clock()
	if len(peers) == 0 && !delayed {
		retained.TrimClears(last)
	}
	if len(peers) == 0 && len(s.senders) > maxIdleSenders {
		clear(s.senders)
	}
	wait = maxPause
	if delayed {
		wait = delayedPause
	}
	for _, peer := range peers {
		d := s.senders[peer]
		if d == nil {
			d = &sender{Replayer: s.m.Subscriptions().NewReplayer(peer)}
			s.senders[peer] = d
		}
		if !clock.Now().Before(d.resume) {
			advanced, err := s.step(peer, d)
			if d.pause = min(max(2*d.pause, firstPause), maxPause); advanced {
				d.pause = 0
			}
			if err != nil && !mover.Full(mover.Reason(err)) {
				s.network.Failed(peer, err)
			}
			d.resume = clock.Now().Add(d.pause)
		}
		wait = min(wait, d.resume.Sub(clock.Now()))
	}
	return wait, len(peers) > 0 || delayed
}

// step sends one part of a peer's first job, if it can.
func (s *Service) step(peer pubsub.Peer, d *sender) (advanced bool, err error) {
	if s.network.Holding() {
		return false, nil
	}
	linked := s.network.Linked(peer)
	if !linked && len(s.network.Wanted(peer)) > 0 { // its cluster is being refreshed
		return false, nil
	}
	if linked {
		if ready, err := d.Ready(); !ready {
			return false, err
		}
	}
	j := s.start(peer)
	if j == nil {
		return false, nil
	}
	s.store(j)
	if !linked {
		d.list = nil
	} else if d.list == nil {
		if !s.mayList() {
			return false, nil
		}
		d.list = s.list(j)
	}
	if len(d.list) == 0 {
		s.m.SubmitState(qmgr.StateEntry{Table: store.TableMeta, Key: j.key}) // after a failure, the next start repeats it
	} else if advanced, err = s.sendPart(j, d); len(d.list) > 0 {
		return advanced, err
	}
	d.list = nil
	s.finish(peer)
	return true, err
}

func (s *Service) sendPart(j *job, d *sender) (advanced bool, err error) {
	part := d.list[:min(len(d.list), s.m.Subscriptions().Retained().BatchSize())]
	if d.singly > 0 {
		part = part[:1]
	}
	header := func(topic string, r *record.Record, subscribed bool) []byte {
		return s.network.Header(j.Peer, topic, r, subscribed, j.Repair)
	}
	n, err := d.Send(part, header, func(n int) qmgr.StateEntry {
		if n == len(d.list) {
			return qmgr.StateEntry{Table: store.TableMeta, Key: j.key}
		}
		next := j.Job
		next.After = retain.Number(part[n-1].Ref)
		return j.entry(next)
	})
	if unreadable := mover.Reason(err) == mqi.MQRC_RETAINED_MSG_Q_ERROR; unreadable && len(part) > 1 {
		d.singly = len(part)
		return true, nil
	} else if unreadable { // it is logged, and must not hold up the others
		n = 1
	}
	if n > 0 {
		j.After, d.list, d.singly = retain.Number(part[n-1].Ref), d.list[n:], max(d.singly-n, 0)
	}
	return n > 0, err
}

// mayList reports whether there is memory for another list. It frees those of peers that have stalled.
func (s *Service) mayList() bool {
	total, stalled := 0, 0
	for _, d := range s.senders {
		if total += len(d.list); d.pause == maxPause {
			stalled += len(d.list)
		}
	}
	for _, d := range s.senders {
		if total >= maxListed && d.pause == maxPause {
			d.list = nil
		}
	}
	return total < maxListed || total-stalled < maxListed
}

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
	if j.Nonpersistent { // the peer's records have survived its restart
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
	for _, r := range retained.RemovedAfter(j.After) {
		matches := func(f *pubsub.Filter) bool { return f.Match(r.Topic) }
		if everything && r.Cleared || len(wildcards) > maxWildcards || slices.ContainsFunc(wildcards, matches) {
			list = append(list, r)
		}
	}
	return list
}
