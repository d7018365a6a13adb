package qmgr

import (
	"context"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/record"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// CLEAR TOPICSTR with SCOPE(GLOBAL): which topics it takes, where their publications were put, and the clear itself.

// NeighborsMayReplay reports whether another queue manager can bring back a publication that is cleared only here.
func (subs *Subscriptions) NeighborsMayReplay() bool { return subs.m.distributing() }

// KnownTopics are the topics of a global clear.
type KnownTopics struct {
	retained []pubsub.RetainedAt
	// gone has the topics without a publication here, of which other queue managers may have copies. Ref is that of the topic's record.
	gone []pubsub.RetainedAt
	// Repeated says that the filter also matches topics that have been cleared globally before.
	Repeated bool
}

// Empty reports whether the clear has nothing to do.
func (k KnownTopics) Empty() bool { return len(k.retained)+len(k.gone) == 0 }

// KnownTopics lists the topics of a global clear. A filter without wildcards and without an application always takes its topic.
func (subs *Subscriptions) KnownTopics(f *pubsub.Filter) KnownTopics {
	k := KnownTopics{retained: slices.Collect(subs.tree.AllRetained(f))}
	if topic, literal := f.Literal(); literal && !f.ByApplication() {
		if len(k.retained) == 0 {
			k.gone = []pubsub.RetainedAt{{Topic: topic}}
		}
		return k
	}
	for _, removed := range subs.retain.RemovedMatching(f) {
		if subs.clearsRecord(f, removed) {
			k.gone = append(k.gone, removed.RetainedAt)
		} else if removed.Cleared {
			k.Repeated = true
		}
	}
	return k
}

// clearsRecord reports whether a global clear takes a matching topic whose publication has gone. It leaves out one that the other queue
// managers have been told to clear. A record names no application, so a filter with one takes only what was put here for all.
func (subs *Subscriptions) clearsRecord(f *pubsub.Filter, r retain.Removed) bool {
	if r.Cleared && !r.Local {
		return false
	}
	return !f.ByApplication() || r.Origin == subs.m.opt.Name && !r.Local
}

// MayClearGlobally returns why a publication on one of the topics would be refused, or nil.
func (subs *Subscriptions) MayClearGlobally(k KnownTopics) *pubsub.Error {
	for _, at := range slices.Concat(k.retained, k.gone) {
		if refusal := subs.globalClearRefusal(at.Topic); refusal != nil {
			return refusal
		}
	}
	return nil
}

func (subs *Subscriptions) globalClearRefusal(topic string) *pubsub.Error {
	switch {
	case subs.m.pubsubOff():
		return &pubsub.Error{RC: mqi.MQRC_PUBSUB_INHIBITED, Topic: topic, Why: "the queue manager has PSMODE(DISABLED)"}
	case topic == "" || pubsub.IsAdminTopic(topic):
		return &pubsub.Error{RC: mqi.MQRC_ADMIN_TOPIC_STRING_ERROR, Topic: topic, Why: "applications cannot publish there"}
	case subs.tree.Resolve(topic, pubsub.PUB) == "DISABLED":
		return &pubsub.Error{RC: mqi.MQRC_PUT_INHIBITED, Topic: topic, Why: "it has PUB(DISABLED)"}
	}
	return nil
}

// Origins says where the last publications on the topics of a global clear were put.
type Origins struct {
	Here      int            // retained, and put here for all queue managers
	Gone      int            // the same, but no longer retained here
	Elsewhere map[string]int // by queue manager, whose name is blank if it is unknown
	Refusal   *pubsub.Error  // why the clear would fail
}

// OriginsOf counts the topics that a global clear would take. It reads each of their publications, and stops early if ctx ends.
func (subs *Subscriptions) OriginsOf(ctx context.Context, f *pubsub.Filter) Origins {
	o := Origins{Elsewhere: map[string]int{}}
	count := func(topic string, r *record.Record, here *int) {
		if o.Refusal == nil {
			o.Refusal = subs.globalClearRefusal(topic)
		}
		if r.Origin != subs.m.opt.Name {
			o.Elsewhere[r.Origin]++
		} else if !r.Local && subs.tree.Resolve(topic, pubsub.PUBSCOPE) != "QMGR" {
			*here++
		}
	}
	for page := (pubsub.Page{}); !page.Done() && ctx.Err() == nil; {
		var list []pubsub.RetainedAt
		list, page = subs.tree.RetainedMatching(f, page)
		for part := range slices.Chunk(list, subs.retain.BatchSize()) {
			subs.visitRecords(part, func(topic string, r *record.Record) { count(topic, r, &o.Here) })
		}
	}
	for _, removed := range subs.retain.RemovedMatching(f) {
		if subs.clearsRecord(f, removed) {
			count(removed.Topic, removed.Record, &o.Gone)
		}
	}
	return o
}

// visitRecords reads a batch of publications. One that it cannot read has a record without an origin.
func (subs *Subscriptions) visitRecords(part []pubsub.RetainedAt, visit func(topic string, r *record.Record)) {
	batch := &retain.Batch{At: part}
	defer batch.Free()
	subs.retain.Read(batch)
	for i, at := range part {
		if stored := &batch.Messages[i]; batch.Err != nil {
			visit(at.Topic, &record.Record{})
		} else if stored.Found {
			visit(at.Topic, subs.retain.RecordOf(&stored.Head, stored.Version))
		}
	}
}

// ClearGlobally gives each of a filter's KnownTopics a new record without a body, which replays carry to the other queue managers.
// It commits in parts, and a limit applies as for ClearRetained. It returns how many publications it has removed here, also after an
// error, and for how many topics without one it tells the other queue managers.
func (subs *Subscriptions) ClearGlobally(f *pubsub.Filter, k KnownTopics, limit *DiscardLimit) (removed, gone int, err error) {
	for _, at := range k.retained { // so that a refusal leaves all of them
		if err := limit.checkRetained(at); err != nil {
			return 0, 0, err
		}
	}
	subs.catchUp.ForgetReplacedClears(f)
	if !subs.versioned() {
		removed, err = subs.removeBodies(f, limit)
		return removed, 0, err
	}
	topics := slices.Clone(k.retained)
	for _, at := range k.gone {
		if limit.checkRetained(at) == nil { // a record that is newer than the count may be of a topic that its user has not seen
			topics = append(topics, pubsub.RetainedAt{Topic: at.Topic})
		}
	}
	onlyListed := f.ByApplication() || limit != nil // a publication that has come since the listing stays
	removed, err = subs.removeInParts(slices.Values(topics), limit, func(u *uow, at pubsub.RetainedAt) {
		subs.stageGlobalClear(u, at.Topic)
		last := len(u.retained) - 1
		_, isRetained := subs.tree.RetainedRefOf(at.Topic)
		switch {
		case onlyListed && at.Ref != 0:
			u.retained[last].Removes = at.Ref
		case onlyListed && isRetained:
			u.retained = u.retained[:last]
		case at.Ref == 0 && !u.retained[last].Record.Local:
			gone++
		}
	})
	return removed, gone, err
}

func (subs *Subscriptions) stageGlobalClear(u *uow, topic string) {
	m := subs.m
	p := &publication{m: m, topic: topic}
	p.record = &record.Record{Version: p.nextVersion(m.opt.Clock.Now().UnixNano(), true)}
	p.record.Local = subs.tree.Resolve(topic, pubsub.PUBSCOPE) == "QMGR"
	if !p.record.Local {
		p.owed = m.opt.Distributor.Reach(topic)
	}
	p.stageRecord(u)
}

// isPrivate reports whether the publication that p's topic retains was put here, for this queue manager only.
func (p *publication) isPrivate(held *record.Record) bool {
	return held.Local || held.Origin == p.m.opt.Name && p.m.Topics().Resolve(p.topic, pubsub.PUBSCOPE) == "QMGR"
}

// logReceivedClears records the publications that a unit of work has removed for other queue managers, in one entry for each of those.
func (subs *Subscriptions) logReceivedClears(changes []*retain.Change) {
	var byOrigin map[string][]string
	for _, c := range changes {
		if p := publicationOf(c); p != nil && p.arrival != nil && p.arrival.clearsBody {
			if byOrigin == nil {
				byOrigin = map[string][]string{}
			}
			byOrigin[c.Record.Origin] = append(byOrigin[c.Record.Origin], c.Topic)
		}
	}
	for origin, topics := range byOrigin {
		subs.m.opt.Changes.ClearedGlobally(changelog.Actor{User: origin, Origin: "global clear"}, commonBranch(topics), len(topics))
	}
}

// commonBranch returns the only topic, or a wildcard for the lowest branch that has them all.
func commonBranch(topics []string) string {
	if len(topics) == 1 {
		return topics[0]
	}
	prefix := topics[0] + "/"
	for _, topic := range topics[1:] {
		topic += "/"
		for !strings.HasPrefix(topic, prefix) {
			prefix = prefix[:strings.LastIndexByte(prefix[:len(prefix)-1], '/')+1]
		}
	}
	return prefix + "#"
}
