// Package topicroute decides where the proxy subscriptions and publications of clustered topics go. It does no I/O.
//
// With CLROUTE(DIRECT) every member is sent the proxy subscriptions and publishes straight to the subscribers' members.
// With CLROUTE(TOPICHOST) only the members that define the topic are sent them, and the others publish through one of
// those hosts.
package topicroute

import (
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/network/cluster/directory"
	"github.com/qmgrd/qmgrd/internal/pubsub"
)

// Table is an immutable view of the clustered topics from one member.
type Table struct {
	self     string
	topics   []directory.Topic
	byString map[string]*directory.Topic
}

// New returns the view of the member named self.
func New(self string, topics []directory.Topic) *Table {
	t := &Table{self: self, topics: topics, byString: make(map[string]*directory.Topic, len(topics))}
	for i, topic := range slices.Backward(topics) {
		t.byString[topic.TopicString] = &topics[i]
	}
	return t
}

// routes reports whether a member holds the proxy subscriptions of a topic.
func routes(member string, topic *directory.Topic) bool {
	return !topic.TopicHost || slices.Contains(topic.Hosts, member)
}

// All returns the clustered topics. The caller must not change them.
func (t *Table) All() []directory.Topic { return t.topics }

// Clusters lists the clusters that have topics.
func (t *Table) Clusters() []string {
	var names []string
	for _, topic := range t.topics {
		names = append(names, topic.Cluster)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Exchanges reports whether proxy subscriptions go to or come from a member.
func (t *Table) Exchanges(member pubsub.Peer) bool {
	return slices.ContainsFunc(t.topics, func(topic directory.Topic) bool {
		return topic.Cluster == member.Cluster && (routes(member.QMgr, &topic) || routes(t.self, &topic))
	})
}

// Concerns reports whether a member needs to know of subscriptions with this pattern.
func (t *Table) Concerns(member pubsub.Peer, p pubsub.Pattern) bool {
	return slices.ContainsFunc(t.topics, func(topic directory.Topic) bool {
		return topic.Cluster == member.Cluster && routes(member.QMgr, &topic) && p.Overlaps(topic.TopicString)
	})
}

// HostedBy lists the topic strings for which a member is a topic host.
func (t *Table) HostedBy(member pubsub.Peer) (list []string) {
	for _, topic := range t.topics {
		if topic.Cluster == member.Cluster && topic.TopicHost && routes(member.QMgr, &topic) {
			list = append(list, topic.TopicString)
		}
	}
	return list
}

// HostedElsewhere lists the branches whose subscribers this member does not know. It must ask its parent and children
// for all their publications.
func (t *Table) HostedElsewhere() []pubsub.Pattern {
	var branches []pubsub.Pattern
	for _, topic := range t.topics {
		if !routes(t.self, &topic) {
			branches = append(branches, pubsub.Branch(topic.TopicString))
		}
	}
	return branches
}

// Find returns the nearest clustered topic at or above a topic string, or nil. viaHost says that publications go to one
// of its hosts, not to the members that have proxy subscriptions here.
func (t *Table) Find(topicString string) (topic *directory.Topic, viaHost bool) {
	for len(t.topics) > 0 {
		if topic := t.byString[topicString]; topic != nil {
			return topic, !routes(t.self, topic)
		}
		if topicString == "" {
			break
		}
		topicString = topicString[:max(0, strings.LastIndexByte(topicString, '/'))]
	}
	return nil, false
}
