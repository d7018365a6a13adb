package qmgr

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/pubsub/record"
	"github.com/qmgrd/qmgrd/internal/pubsub/retain"
	"github.com/qmgrd/qmgrd/internal/qmgr/changelog"
)

// clearOneByOne is the most publications that CLEAR TOPICSTR removes in an ordinary unit of work.
var clearOneByOne = 5 * pubsub.PageRows

// ClearRetained removes the retained publications of the topics that match a filter. Their versions stay.
func (subs *Subscriptions) ClearRetained(f *pubsub.Filter) error {
	return subs.clearRetainedBy(f, subs.removeBodies)
}

func (subs *Subscriptions) clearRetainedBy(f *pubsub.Filter, removeBodies func(*pubsub.Filter) error) error {
	subs.forgetReplacedClears(f)
	if !subs.versioned() {
		return removeBodies(f)
	}
	var expiring []pubsub.RetainedAt // their copies can still expire on the way, which nothing would announce after the clear
	for at := range subs.tree.AllRetained(f) {
		subs.retain.Remember(at.Topic)
		if !at.Expires.IsZero() {
			expiring = append(expiring, at)
		}
	}
	removed := subs.oweRecords(expiring)
	defer removed()
	_ = subs.retain.SaveRecords() // it is retried and logged in the background; a full disk must not prevent the clear
	if err := removeBodies(f); err != nil {
		return err
	}
	subs.retain.ForgetFuture(f, subs.m.opt.Clock.Now().UnixNano())
	return nil
}

// NeighborsMayReplay reports whether another queue manager can bring back a publication that is cleared only here.
func (subs *Subscriptions) NeighborsMayReplay() bool { return subs.m.distributing() }

func (subs *Subscriptions) removeBodies(f *pubsub.Filter) error {
	u := &uow{}
	for at := range subs.tree.AllRetained(f) {
		u.retained = append(u.retained, &retain.Change{Topic: at.Topic})
		if len(u.retained) > clearOneByOne {
			err := subs.retain.ClearMany(f, u.retained[0].Topic)
			subs.m.noteStore(nil, err)
			return err
		}
	}
	if len(u.retained) == 0 {
		return nil
	}
	return subs.m.commit(u)
}

// KnownTopics lists the topics of a global clear: the one that a filter names, or those that it matches and that have a record.
func (subs *Subscriptions) KnownTopics(f *pubsub.Filter) (topics []string) {
	if topic, ok := f.Literal(); ok {
		return []string{topic}
	}
	for at := range subs.tree.AllRetained(f) {
		topics = append(topics, at.Topic)
	}
	for _, removed := range subs.retain.RemovedMatching(f) {
		topics = append(topics, removed.Topic)
	}
	return topics
}

// MayClearGlobally returns why a publication on one of the topics would be refused, or nil.
func (subs *Subscriptions) MayClearGlobally(topics []string) *pubsub.Error {
	for _, topic := range topics {
		switch {
		case subs.m.pubsubOff():
			return &pubsub.Error{RC: mqi.MQRC_PUBSUB_INHIBITED, Topic: topic, Why: "the queue manager has PSMODE(DISABLED)"}
		case topic == "" || pubsub.IsAdminTopic(topic):
			return &pubsub.Error{RC: mqi.MQRC_ADMIN_TOPIC_STRING_ERROR, Topic: topic, Why: "applications cannot publish there"}
		case subs.tree.Resolve(topic, pubsub.PUB) == "DISABLED":
			return &pubsub.Error{RC: mqi.MQRC_PUT_INHIBITED, Topic: topic, Why: "it has PUB(DISABLED)"}
		}
	}
	return nil
}

// ClearGlobally gives each of a filter's KnownTopics a new record without a body, which replays carry to the other queue managers.
// It commits in parts.
func (subs *Subscriptions) ClearGlobally(f *pubsub.Filter, topics []string) error {
	m := subs.m
	subs.forgetReplacedClears(f)
	if !subs.versioned() {
		return subs.removeBodies(f)
	}
	for part := range slices.Chunk(topics, clearOneByOne) {
		u := &uow{}
		for _, topic := range part {
			subs.stageGlobalClear(u, topic)
		}
		if err := m.commit(u); err != nil {
			return err
		}
	}
	return nil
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
